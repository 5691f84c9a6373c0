// Decides how `quorate kv rollback` and the web page return a key to a value from its history.
//
// A value that had a lease must expire again, and a value that had none must not. The history records only
// whether there was a lease, so if the key has none today, the user has to choose a TTL.

import type { KeyRevision } from '../types.ts'

export interface Revert {
  /** The key's newest change. */
  readonly latest: Pick<KeyRevision, 'revision' | 'value' | 'hasLease' | 'by'>

  /** The change whose value is to return. */
  readonly target: Pick<KeyRevision, 'value' | 'encoding' | 'hasLease'>
}

/** The options of the put that reverts a key. */
export interface RevertOptions {
  readonly condition: number | 'absent'
  readonly ttlMs?: number
  readonly keepLease?: boolean
}

export function isExpiry({ value, by }: Pick<KeyRevision, 'value' | 'by'>): boolean {
  return value === null && by === null
}

/** Returns whether the value would come back for ever although it had a lease, unless it gets a new TTL. */
export function needsTtl({ latest, target }: Revert): boolean {
  if (target.value === null) return false

  // A node of version 0.2 does not report leases, but a key that expired must have had one.
  const hadLease = target.hasLease ?? isExpiry(latest)
  return hadLease && latest.hasLease !== true
}

/** The condition makes the put fail if somebody has changed the key since its history was read. */
export function planRevert({ latest, target }: Revert, ttlMs?: number): RevertOptions {
  const condition = latest.value === null ? 'absent' : latest.revision
  if (ttlMs !== undefined) return { condition, ttlMs }
  return { condition, keepLease: target.hasLease ?? true }
}
