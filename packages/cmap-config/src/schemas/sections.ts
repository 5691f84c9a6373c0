// Building blocks of the ready-made schemas: functions that read one value each. They replace a schema library, which
// would be larger than the rest of this package.

import type { StandardSchemaV1 } from '@standard-schema/spec'

/** Path of a value, and the issues found so far. */
interface Place {
  readonly path: readonly string[]
  readonly issues: StandardSchemaV1.Issue[]
}

/** Reads a value, or records an issue. If there is an issue, the result is not used. */
export type Read<T> = (value: unknown, place: Place) => T

/** The fields of a section. Each has a key in CMAP and a function that reads its value. */
export type Fields<T> = { readonly [Name in keyof T]: readonly [key: string, read: Read<T[Name]>] }

export const whole: Read<number> = (value, place) =>
  Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : fail(place, 'a whole number')

export const text: Read<string> = (value, place) => (typeof value === 'string' ? value : fail(place, 'text'))

export const yesOrNo: Read<boolean> = (value, place) =>
  typeof value === 'boolean' ? value : fail(place, 'yes or no')

export function optional<T>(read: Read<T>): Read<T | undefined> {
  return (value, place) => (value === undefined ? undefined : read(value, place))
}

/** Reads a section with these fields, and ignores its other keys. */
export function section<T>(fields: Fields<T>): Read<T> {
  const all = Object.entries<readonly [string, Read<unknown>]>(fields)
  return level((inner) => Object.fromEntries(all.map(([name, [key, read]]) => [name, inner(key, read)])) as T)
}

/** Reads a section that can have any keys. `read` reads the value of each key. */
export function named<T>(read: Read<T>): Read<Readonly<Record<string, T>>> {
  return level((inner, keys) => Object.fromEntries(keys.map((key) => [key, inner(key, read)])))
}

/** Reads a section whose names are numbers, in ascending order. The numbers may have gaps. */
export function numbered<T>(read: (number: number) => Read<T>): Read<readonly T[]> {
  // JavaScript objects keep numeric names in ascending order.
  return level((inner, keys) =>
    keys.filter((key) => /^\d+$/.test(key)).map((key) => inner(key, read(Number(key)))),
  )
}

/**
 * Reads a section. `readAll` gets its keys, and a function that reads the value of one key. A missing section counts as
 * an empty one.
 */
function level<T>(
  readAll: (inner: <U>(key: string, read: Read<U>) => U, keys: readonly string[]) => T,
): Read<T> {
  return (value = {}, place) => {
    if (typeof value !== 'object' || value === null) return fail(place, 'a section')
    const { path, issues } = place
    const values: Readonly<Record<string, unknown>> = { ...value }
    return readAll((key, read) => read(values[key], { path: [...path, key], issues }), Object.keys(values))
  }
}

function fail({ path, issues }: Place, expected: string): never {
  issues.push({ message: `expected ${expected}`, path })
  return undefined as never
}

export function schemaOf<T>(read: Read<T>): StandardSchemaV1<unknown, T> {
  const validate = (input: unknown): StandardSchemaV1.Result<T> => {
    const place: Place = { path: [], issues: [] }
    const value = read(input, place)
    return place.issues.length > 0 ? { issues: place.issues } : { value }
  }
  return { '~standard': { version: 1, vendor: 'quorate', validate } }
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

export function configSection<T>(prefix: string, read: Read<T>): ConfigSection<T> {
  return { prefix, schema: schemaOf(read) }
}
