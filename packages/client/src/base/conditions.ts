// Conditions for changes, which protect a client from overwriting another client's change.

import type { Condition } from '../types.ts'
import { ServiceError } from './errors.ts'

export interface ChangeOptions {
  /** Condition for the change: `present`, `absent`, or the expected revision. Default: `any`. */
  readonly condition?: Condition | undefined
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
