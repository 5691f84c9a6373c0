// Defensive copies for values that pass between the application and the replicated state, so that neither can
// modify what the other holds.

import { messageOf, QuorateError } from '../../errors.ts'
import { Walk } from './walk.ts'

/**
 * Returns a deeply frozen copy that shares no object with `value`.
 *
 * @param subject names the value at the start of the error message, such as `'A result'`
 * @throws {QuorateError} `Unserializable` if the value cannot be encoded
 */
export function frozenCopy(value: unknown, subject: string): unknown {
  if (isEncodablePrimitive(value)) return value

  try {
    return new Walk('copy').visit(value)
  } catch (cause) {
    throw new QuorateError('Unserializable', `${subject}: ${messageOf(cause)}`, { cause })
  }
}

function isEncodablePrimitive(value: unknown): boolean {
  if (value === null) return true
  return typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'symbol'
}
