// Building blocks of the ready-made schemas. They replace a schema library, which would be larger than the
// rest of this package.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec'

/** Path of a value, and the issues found so far. */
interface Place {
  readonly path: readonly string[]
  readonly issues: StandardSchemaV1.Issue[]
}

export interface Reader<T> {
  /** JSON Schema of the input. `liveConfig` converts each value to this type before `read` gets it. */
  readonly input: Record<string, unknown>
  /** Reads a value, or records an issue. If there is an issue, the result is not used. */
  read(value: unknown, place: Place): T
}

/** The fields of a section. Each has a key in CMAP and the reader of its value. */
export type Fields<T> = { readonly [Name in keyof T]: readonly [key: string, reader: Reader<T[Name]>] }

function scalar<T>(type: string, expected: string, isValid: (value: unknown) => boolean): Reader<T> {
  return { input: { type }, read: (value, place) => (isValid(value) ? (value as T) : fail(place, expected)) }
}

export const whole: Reader<number> = scalar(
  'integer',
  'a whole number',
  (value) => Number.isSafeInteger(value) && (value as number) >= 0,
)

export const text: Reader<string> = scalar('string', 'a string', (value) => typeof value === 'string')

export const yesOrNo: Reader<boolean> = scalar('boolean', 'yes or no', (value) => typeof value === 'boolean')

export function optional<T>({ input, read }: Reader<T>): Reader<T | undefined> {
  return { input, read: (value, place) => (value === undefined ? undefined : read(value, place)) }
}

/** Changes the result of a reader, unless it has recorded an issue. `change` also gets the input. */
export function transform<T, U>(
  { input, read }: Reader<T>,
  change: (result: T, given: unknown) => U,
): Reader<U> {
  return {
    input,
    read(value, place) {
      const issueCount = place.issues.length
      const result = read(value, place)
      return place.issues.length === issueCount ? change(result, value) : (undefined as never)
    },
  }
}

/**
 * Reads a section with these fields. It allows other keys, because the section belongs to Corosync or to a
 * whole service.
 */
export function section<T>(fields: Fields<T>): Reader<T> {
  const all = Object.entries<readonly [string, Reader<unknown>]>(fields)
  const properties = Object.fromEntries(all.map(([, [key, { input }]]) => [key, input]))
  return level(
    { properties, additionalProperties: {} },
    (inner) => Object.fromEntries(all.map(([name, [key, reader]]) => [name, inner(key, reader)])) as T,
  )
}

/** Reads a section that can have any keys. `reader` reads the value of each key. */
export function named<T>(reader: Reader<T>): Reader<Readonly<Record<string, T>>> {
  return level({ additionalProperties: reader.input }, (inner, keys) =>
    Object.fromEntries(keys.map((key) => [key, inner(key, reader)])),
  )
}

/** Reads a section whose names are numbers, in ascending order. The numbers may have gaps. */
export function numbered<T>(reader: Reader<T>): Reader<readonly (readonly [number: number, value: T])[]> {
  // JavaScript objects keep numeric names in ascending order.
  return level({ additionalProperties: reader.input }, (inner, keys) =>
    keys.filter((key) => /^\d+$/.test(key)).map((key) => [Number(key), inner(key, reader)] as const),
  )
}

/**
 * Reads a section. `readAll` gets its keys, and a function that reads the value of one key. A missing section
 * counts as an empty one.
 */
function level<T>(
  input: object,
  readAll: (inner: <U>(key: string, reader: Reader<U>) => U, keys: readonly string[]) => T,
): Reader<T> {
  return {
    input: { type: 'object', ...input },
    read(value = {}, place) {
      if (typeof value !== 'object' || value === null) return fail(place, 'a section')
      const { path, issues } = place
      const values: Readonly<Record<string, unknown>> = { ...value }
      return readAll(
        (key, { read }) => read(values[key], { path: [...path, key], issues }),
        Object.keys(values),
      )
    },
  }
}

function fail({ path, issues }: Place, expected: string): never {
  issues.push({ message: `expected ${expected}`, path })
  return undefined as never
}

export function schemaOf<T>({ input, read }: Reader<T>): StandardSchemaV1<unknown, T> {
  const validate = (value: unknown): StandardSchemaV1.Result<T> => {
    const place: Place = { path: [], issues: [] }
    const result = read(value, place)
    return place.issues.length > 0 ? { issues: place.issues } : { value: result }
  }
  const jsonSchema: StandardJSONSchemaV1.Converter = { input: () => input, output: () => ({}) }
  const standard = { version: 1 as const, vendor: 'quorate', validate, jsonSchema }
  return { '~standard': standard }
}

/**
 * A section that Corosync itself uses: its prefix and schema, as options of `liveConfig`.
 *
 * ```ts
 * const config = await liveConfig({ map, ...totem })
 * config.value.tokenMs // 1000
 * ```
 */
export interface ConfigSection<T> {
  readonly prefix: string
  readonly schema: StandardSchemaV1<unknown, T>
}

export function configSection<T>(prefix: string, reader: Reader<T>): ConfigSection<T> {
  return { prefix, schema: schemaOf(reader) }
}
