// Converts tagged values to plain JSON for display.
//
// The nodes encode a Date, a Map or any other value that JSON lacks as an object with a single tag, such as
// `{ $date: … }`. Where they truncate a collection, the tag `$more` counts the omitted items. A human reader
// needs neither the tags nor the exact types.

type Converter = (payload: never) => unknown

const convertersByTag = new Map<string, Converter>([
  ['$date', (time: string | null) => time ?? 'Invalid Date'],
  ['$bigint', String],
  ['$number', String],
  ['$undefined', () => undefined],
  ['$bytes', (hex: string) => `0x${hex}`],
  ['$more', (count: number) => `… ${count} more`],
  ['$set', untag],
  ['$map', untagPairs],
  ['$table', untagPairs],
  ['$object', untagFields],
])

/**
 * Removes all tags from a value in the log or the state. Tables and Maps become objects, and Dates become
 * strings.
 */
export function untag(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(untag)

  const fields = Object.entries(value)
  if (fields.length !== 1) return untagFields(value)

  const [tag, payload] = fields[0] as [string, unknown]
  const convert = convertersByTag.get(tag)
  return convert === undefined ? untagFields(value) : convert(payload as never)
}

function untagPairs(pairs: readonly unknown[]): object {
  const entries = pairs.map((pair) => {
    if (isTruncationMarker(pair)) return ['…', `${pair.$more} more`]

    // A truncated pair may lack its value.
    const [key, value] = (pair as readonly unknown[]).map(untag)
    const name = typeof key === 'string' ? key : JSON.stringify(key)
    return [name, value]
  })
  return Object.fromEntries(entries)
}

function untagFields(fields: object): object {
  const entries = Object.entries(fields).map(([name, value]) => {
    if (name === '$more') return ['…', `${value} more`]
    return [name, untag(value)]
  })
  return Object.fromEntries(entries)
}

function isTruncationMarker(item: unknown): item is { readonly $more: number } {
  return typeof item === 'object' && item !== null && '$more' in item
}
