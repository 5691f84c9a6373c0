// An import takes many commands. These checks tell before the first one whether the last one would succeed.

import { estimateRowBytes } from '@quorate/core'
import { checkAttached } from '../machine/changes.ts'
import { checkSameOwner } from '../machine/import.ts'
import { listAttached } from '../machine/leases.ts'
import {
  checkAlarm,
  estimateLeaseBytes,
  estimatePointerBytes,
  findQuota,
  findShare,
  type Quota,
  roomAdvice,
} from '../machine/quotas.ts'
import type { Pausable } from '../machine/reads.ts'
import {
  type Caller,
  contains,
  type KeyRange,
  type KeyWrite,
  leaseKey,
  type Position,
  reject,
  type StoreState,
  shortValueBytesMax,
} from '../machine/state.ts'
import type { StoreNode } from './key-value-store.ts'

export interface Growth {
  readonly keys: number
  readonly leases: number
  /** Size of the keys and their values. */
  readonly bytes: number
  /** Size of the keys alone. */
  readonly keyBytes: number
  /** These keys are first deleted, and the whole history is dropped. `null`: everything stays. */
  readonly replaced: KeyRange | null
}

/** @throws {Rejection} `full`: the growth would exceed a quota, or the memory of the group */
export function* checkGrowth(
  node: StoreNode,
  state: StoreState,
  growth: Growth,
  { name, hasShare }: Caller,
): Pausable<void> {
  checkAlarm(state)
  const { leases, replaced } = growth
  const needed = estimateGrowth(growth, name)
  const kept = replaced === null ? state.bytes : yield* measureKept(state, replaced)
  const { memory } = node.replica.status
  const check = ({ bytesMax, setting }: Quota, used: number): void => {
    if (needed <= bytesMax - used) return
    const what = leases === 0 ? 'keys' : 'keys and leases'
    const problem = `The ${what} need ${needed} bytes, but the setting ${setting} leaves room for ${Math.max(0, bytesMax - used)}`
    reject('full', `${problem}. Raise it, or make room${replaced === null ? `. ${roomAdvice}` : ''}`)
  }
  check(findQuota(state.settings, memory.bytesMax), kept)
  if (hasShare) check(findShare(state.settings, memory.bytesMax), state.accounts.get(name) ?? 0)
  const keptMemory = Math.max(0, memory.bytes - (state.bytes - kept))
  check({ bytesMax: memory.bytesMax, setting: 'limits.stateBytesMax' }, keptMemory)
}

/**
 * Returns an upper bound. It assumes that as many values as possible are long, and that all keys are leased
 * if one is.
 */
function estimateGrowth({ keys, leases, bytes, keyBytes }: Growth, author: string): number {
  const lease = leases === 0 ? null : 1n
  const put = {
    key: '',
    createRevision: 0,
    version: 0,
    lease,
    previous: null,
    timeMs: 0,
    by: author,
  }
  const estimate = (value: KeyWrite['value']): number => estimateKeyBytes(importedPosition, { ...put, value })
  const longValues = Math.min(keys, Math.floor(Math.max(0, bytes - keyBytes) / shortValueBytesMax))
  // `bytes` has each key once. But the rows that point to its change have it, too.
  const contents = bytes + (lease === null ? 1 : 2) * keyBytes
  const leaseBytes = estimateLeaseBytes({ id: 1n, ttlMs: 0, owner: author, isImplicit: false })
  return (
    contents +
    longValues * estimate(new Uint8Array(0)) +
    (keys - longValues) * estimate('') +
    leases * leaseBytes
  )
}

/**
 * As long as the position of an imported key. A put has a shorter one, but may also point to an earlier
 * change.
 */
const importedPosition = '0'.repeat(32)

const estimateKeyBytes = (position: Position, change: KeyWrite): number =>
  estimateRowBytes(position, change) + estimatePointerBytes(position, change)

/** Returns the size of the store without its history, and without a range of keys. */
function* measureKept({ keys, changes, leases }: StoreState, { from, below }: KeyRange): Pausable<number> {
  let bytes = 0
  for (const [, lease] of leases) {
    bytes += estimateLeaseBytes(lease)
    yield
  }
  for (const range of [{ below: from }, ...(below === undefined ? [] : [{ from: below }])]) {
    for (const [, position] of keys.range(range)) {
      bytes += estimateKeyBytes(position, changes.get(position) as KeyWrite)
      yield
    }
  }
  return bytes
}

/**
 * Checks leases for an import that first deletes the keys in `replaced`.
 *
 * @param leases each with the number of keys that the whole import attaches to it
 * @throws {Rejection} `lease-exists`, `too-large`
 */
export function* checkLeases(
  state: StoreState,
  leases: readonly { readonly id: bigint; readonly keys: number }[],
  owner: string,
  replaced: KeyRange,
): Pausable<void> {
  for (const { id, keys } of leases) {
    const kept = [...listAttached(state, id)].filter((key) => !contains(replaced, key)).length
    const old = state.leases.get(leaseKey(id))
    if (old !== undefined && kept > 0) checkSameOwner(old, owner)
    checkAttached(state, id, kept + keys)
    yield
  }
}
