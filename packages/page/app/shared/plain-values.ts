// The nodes send a Date, a Map and other values that JSON lacks as objects such as `{ $date: … }`. People
// need neither the tags nor the exact types.

type Tagged = (inner: never) => unknown

const isMore = (item: unknown): item is { readonly $more: number } =>
  typeof item === 'object' && item !== null && '$more' in item

const fromPairs = (pairs: readonly unknown[]): object =>
  Object.fromEntries(
    pairs.map((pair) => {
      if (isMore(pair)) return ['…', `${pair.$more} more`]
      const [key, value] = (pair as readonly unknown[]).map(untag)
      // A shortened pair can lack its value.
      return [typeof key === 'string' ? key : JSON.stringify(key), value]
    }),
  )

const fromFields = (fields: object): object =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) =>
      name === '$more' ? ['…', `${value} more`] : [name, untag(value)],
    ),
  )

const tags = new Map<string, Tagged>([
  ['$date', (time: string | null) => time ?? 'Invalid Date'],
  ['$bigint', String],
  ['$number', String],
  ['$undefined', () => undefined],
  ['$bytes', (hex: string) => `0x${hex}`],
  ['$more', (count: number) => `… ${count} more`],
  ['$set', untag],
  ['$map', fromPairs],
  ['$table', fromPairs],
  ['$object', fromFields],
])

/**
 * Returns a value of /log or /machine as ordinary JSON. Tables and Maps become objects, and Dates become
 * text.
 */
export function untag(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(untag)
  const [first, second] = Object.entries(value)
  const convert = first !== undefined && second === undefined ? tags.get(first[0]) : undefined
  return convert === undefined ? fromFields(value) : convert(first?.[1] as never)
}
