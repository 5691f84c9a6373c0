// Pre-flight checks for imports. An import consists of many commands and is not atomic, so these checks
// predict, before the first command is submitted, whether the last one would still succeed.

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

/** The amount of data that an import would add. */
export interface Growth {
  readonly keys: number
  readonly leases: number

  /** Total size of the keys and their values. */
  readonly bytes: number

  /** Total size of the keys alone. */
  readonly keyBytes: number

  /** A range that the import deletes first, along with the store's whole history; `null` for none. */
  readonly replaced: KeyRange | null
}

/**
 * A placeholder as long as the position of an imported key. It also covers an ordinary put, which has a
 * shorter position but may point to an earlier change as well.
 */
const samplePosition = '0'.repeat(32)

const sampleLeaseId = 1n

/** @throws {Rejection} `full` if the growth would exceed a quota or the group's memory limit */
export function* checkGrowth(
  node: StoreNode,
  state: StoreState,
  growth: Growth,
  caller: Caller,
): Pausable<void> {
  checkAlarm(state)

  const { name } = caller
  const neededBytes = estimateGrowth(growth, name)
  const checkLimit = ({ bytesMax, setting }: Quota, usedBytes: number): void => {
    const freeBytes = bytesMax - usedBytes
    if (neededBytes > freeBytes) reject('full', describeShortage(growth, setting, neededBytes, freeBytes))
  }

  const keptBytes = growth.replaced === null ? state.bytes : yield* measureKept(state, growth.replaced)
  const { memory } = node.replica.status
  checkLimit(findQuota(state.settings, memory.bytesMax), keptBytes)

  const share = findShare(state.settings, caller, memory.bytesMax)
  if (share !== null) checkLimit(share, state.accounts.get(name) ?? 0)

  const releasedBytes = state.bytes - keptBytes
  const groupBytes = Math.max(0, memory.bytes - releasedBytes)
  checkLimit({ bytesMax: memory.bytesMax, setting: 'limits.stateBytesMax' }, groupBytes)
}

function describeShortage(growth: Growth, setting: string, neededBytes: number, freeBytes: number): string {
  const subject = growth.leases === 0 ? 'keys' : 'keys and leases'
  const problem = `The ${subject} need ${neededBytes} bytes, but the setting ${setting} leaves room for ${Math.max(0, freeBytes)}`
  const message = `${problem}. Raise it, or make room`

  // Advice about compaction is of no use if the import drops the history anyway.
  if (growth.replaced !== null) return message
  return `${message}. ${roomAdvice}`
}

/**
 * Returns an upper bound for the memory that an import needs. It assumes that as many values as possible are
 * too long to be stored as strings, and that if any key has a lease, they all do.
 */
function estimateGrowth({ keys, leases, bytes, keyBytes }: Growth, author: string): number {
  const hasLeases = leases > 0

  // `bytes` counts each key once, but the key is repeated in every row that points to its change.
  const pointerRowsPerKey = hasLeases ? 2 : 1
  const contentBytes = bytes + pointerRowsPerKey * keyBytes

  const emptyPut = {
    key: '',
    createRevision: 0,
    version: 0,
    lease: hasLeases ? sampleLeaseId : null,
    previous: null,
    timeMs: 0,
    by: author,
  }
  const longOverhead = estimateKeyBytes(samplePosition, { ...emptyPut, value: new Uint8Array(0) })
  const shortOverhead = estimateKeyBytes(samplePosition, { ...emptyPut, value: '' })
  const bytesPerLease = estimateLeaseBytes({ id: sampleLeaseId, ttlMs: 0, owner: author, isImplicit: false })

  const valueBytes = Math.max(0, bytes - keyBytes)
  const longValues = Math.min(keys, Math.floor(valueBytes / shortValueBytesMax))
  const shortValues = keys - longValues
  return contentBytes + longValues * longOverhead + shortValues * shortOverhead + leases * bytesPerLease
}

function estimateKeyBytes(position: Position, change: KeyWrite): number {
  return estimateRowBytes(position, change) + estimatePointerBytes(position, change)
}

/** Returns the size that the store would have without its history and without the keys in `replaced`. */
function* measureKept({ keys, changes, leases }: StoreState, replaced: KeyRange): Pausable<number> {
  let bytes = 0
  for (const [, lease] of leases) {
    bytes += estimateLeaseBytes(lease)
    yield
  }

  const keptRanges: { from?: string; below?: string }[] = [{ below: replaced.from }]
  if (replaced.below !== undefined) keptRanges.push({ from: replaced.below })

  for (const range of keptRanges) {
    for (const [, position] of keys.range(range)) {
      bytes += estimateKeyBytes(position, changes.get(position) as KeyWrite)
      yield
    }
  }
  return bytes
}

/**
 * Checks the leases of an import that first deletes the keys in `replaced`.
 *
 * @param leases the id of each lease, and the number of keys that the whole import attaches to it
 * @throws {Rejection} `lease-exists`, `too-large`
 */
export function* checkLeases(
  state: StoreState,
  leases: readonly { readonly id: bigint; readonly keys: number }[],
  owner: string,
  replaced: KeyRange,
): Pausable<void> {
  for (const { id, keys: importedCount } of leases) {
    const keptCount = [...listAttached(state, id)].filter((key) => !contains(replaced, key)).length
    const existing = state.leases.get(leaseKey(id))

    if (existing !== undefined && keptCount > 0) checkSameOwner(existing, owner)
    checkAttached(state, id, keptCount + importedCount)
    yield
  }
}
