// Encodes what a caller gives to a client. URLs, UTF-8 and JSON silently change some values, such as NaN into
// null. The service would then do something that nobody has asked for, so the functions here reject these
// values.

import { ServiceError } from './errors.ts'

/** @throws {ServiceError} `bad-request` */
export function rejectField(field: string, rule: string, given: unknown): never {
  throw new ServiceError('bad-request', `${field} must ${rule} (got ${show(given)})`, {
    outcome: 'unapplied',
  })
}

/** Describes a value for an error message. */
function show(given: unknown): string {
  if (typeof given === 'string') {
    return `'${JSON.stringify(given.slice(0, 100)).slice(1, -1)}${given.length > 100 ? '…' : ''}'`
  }
  if (typeof given === 'bigint') return `${given}n`
  if (typeof given === 'function') return 'a function'
  if (typeof given !== 'object' || given === null) return String(given)
  return Array.isArray(given) ? 'a list' : 'an object'
}

/**
 * Returns a value as JSON.
 *
 * @throws {ServiceError} `bad-request`: it contains NaN, an infinite number, or the key `__proto__`
 * @throws {TypeError} it contains itself, or a bigint
 */
export function encodeJson(value: unknown): string {
  const json = JSON.stringify(value)
  checkParts(value, [])
  return json
}

function checkParts(value: unknown, path: readonly string[]): void {
  if (typeof value === 'number' && !Number.isFinite(value)) {
    rejectField(path.join('.'), 'be a finite number', value)
  }
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return
  for (const [key, part] of Object.entries(value)) {
    // Many parsers lose this key, so the service rejects the whole body.
    if (key === '__proto__') rejectField(path.join('.') || 'A name', 'have no key __proto__', value)
    checkParts(part, [...path, key])
  }
}

/**
 * Checks a duration that the client counts itself, in milliseconds.
 *
 * @throws {ServiceError} `bad-request`: it is no number from `least` to `most`
 */
export function checkDuration(
  field: string,
  ms: number,
  least = 0,
  most: number = Number.POSITIVE_INFINITY,
): void {
  if (typeof ms === 'number' && ms >= least && ms <= most) return
  const range = Number.isFinite(most) ? `from ${least} to ${most}` : `of at least ${least}`
  rejectField(field, `be a number of milliseconds ${range}`, ms)
}
