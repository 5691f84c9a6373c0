// How a service holds a lock of the lock service in the same node, without importing that service. `lockHolder` of
// `@quorate/locks` implements this, and scheduled jobs use it.

import type { HeldLease } from '@quorate/core'

/** A lock that this node holds. Child processes can use it as their lease: see `@quorate/lease/process`. */
export interface HeldLock extends HeldLease {
  /** Fires when the lock is released or lost, or may be lost soon. */
  readonly signal: AbortSignal
  /** Fencing token. */
  readonly token: number
  release(): void
}

/**
 * Waits for a lock, and holds it until `release` is called.
 *
 * @param holder text that describes this holder to others
 * @throws {Rejection} `busy`: the lock is not free, and `options.wait` is false. Other codes: the lock service refuses
 * @throws {Error} the group could not be reached for too long
 * @throws the reason of `signal`, if it fires before this node has the lock
 */
export type HoldLock = (
  lock: string,
  holder: string,
  signal: AbortSignal,
  options?: { readonly wait: boolean },
) => Promise<HeldLock>
