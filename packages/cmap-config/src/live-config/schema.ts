// Validates a map's entries against a schema, so that one bad value does not spoil the others. Each value
// that the schema rejects is replaced by the last accepted one, and the validation repeats until it succeeds
// or nothing is left to replace. The documentation of `liveConfig` states the rules from the user's side.
//
// A *reading* is the value that we use for a key. It starts as the map's raw value, and is then converted to
// the type that the schema declares.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { SourceValue } from '../config-map.ts'
import { AcceptedInput } from './accepted-input.ts'
import { type Nested, nest } from './nest.ts'
import { describeFinalNewline, hideValues, suggestName } from './problems.ts'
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

  /** The input from which the next evaluation can start; `null` if there are rejections. */
  readonly input: AcceptedInput | null
}

/**
 * Converts the entries, and reads them with the schema. A value that fails either step is replaced by the
 * last accepted one.
 *
 * @param lastAccepted entries that were accepted before; `null` the first time
 */
export async function accept<T>(
  schema: StandardSchemaV1<unknown, T>,
  rawValues: Readings,
  lastAccepted: Readings | null,
  separator = '.',
): Promise<Evaluation<T>> {
  const shape = Shape.of(schema)
  const readings = new Map(rawValues)
  const rejections = removeMisplaced(readings, shape, separator)

  for (;;) {
    // Only a default or an earlier value may replace an invalid one. An empty section is neither.
    const missing = lastAccepted === null ? [...rejections.keys()] : []
    const nested = nest(readings, { shape, separator, missing })
    const input = rejections.size === 0 ? new AcceptedInput(nested) : null
    const result = await validate(schema, nested)

    const finish = (accepted: Accepted<T> | null): Evaluation<T> => {
      const unknownKeys = findUnknownKeys(nested, shape, rawValues, separator)
      const allRejections = sortByPath(new Map([...unknownKeys, ...rejections]))
      const isFlawless = accepted !== null && allRejections.size === 0
      return { accepted, rejections: allRejections, input: isFlawless ? input : null }
    }
    if (result.issues === undefined) return finish({ value: result.value, readings: nested.readings })

    // If a path was rejected before, the schema does not accept its last value either.
    const newlyRejected = [...result.issues].filter(([path]) => !rejections.has(path))
    for (const [path, reason] of newlyRejected) {
      rejections.set(path, reason)
      fallBack(readings, path, lastAccepted, separator)
    }

    if (newlyRejected.length === 0 || rejections.has('')) return finish(null)
  }
}

/**
 * Gives the same result as `accept` without looking at the unchanged keys, or returns `null` if only `accept`
 * can decide. In that case, `input` must not be used again.
 *
 * @param changedValues raw values by path, with `undefined` for a deleted key
 */
export async function acceptChanges<T>(
  schema: StandardSchemaV1<unknown, T>,
  input: AcceptedInput,
  changedValues: Readings,
  lastAccepted: Readings,
): Promise<Accepted<T> | null> {
  const changedReadings = input.replace(changedValues)
  if (changedReadings === null) return null

  const result = await runSchema(schema, input.copy())
  if (result.issues !== undefined) return null

  const readings = new Map(lastAccepted)
  for (const [path, reading] of changedReadings) readings.set(path, reading)
  return { value: result.value, readings }
}

/** Removes the keys for which the nested input has no place, and returns the reasons. */
function removeMisplaced(
  readings: Map<string, unknown>,
  shape: Shape,
  separator: string,
): Map<string, string> {
  const rejections = new Map<string, string>()

  for (const path of [...readings.keys()]) {
    const reason = shape.explainStray(path.split(separator))
    if (reason === undefined) continue

    readings.delete(path)
    rejections.set(path, reason)
  }

  for (const [path, descendant] of listLevels(readings.keys(), separator)) {
    if (!readings.has(path)) continue

    readings.delete(path)
    rejections.set(path, `it cannot have a value, because it is the section that contains ${descendant}`)
  }

  return rejections
}

/** Returns the schema's result, or the first issue of each path. */
async function validate<T>(
  schema: StandardSchemaV1<unknown, T>,
  { value, locate, unreadable }: Nested,
): Promise<{ readonly value: T; readonly issues?: undefined } | { readonly issues: Rejections }> {
  if (unreadable.size > 0) return { issues: unreadable }

  const result = await runSchema(schema, value)
  if (result.issues === undefined) return { value: result.value }

  const issues = new Map<string, string>()
  for (const { path = [], message } of result.issues) {
    const valuePath = path.map((segment) => String(typeof segment === 'object' ? segment.key : segment))
    const input = valuePath.reduce((parent, name) => Object(parent)[name], value)

    const keyPath = locate(valuePath)
    if (!issues.has(keyPath)) issues.set(keyPath, hideValues(message, input) + describeFinalNewline(input))
  }

  return { issues }
}

/** An error that the schema throws becomes an issue of the whole configuration. */
async function runSchema<T>(
  schema: StandardSchemaV1<unknown, T>,
  input: unknown,
): Promise<StandardSchemaV1.Result<T>> {
  try {
    return await schema['~standard'].validate(input)
  } catch (error) {
    // Report only the error's name, because its message may quote a secret value, as `JSON.parse` does.
    return { issues: [{ message: `the schema threw ${error instanceof Error ? error.name : 'a value'}` }] }
  }
}

/**
 * Returns the keys that the schema does not declare, and those whose JSON has such a field. Most schemas drop
 * both silently.
 */
function findUnknownKeys(
  { value, locate, readings }: Nested,
  shape: Shape,
  rawValues: Readings,
  separator: string,
): Rejections {
  const reasons = new Map<string, string>()

  for (const { parent, name, known } of shape.findUnknown(value)) {
    const suggestion = suggestName(name, known)
    const hint = suggestion === undefined ? '' : `. Did you mean ${suggestion}?`
    const section = locate([...parent, name])

    const isInsideJson = parent.length > 0 && readings.has(locate(parent))
    if (isInsideJson) {
      reasons.set(section, `its JSON has the unknown field ${name}${hint}`)
    } else {
      for (const path of rawValues.keys()) {
        if (isWithin(path, section, separator)) reasons.set(path, `there is no such key${hint}`)
      }
    }
  }

  return reasons
}

const sortByPath = (rejections: Rejections): Rejections =>
  new Map([...rejections].sort(([a], [b]) => (a < b ? -1 : 1)))

const isWithin = (path: string, section: string, separator: string): boolean =>
  section === '' || path === section || path.startsWith(section + separator)

/** Replaces the values at and below `path` with those that were accepted last. */
function fallBack(
  readings: Map<string, unknown>,
  path: string,
  lastAccepted: Readings | null,
  separator: string,
): void {
  for (const keyPath of [...readings.keys()]) {
    if (isWithin(keyPath, path, separator)) readings.delete(keyPath)
  }

  for (const [keyPath, reading] of lastAccepted ?? []) {
    if (isWithin(keyPath, path, separator)) readings.set(keyPath, reading)
  }
}

/** Returns an entry's raw value. A bigint becomes a number if it is a safe integer. */
export function toRawValue<Entry extends SourceValue>({ value }: Entry): unknown {
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value
}

/** Returns a map from each level to a path below it. The path `a.b.c` has the levels `a` and `a.b`. */
export function listLevels(paths: Iterable<string>, separator = '.'): Map<string, string> {
  const levels = new Map<string, string>()

  for (const path of paths) {
    for (let end = path.indexOf(separator); end !== -1; end = path.indexOf(separator, end + 1)) {
      levels.set(path.slice(0, end), path)
    }
  }

  return levels
}
