// Memory accounting and its two limits: the *quota* of the whole store, and the *share* of it that a single
// identity may use. Memory is estimated as for the group's own limit, `stateBytesMax` (R10.11).

import { estimateRowBytes, estimateTimerBytes, shareMemory } from '@quorate/core'
import { defaultSettings, type Settings } from './settings.ts'
import {
  type Caller,
  type KeyWrite,
  type Lease,
  leaseKey,
  leaseTimer,
  type Position,
  reject,
  type State,
  type StoreState,
} from './state.ts'

/** The largest fraction of the group's memory that the store may use. */
const storeMemoryFraction = 2 / 3

/** The largest fraction of the group's memory that one identity may use by default. */
const clientMemoryFraction = 1 / 4

export const roomAdvice =
  'Old values count, too, so lower store.keepHistoryMs if keys change often. To make room now, delete any unused keys, and let an operator run "quorate kv compact"'

export interface Quota {
  readonly bytesMax: number

  /** The setting that an operator must change to raise this limit. */
  readonly setting: 'store.bytesMax' | 'store.bytesPerClientMax' | 'limits.stateBytesMax'
}

/** Estimates the memory of the rows that point to a key's latest change. They are charged to its author. */
export function estimatePointerBytes(position: Position, { key, lease }: KeyWrite): number {
  const keyRowBytes = estimateRowBytes(key, position)
  const attachmentBytes = lease === null ? 0 : estimateRowBytes(leaseKey(lease) + key, null)
  return keyRowBytes + attachmentBytes
}

/** Estimates the memory of a lease and its timer. */
export function estimateLeaseBytes(lease: Lease): number {
  return estimateRowBytes(leaseKey(lease.id), lease) + estimateTimerBytes(leaseTimer(lease.id), lease.id)
}

/** Adds `bytes` to the usage of the store and of the identity, if any. A negative amount is a refund. */
export function charge(state: State, identity: string | null, bytes: number): void {
  state.bytes += bytes
  if (identity === null) return

  const usedBytes = (state.accounts.get(identity) ?? 0) + bytes
  if (usedBytes === 0) {
    state.accounts.delete(identity)
  } else {
    state.accounts.set(identity, usedBytes)
  }
}

/** Returns the store's quota, capped to leave memory for tombstones and the group's other services. */
export function findQuota({ bytesMax }: Settings, stateBytesMax: number): Quota {
  const cap = shareMemory(stateBytesMax, storeMemoryFraction)
  if (cap < bytesMax) return { bytesMax: cap, setting: 'limits.stateBytesMax' }
  return { bytesMax, setting: 'store.bytesMax' }
}

/**
 * Returns an identity's share, or `null` if it is exempt. Only the default is capped, so an operator can
 * configure more.
 */
export function findShare(
  { bytesPerClientMax }: Settings,
  { hasShare }: Caller,
  stateBytesMax: number,
): Quota | null {
  if (!hasShare) return null

  const setting = 'store.bytesPerClientMax'
  const isDefault = bytesPerClientMax === defaultSettings.bytesPerClientMax
  if (!isDefault) return { bytesMax: bytesPerClientMax, setting }

  const cap = shareMemory(stateBytesMax, clientMemoryFraction)
  return { bytesMax: Math.min(bytesPerClientMax, cap), setting }
}

/** Returns whether the store rejects puts and new leases. etcd calls this condition the NOSPACE alarm. */
export function isFull({ bytes, settings, isAlarmRaised }: StoreState, stateBytesMax: number): boolean {
  return isAlarmRaised || bytes >= findQuota(settings, stateBytesMax).bytesMax
}

/** @throws {Rejection} `full` if an operator has raised the alarm by hand */
export function checkAlarm({ isAlarmRaised }: StoreState): void {
  if (isAlarmRaised) {
    reject('full', 'An operator has raised the alarm NOSPACE. "etcdctl alarm disarm" clears it')
  }
}

/**
 * Checks that the caller may add data. Only the current usage counts, so the request that crosses a limit
 * still succeeds. This way, the alarm can be derived from the state, and clears automatically.
 *
 * @throws {Rejection} `full`
 */
export function checkRoom(state: StoreState, caller: Caller, stateBytesMax: number): void {
  checkAlarm(state)

  const quota = findQuota(state.settings, stateBytesMax)
  if (state.bytes >= quota.bytesMax) {
    const problem = `The store has reached its quota of ${quota.bytesMax} bytes (${quota.setting})`
    reject('full', `${problem}. ${roomAdvice}`)
  }

  const { name } = caller
  const share = findShare(state.settings, caller, stateBytesMax)
  const usedBytes = state.accounts.get(name) ?? 0
  if (share !== null && usedBytes >= share.bytesMax) {
    const problem = `'${name}' has reached its share of ${share.bytesMax} bytes (${share.setting})`
    reject('full', `${problem}. ${roomAdvice}`)
  }
}
