// Conventions that the store and job clients share: a change can have a condition, which keeps it from
// overwriting another client's change, and a missing item is not treated as an error.

import type { Condition } from '../types.ts'
import { ServiceError } from './errors.ts'

export interface ChangeOptions {
  /** Condition for the change: `present`, `absent`, or the expected revision. Default: `any`. */
  readonly condition?: Condition | undefined
}

/** Returns the result of `call`, or `null` if it fails with `not-found`. */
export async function nullIfNotFound<T>(call: () => Promise<T>): Promise<T | null> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof ServiceError && error.code === 'not-found') return null
    throw error
  }
}
