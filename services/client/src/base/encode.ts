// Validates and encodes the arguments passed to a client. Encoding silently changes some values: JSON turns
// NaN into null, for example. Such values are rejected here, because the service would otherwise do something
// that the caller did not ask for.

import { ServiceError } from './errors.ts'
import { type Codec, depthMax, isPlainObject, plainJson } from './values.ts'

/** Longer strings are truncated in error messages. */
const quotedLengthMax = 100

/**
 * Throws a `bad-request` error for an invalid argument.
 *
 * @param rule completes the sentence "<field> must …"
 */
export function throwInvalidField(field: string, rule: string, value: unknown): never {
  const message = `${field} must ${rule} (got ${describeValue(value)})`
  throw new ServiceError('bad-request', message, { outcome: 'unapplied' })
}

function quote(text: string): string {
  const json = JSON.stringify(text.slice(0, quotedLengthMax))
  const escaped = json.slice(1, -1)
  return text.length > quotedLengthMax ? `'${escaped}…'` : `'${escaped}'`
}

/** Describes a value for an error message. */
function describeValue(value: unknown): string {
  if (typeof value === 'string') return quote(value)
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return String(value)
  if (Array.isArray(value)) return 'a list'
  return isPlainObject(value) ? 'an object' : `an instance of ${value.constructor?.name}`
}

/**
 * Encodes a value as JSON. An object with `toJSON`, such as a Date, chooses its own form.
 *
 * @throws {ServiceError} `bad-request` if any other part of it fails `checkExactJson`
 */
export function encodeJson(value: unknown): string {
  checkJson(value, [], true)
  return JSON.stringify(value)
}

/**
 * Checks that JSON carries a value unchanged, except that it omits fields that are `undefined`.
 *
 * @throws {ServiceError} `bad-request` if it contains, for example, NaN, a Set, a Date, the key `__proto__` or
 * a cycle
 */
export function checkExactJson(value: unknown): void {
  checkJson(value, [], false)
}

/** Plain JSON that rejects an input instead of converting it, so that bytes never turn into a string. */
export const exactJson: Codec = {
  ...plainJson,
  encode(value) {
    checkExactJson(value)
    return value
  },
}

const jsonRule =
  'be a string, a number, a boolean, null, an array or a plain object, because it is sent as JSON'

/** @param path the keys that lead to `value`, for error messages */
function checkJson(value: unknown, path: string[], allowsToJson: boolean): void {
  if (value === undefined || value === null || typeof value === 'string' || typeof value === 'boolean') return

  if (typeof value === 'number') {
    if (!Number.isFinite(value)) throwInvalidField(nameField(path), 'be a finite number', value)
    return
  }

  if (typeof value !== 'object') throwInvalidField(nameField(path), jsonRule, value)
  if (allowsToJson && typeof Reflect.get(value, 'toJSON') === 'function') return

  const isArray = Array.isArray(value)
  const isEnvironment = value === Reflect.get(globalThis, 'process')?.env
  if (!isArray && !isPlainObject(value) && !isEnvironment) throwInvalidField(nameField(path), jsonRule, value)
  if (path.length === depthMax) {
    throwInvalidField(
      nameField(path.slice(0, 1)),
      `have at most ${depthMax} levels, and no circular reference`,
      value,
    )
  }

  for (const [key, child] of isArray ? value.entries() : Object.entries(value)) {
    // Many parsers lose this key, so the service rejects the whole body.
    if (key === '__proto__') throwInvalidField(nameField(path), 'have no key __proto__', value)

    path.push(`${key}`)
    // JSON would turn this item into null.
    if (isArray && child === undefined) throwInvalidField(nameField(path), jsonRule, child)
    checkJson(child, path, allowsToJson)
    path.pop()
  }
}

const nameField = (path: readonly string[]): string => path.join('.') || 'The value'

/**
 * Validates a duration that the client uses for its own timers.
 *
 * @throws {ServiceError} `bad-request` if it is not a number between `minMs` and `maxMs`
 */
export function checkDuration(
  field: string,
  ms: number,
  minMs = 0,
  maxMs: number = Number.POSITIVE_INFINITY,
): void {
  if (typeof ms === 'number' && ms >= minMs && ms <= maxMs) return

  const range = Number.isFinite(maxMs) ? `from ${minMs} to ${maxMs}` : `of at least ${minMs}`
  throwInvalidField(field, `be a number of milliseconds ${range}`, ms)
}
