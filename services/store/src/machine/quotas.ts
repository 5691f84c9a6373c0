// The quota of the store, and the shares of identities. They count memory as the group does (R10.11).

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

/** The parts of the group's memory that the store gets at most, and by default each identity. */
const fractions = { store: 2 / 3, client: 1 / 4 }

/** Returns the memory of the rows that point to the last change of a key. Its author pays for them. */
export const estimatePointerBytes = (position: Position, { key, lease }: KeyWrite): number =>
  estimateRowBytes(key, position) + (lease === null ? 0 : estimateRowBytes(leaseKey(lease) + key, null))

/** Returns the memory of a lease and its timer. */
export const estimateLeaseBytes = (lease: Lease): number =>
  estimateRowBytes(leaseKey(lease.id), lease) + estimateTimerBytes(leaseTimer(lease.id), lease.id)

/** Adds bytes to the usage of the store and of an identity, or subtracts them. */
export function charge(state: State, by: string | null, bytes: number): void {
  state.bytes += bytes
  if (by === null) return
  const used = (state.accounts.get(by) ?? 0) + bytes
  if (used === 0) state.accounts.delete(by)
  else state.accounts.set(by, used)
}

export interface Quota {
  readonly bytesMax: number
  /** The setting that an operator must raise to get more. */
  readonly setting: 'store.bytesMax' | 'store.bytesPerClientMax' | 'limits.stateBytesMax'
}

/**
 * Returns the quota of the whole store. It leaves room for tombstones, and for the group's other services.
 */
export function findQuota({ bytesMax }: Settings, stateBytesMax: number): Quota {
  const most = shareMemory(stateBytesMax, fractions.store)
  return most < bytesMax
    ? { bytesMax: most, setting: 'limits.stateBytesMax' }
    : { bytesMax, setting: 'store.bytesMax' }
}

/** Returns the share of each identity. An operator can set a higher one than the default's cap. */
export function findShare({ bytesPerClientMax: given }: Settings, stateBytesMax: number): Quota {
  const most =
    given === defaultSettings.bytesPerClientMax ? shareMemory(stateBytesMax, fractions.client) : given
  return { bytesMax: Math.min(given, most), setting: 'store.bytesPerClientMax' }
}

/** Returns whether the store rejects all that adds to its size. etcd calls this the alarm `NOSPACE`. */
export const isFull = ({ bytes, settings, isAlarmRaised }: StoreState, stateBytesMax: number): boolean =>
  isAlarmRaised || bytes >= findQuota(settings, stateBytesMax).bytesMax

export const roomAdvice =
  'Old values count, too, so lower store.keepHistoryMs if keys change often. To make room now, delete any unused keys, and let an operator run "quorate kv compact"'

export function checkAlarm({ isAlarmRaised }: StoreState): void {
  if (isAlarmRaised) {
    reject('full', 'An operator has raised the alarm NOSPACE. "etcdctl alarm disarm" clears it')
  }
}

/**
 * The request that reaches a quota still succeeds. So the alarm follows from the state, and ends
 * automatically.
 */
export function checkRoom(state: StoreState, { name, hasShare }: Caller, stateBytesMax: number): void {
  checkAlarm(state)
  const quota = findQuota(state.settings, stateBytesMax)
  if (state.bytes >= quota.bytesMax) {
    reject(
      'full',
      `The store has reached its quota of ${quota.bytesMax} bytes (${quota.setting}). ${roomAdvice}`,
    )
  }
  if (!hasShare) return
  const share = findShare(state.settings, stateBytesMax)
  if ((state.accounts.get(name) ?? 0) >= share.bytesMax) {
    reject(
      'full',
      `'${name}' has reached its share of ${share.bytesMax} bytes (${share.setting}). ${roomAdvice}`,
    )
  }
}
