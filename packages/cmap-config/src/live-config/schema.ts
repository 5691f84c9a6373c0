// Turns entries of the map into a value of the schema. The comment of `liveConfig` has the rules.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { SourceValue } from '../config-map.ts'

/** Values by their path below the prefix, such as `limits.batchMax`. */
export type Readings = ReadonlyMap<string, unknown>

/** Reasons why values are rejected or missing, by path. The path `''` stands for the whole configuration. */
export type Rejections = ReadonlyMap<string, string>

export interface Accepted<T> {
  readonly value: T
  /** The entries as the schema has read them. */
  readonly readings: Readings
}

export interface Evaluation<T> {
  /** `null` if the configuration cannot be used. */
  readonly accepted: Accepted<T> | null
  readonly rejections: Rejections
}

/** A rejected value: its conversions that were not tried yet, and the schema's reasons so far. */
interface Rejected {
  readonly untried: unknown[]
  readonly reasons: string[]
}

/**
 * Reads the entries with the schema. The schema first gets each value as it is, so a value that it accepts is never
 * converted. If the schema rejects a value, it gets that value converted to other types, one by one. If it rejects all
 * of these, it gets the last accepted value.
 *
 * @param last entries that were accepted before; `null` the first time
 */
export async function accept<T>(
  schema: StandardSchemaV1<unknown, T>,
  found: Readings,
  last: Readings | null,
  separator = '.',
): Promise<Evaluation<T>> {
  const pathOf = ({ path = [] }: StandardSchemaV1.Issue): string =>
    path.map((segment) => String(typeof segment === 'object' ? segment.key : segment)).join(separator)
  const rejections = new Map<string, string>()
  const readings = new Map(found)
  // `limits` cannot itself have a value if there is `limits.batchMax`.
  for (const [path, below] of levelsOf(found.keys(), separator))
    if (readings.delete(path))
      rejections.set(path, `it cannot have a value, because it is the section that contains ${below}`)
  const rejected = new Map<string, Rejected>()
  for (;;) {
    const result = await validate(schema, nest(readings, separator))
    if (result.issues === undefined) return { accepted: { value: result.value, readings }, rejections }
    // Keep only the first issue of each path. A second call of `convert` for the same value could replace a conversion
    // before the schema has seen it.
    const issues = new Map(result.issues.toReversed().map((issue) => [pathOf(issue), issue]))
    const converted = [...issues].map(([path, issue]) => convert(path, issue, readings, rejected))
    if (converted.includes(true)) continue
    // No conversion is left. Fall back to the last accepted values, unless the schema has rejected these, too.
    const newlyRejected = new Set(result.issues.map(pathOf).filter((path) => !rejections.has(path)))
    for (const path of newlyRejected) {
      rejections.set(path, (rejected.get(path) as Rejected).reasons.slice(0, 2).join('; '))
      fallBack(readings, path, last, separator)
    }
    if (newlyRejected.size === 0 || rejections.has('')) return { accepted: null, rejections }
  }
}

/** An error that the schema throws becomes an issue with the whole configuration. */
async function validate<T>(
  schema: StandardSchemaV1<unknown, T>,
  value: unknown,
): Promise<StandardSchemaV1.Result<T>> {
  try {
    return await schema['~standard'].validate(value)
  } catch (error) {
    return { issues: [{ message: `the schema threw ${error}` }] }
  }
}

/** Replaces the rejected value by its next conversion. Returns false if there is none. */
function convert(
  path: string,
  issue: StandardSchemaV1.Issue,
  readings: Map<string, unknown>,
  rejected: Map<string, Rejected>,
): boolean {
  const reading = readings.get(path)
  const { untried, reasons } = rejected.get(path) ?? { untried: otherReadings(reading), reasons: [] }
  rejected.set(path, { untried, reasons })
  if (reasons.length === 0) reasons.push(issue.message)
  else if (reasons[0] !== issue.message) reasons.push(`as ${typeof reading} ${reading}: ${issue.message}`)
  if (untried.length === 0) return false
  readings.set(path, untried.shift())
  return true
}

/** Replaces the values at and below `path` by those that were accepted last. */
function fallBack(
  readings: Map<string, unknown>,
  path: string,
  last: Readings | null,
  separator: string,
): void {
  const isConcerned = (other: string): boolean =>
    path === '' || other === path || other.startsWith(path + separator)
  for (const other of [...readings.keys()].filter(isConcerned)) readings.delete(other)
  for (const [other, reading] of last ?? []) if (isConcerned(other)) readings.set(other, reading)
}

/** Returns the value. A bigint becomes a number if it is a safe integer. */
export function firstReading<Entry extends SourceValue>({ value }: Entry): unknown {
  return typeof value === 'bigint' && isSafe(value) ? Number(value) : value
}

/** Returns the possible conversions of a value, in this order: a number, a bigint, a boolean and text. */
export function otherReadings(value: unknown): unknown[] {
  if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'bigint') return []
  const text = `${value}`.trim().toLowerCase()
  const readings = [asNumber(text), asBigint(text), booleans.get(text), `${value}`]
  return readings.filter((reading) => reading !== undefined && reading !== value)
}

const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['yes', 'true', 'on', '1'].map((text) => [text, true] as const),
  ...['no', 'false', 'off', '0'].map((text) => [text, false] as const),
])

/** Returns `undefined` if the text is not a number, or is a whole number that would lose digits. */
function asNumber(text: string): number | undefined {
  const whole = asBigint(text)
  if (whole !== undefined) return isSafe(whole) ? Number(whole) : undefined
  const isDecimal = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/.test(text)
  return isDecimal && Number.isFinite(Number(text)) ? Number(text) : undefined
}

function asBigint(text: string): bigint | undefined {
  return /^[+-]?\d+$/.test(text) ? BigInt(text.replace('+', '')) : undefined
}

function isSafe(whole: bigint): boolean {
  return whole >= Number.MIN_SAFE_INTEGER && whole <= Number.MAX_SAFE_INTEGER
}

type Level = Map<string, unknown>

/**
 * Turns paths with dots into nested objects. A level whose names are 0, 1, … without a gap becomes an array, except for
 * the outermost level. No path may lie below another one: `a` and `a.b` cannot both be present.
 */
export function nest(readings: Readings, separator = '.'): Record<string, unknown> {
  const root: Level = new Map()
  for (const [path, value] of readings) {
    const segments = path.split(separator)
    const name = segments.pop() as string
    segments.reduce(levelBelow, root).set(name, value)
  }
  return toObject(root)
}

function levelBelow(level: Level, name: string): Level {
  const below = level.get(name)
  if (below instanceof Map) return below
  const added: Level = new Map()
  level.set(name, added)
  return added
}

/** `fromEntries` defines properties, so a key named `__proto__` is an ordinary one. */
const toObject = (level: Level): Record<string, unknown> =>
  Object.fromEntries([...level].map(([name, value]) => [name, value instanceof Map ? toValue(value) : value]))

function toValue(level: Level): unknown {
  const object = toObject(level)
  const places = Array.from({ length: level.size }, (_, place) => `${place}`)
  return places.every((place) => level.has(place)) ? places.map((place) => object[place]) : object
}

/** Returns a map from each level to a path below it. The path `a.b.c` has the levels `a` and `a.b`. */
export function levelsOf(paths: Iterable<string>, separator = '.'): Map<string, string> {
  const levels = new Map<string, string>()
  for (const path of paths)
    for (let dot = path.indexOf(separator); dot !== -1; dot = path.indexOf(separator, dot + 1))
      levels.set(path.slice(0, dot), path)
  return levels
}
