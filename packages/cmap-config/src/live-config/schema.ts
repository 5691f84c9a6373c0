// Turns entries of the map into a value of the schema. The comment of `liveConfig` has the rules.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { SourceValue } from '../config-map.ts'
import { nest } from './nest.ts'
import { Shape } from './shape.ts'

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
  const shape = Shape.of(schema)
  const rejections = new Map<string, string>()
  const readings = new Map(found)
  // `limits` cannot itself have a value if there is `limits.batchMax`.
  for (const [path, below] of levelsOf(found.keys(), separator))
    if (readings.delete(path))
      rejections.set(path, `it cannot have a value, because it is the section that contains ${below}`)
  for (const path of [...readings.keys()].filter((each) => shape.isStray(each.split(separator)))) {
    readings.delete(path)
    rejections.set(path, 'it lies in a list, whose items must have numbers as names')
  }
  const rejected = new Map<string, Rejected>()
  for (;;) {
    // Only a default or an earlier value may replace an invalid one. An empty section is neither.
    const missing = last === null ? [...rejections.keys()] : []
    const { value, locate } = nest(readings, { shape, separator, missing })
    const pathOf = ({ path = [] }: StandardSchemaV1.Issue): string =>
      locate(path.map((segment) => String(typeof segment === 'object' ? segment.key : segment)))
    const result = await validate(schema, value)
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
  const { untried, reasons } = rejected.get(path) ?? {
    untried: [...otherReadings(reading), ...jsonReadings(reading)],
    reasons: [],
  }
  rejected.set(path, { untried, reasons })
  if (reasons.length === 0) reasons.push(issue.message)
  else if (reasons[0] !== issue.message) reasons.push(`as ${describeReading(reading)}: ${issue.message}`)
  if (untried.length === 0) return false
  readings.set(path, untried.shift())
  return true
}

const describeReading = (reading: unknown): string =>
  typeof reading === 'object' ? 'JSON' : `${typeof reading} ${reading}`

/** Returns the array or object that a string holds as JSON, if any. */
function jsonReadings(value: unknown): unknown[] {
  if (typeof value !== 'string' || !/^\s*[[{]/.test(value)) return []
  try {
    return [JSON.parse(value)]
  } catch {
    return [] // The schema's rejection of the string is reported.
  }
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

/** Returns a map from each level to a path below it. The path `a.b.c` has the levels `a` and `a.b`. */
export function levelsOf(paths: Iterable<string>, separator = '.'): Map<string, string> {
  const levels = new Map<string, string>()
  for (const path of paths)
    for (let dot = path.indexOf(separator); dot !== -1; dot = path.indexOf(separator, dot + 1))
      levels.set(path.slice(0, dot), path)
  return levels
}
