// Conditions for changes, which protect a client from overwriting another client's change.

import type { Condition } from '../types.ts'
import { refuseField } from './encode.ts'
import { ServiceError } from './errors.ts'

export interface ChangeOptions {
  /** Condition for the change: `present`, `absent`, or the version or revision that is expected. Default: `any`. */
  readonly condition?: Condition | undefined
}

/**
 * Returns the headers that send a condition (RFC 9110). The entity tag is the version.
 *
 * @throws {ServiceError} `bad-request`
 */
export function headersOf(condition: Condition): Record<string, string> {
  if (condition === 'any') return {}
  if (condition === 'absent') return { 'if-none-match': '*' }
  if (condition === 'present') return { 'if-match': '*' }
  if (Number.isSafeInteger(condition) && condition >= 0) return { 'if-match': `"${condition}"` }
  return refuseField('condition', "be 'any', 'present', 'absent' or a version", condition)
}

/** Returns the result of `ask`, or `null` if it fails with `not-found`. */
export async function orNull<T>(ask: () => Promise<T>): Promise<T | null> {
  try {
    return await ask()
  } catch (error) {
    if (error instanceof ServiceError && error.code === 'not-found') return null
    throw error
  }
}
