// Validates and encodes the arguments passed to a client. Encoding silently changes some values: JSON turns
// NaN into null, for example. Such values are rejected here, because the service would otherwise do something
// that the caller did not ask for.

import { ServiceError } from './errors.ts'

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
  return Array.isArray(value) ? 'a list' : 'an object'
}

/**
 * Encodes a value as JSON.
 *
 * @throws {ServiceError} `bad-request` if it contains NaN, an infinite number or the key `__proto__`
 * @throws {TypeError} if it contains a cycle or a bigint
 */
export function encodeJson(value: unknown): string {
  // Stringify first, because that throws on a cycle, which the check would follow forever.
  const json = JSON.stringify(value)
  checkEncodable(value, [])
  return json
}

function checkEncodable(value: unknown, path: readonly string[]): void {
  if (typeof value === 'number' && !Number.isFinite(value)) {
    throwInvalidField(path.join('.'), 'be a finite number', value)
  }
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return

  for (const [key, child] of Object.entries(value)) {
    // Many parsers lose this key, so the service rejects the whole body.
    if (key === '__proto__') throwInvalidField(path.join('.') || 'A name', 'have no key __proto__', value)
    checkEncodable(child, [...path, key])
  }
}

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
