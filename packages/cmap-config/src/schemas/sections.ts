// Building blocks of the ready-made schemas. They replace a schema library, which would be larger than the
// rest of this package.
//
// A reader validates one value and returns it in its typed form. Readers compose: the reader of a section,
// which is an object made from the keys below a prefix, calls a reader for each of its keys.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec'

/** The path of the value that is being read, and the issues found so far. */
interface ReadContext {
  readonly path: readonly string[]
  readonly issues: StandardSchemaV1.Issue[]
}

export interface Reader<T> {
  /** JSON Schema of the input. `liveConfig` converts each value to this type before `read` gets it. */
  readonly input: Record<string, unknown>

  /** Reads a value, or records an issue. If there is an issue, the result is not used. */
  read(value: unknown, context: ReadContext): T
}

/** The fields of a section. Each has a key in CMAP and the reader of its value. */
export type Fields<T> = { readonly [Name in keyof T]: readonly [key: string, reader: Reader<T[Name]>] }

/** Reads the value of one key in a section. */
type ReadKey = <T>(key: string, reader: Reader<T>) => T

function scalar<T>(type: string, expected: string, isValid: (value: unknown) => boolean): Reader<T> {
  return {
    input: { type },
    read: (value, context) => (isValid(value) ? (value as T) : recordIssue(context, expected)),
  }
}

export const wholeNumber: Reader<number> = scalar(
  'integer',
  'a whole number',
  (value) => Number.isSafeInteger(value) && (value as number) >= 0,
)

export const text: Reader<string> = scalar('string', 'a string', (value) => typeof value === 'string')

export const yesOrNo: Reader<boolean> = scalar('boolean', 'yes or no', (value) => typeof value === 'boolean')

export function optional<T>({ input, read }: Reader<T>): Reader<T | undefined> {
  return { input, read: (value, context) => (value === undefined ? undefined : read(value, context)) }
}

/** Maps a reader's result, unless the reader recorded an issue. */
export function transform<T, U>(
  { input, read }: Reader<T>,
  map: (result: T, rawValue: unknown) => U,
): Reader<U> {
  return {
    input,
    read(value, context) {
      const issueCount = context.issues.length
      const result = read(value, context)

      const isValid = context.issues.length === issueCount
      return isValid ? map(result, value) : (undefined as never)
    },
  }
}

/**
 * Reads a section with these fields. It allows other keys, because the section belongs to Corosync or to a
 * whole service.
 */
export function section<T>(fields: Fields<T>): Reader<T> {
  const entries = Object.entries<readonly [string, Reader<unknown>]>(fields)
  const fieldList = entries.map(([name, [key, reader]]) => ({ name, key, reader }))
  const properties = Object.fromEntries(fieldList.map(({ key, reader }) => [key, reader.input]))

  return sectionReader({ properties, additionalProperties: {} }, (readKey) => {
    const values = fieldList.map(({ name, key, reader }) => [name, readKey(key, reader)])
    return Object.fromEntries(values) as T
  })
}

/** Reads a section that can have any keys. `reader` reads the value of each key. */
export function named<T>(reader: Reader<T>): Reader<Readonly<Record<string, T>>> {
  return sectionReader({ additionalProperties: reader.input }, (readKey, keys) =>
    Object.fromEntries(keys.map((key) => [key, readKey(key, reader)])),
  )
}

/** Reads a section whose names are numbers, in ascending order. The numbers may have gaps. */
export function numbered<T>(reader: Reader<T>): Reader<readonly (readonly [number: number, value: T])[]> {
  // JavaScript objects keep numeric names in ascending order.
  return sectionReader({ additionalProperties: reader.input }, (readKey, keys) =>
    keys.filter((key) => /^\d+$/.test(key)).map((key) => [Number(key), readKey(key, reader)] as const),
  )
}

/**
 * Reads a section. `readAll` gets its keys, and a function that reads the value of one key. A missing section
 * counts as an empty one.
 */
function sectionReader<T>(
  input: object,
  readAll: (readKey: ReadKey, keys: readonly string[]) => T,
): Reader<T> {
  return {
    input: { type: 'object', ...input },
    read(value = {}, context) {
      if (typeof value !== 'object' || value === null) return recordIssue(context, 'a section')

      const { path, issues } = context
      const values: Readonly<Record<string, unknown>> = { ...value }
      const readKey: ReadKey = (key, reader) => reader.read(values[key], { path: [...path, key], issues })

      return readAll(readKey, Object.keys(values))
    },
  }
}

/** The result is typed `never` so any reader can return it. It is discarded because there is an issue. */
function recordIssue({ path, issues }: ReadContext, expected: string): never {
  issues.push({ message: `expected ${expected}`, path })
  return undefined as never
}

/** Wraps a reader so that it implements Standard Schema and Standard JSON Schema. */
export function toSchema<T>({ input, read }: Reader<T>): StandardSchemaV1<unknown, T> {
  const validate = (value: unknown): StandardSchemaV1.Result<T> => {
    const context: ReadContext = { path: [], issues: [] }
    const result = read(value, context)
    return context.issues.length > 0 ? { issues: context.issues } : { value: result }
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
  return { prefix, schema: toSchema(reader) }
}
