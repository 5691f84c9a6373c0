// Every change to a key goes through this file, which keeps the history, the tables that point into it, the
// store's revision and the quota accounts consistent with each other. state.ts describes the tables.

import { type Context, estimateRowBytes } from '@quorate/core'
import { charge, estimateLeaseBytes, estimatePointerBytes } from './quotas.ts'
import { keyBytesMax } from './settings.ts'
import {
  aboveAllKeys,
  isValue,
  type Key,
  type KeyWrite,
  type Lease,
  leaseKey,
  leaseTimer,
  type Position,
  packValue,
  positionAt,
  positionRadix,
  reject,
  type State,
  type StoreState,
  type Value,
} from './state.ts'

/** Bytes that each change adds to the size of a response, on top of its key and value. */
const responseOverheadBytes = 500

const agingRunsPerHistoryPeriod = 10
const agingIntervalMsMax = 3_600_000

/** Returns how much a change counts toward the size limit of a response. */
export const sizeOfChange = ({ key, value }: Pick<KeyWrite, 'key' | 'value'>): number =>
  responseOverheadBytes + key.length + (value?.length ?? 0)

/** Returns the latest put of a key, or `undefined` if the key does not exist. */
export function findKey({ keys, changes }: StoreState, key: Key): KeyWrite | undefined {
  const position = keys.get(key)
  return position === undefined ? undefined : changes.get(position)
}

/**
 * Writes the changes of one revision. The store's revision advances with the first change, so an instance
 * that is never used leaves no trace.
 */
export class Revision {
  readonly #state: State
  readonly #ctx: Context
  readonly #author: string | null
  readonly #number: number
  #changeCount = 0

  /** @param author name of the identity that makes the changes; `null` for the expiry of a lease */
  constructor(state: State, ctx: Context, author: string | null) {
    this.#state = state
    this.#ctx = ctx
    this.#author = author
    this.#number = state.revision + 1
  }

  /** Sets a key and returns whether it was created. The caller must have checked that the lease exists. */
  put(key: Key, value: Value, lease: bigint | null): boolean {
    // The types are checked as well, because a command can bypass the validation of the APIs.
    const isValidKey = typeof key === 'string' && key !== '' && key.length <= keyBytesMax
    if (!isValidKey || !isValue(value)) {
      reject(
        'bad-request',
        `A key must have 1 to ${keyBytesMax} bytes, and its value must be bytes or a short ASCII string`,
      )
    }

    const { keys, deleted, changes } = this.#state
    const oldPosition = keys.get(key)
    const oldPut = oldPosition === undefined ? undefined : changes.get(oldPosition)
    const isCreated = oldPut === undefined

    const position = this.#append({
      key,
      value: packValue(value),
      createRevision: oldPut?.createRevision ?? this.#number,
      version: (oldPut?.version ?? 0) + 1,
      lease,
      // A key that is recreated links to its deletion, which keeps its earlier history reachable.
      previous: oldPosition ?? deleted.get(key) ?? null,
    })
    keys.set(key, position)
    if (isCreated) deleted.delete(key)

    reattachKey(this.#state, this.#ctx, key, oldPut?.lease ?? null, lease)
    return isCreated
  }

  /** Deletes a key, which must exist. */
  delete(key: Key): void {
    // A deletion must work even if memory is full, but it makes the state grow: the history keeps both the
    // value and a tombstone until the next compaction.
    this.#ctx.allowGrowth()

    const { keys, deleted, changes } = this.#state
    const previous = keys.get(key) as Position
    const { lease } = changes.get(previous) as KeyWrite

    const position = this.#append({ key, value: null, createRevision: 0, version: 0, lease: null, previous })
    deleted.set(key, position)
    keys.delete(key)

    reattachKey(this.#state, this.#ctx, key, lease, null)
  }

  /** Stamps a change with its time and author, and appends it to the history. */
  #append(change: Omit<KeyWrite, 'timeMs' | 'by'>): Position {
    const state = this.#state
    const position = positionAt(this.#number, this.#changeCount)
    this.#changeCount += 1

    const stamped = Object.assign(change, { timeMs: Math.round(this.#ctx.timeOfDay), by: this.#author })
    storeChange(state, position, stamped, change.previous)
    state.revision = this.#number

    if (!state.isAging) scheduleAging(state, this.#ctx)
    return position
  }
}

/**
 * Inserts a key as if it had been put at a past revision. The key must not exist yet, its lease must exist,
 * and the caller must compact the history afterwards.
 *
 * @param index distinguishes the keys that one command inserts
 */
export function insertKey(
  state: State,
  ctx: Context,
  put: Omit<KeyWrite, 'value' | 'previous' | 'timeMs'> & { readonly value: Uint8Array },
  revision: number,
  index: number,
): void {
  // A position must never be reused. Another change may still point to a position that was dropped, and a
  // compaction would follow that pointer and drop the new key.
  const uniqueSuffix = `${ctx.revision.toString(positionRadix)}.${index.toString(positionRadix)}`
  const position = positionAt(revision) + uniqueSuffix

  const change = { ...put, value: packValue(put.value), previous: null, timeMs: Math.round(ctx.timeOfDay) }
  storeChange(state, position, change, state.deleted.get(put.key) ?? null)
  state.keys.set(put.key, position)
  state.deleted.delete(put.key)

  reattachKey(state, ctx, put.key, null, put.lease)
}

/**
 * Stores a key's latest change. Its author is charged for the change and for the rows that point to it, while
 * the author of the replaced change gets a refund for the old pointers.
 */
function storeChange(
  state: State,
  position: Position,
  change: KeyWrite,
  replacedPosition: Position | null,
): void {
  let bytes = estimateRowBytes(position, change) + estimatePointerBytes(position, change)

  if (replacedPosition !== null) {
    const replaced = state.changes.get(replacedPosition) as KeyWrite
    const refund = estimatePointerBytes(replacedPosition, replaced)
    if (replaced.by === change.by) {
      bytes -= refund
    } else {
      charge(state, replaced.by, -refund)
    }
  }

  state.changes.set(position, change)
  charge(state, change.by, bytes)
}

/** Moves a key from one lease to another, and drops an implicit lease that has lost its last key. */
function reattachKey(
  state: State,
  ctx: Context,
  key: Key,
  oldLeaseId: bigint | null,
  newLeaseId: bigint | null,
): void {
  if (oldLeaseId === newLeaseId) return

  if (newLeaseId !== null) {
    checkAttached(state, newLeaseId, countAttached(state, newLeaseId) + 1)
    state.attached.set(leaseKey(newLeaseId) + key, null)
  }

  if (oldLeaseId !== null) {
    state.attached.delete(leaseKey(oldLeaseId) + key)
    const oldLease = state.leases.get(leaseKey(oldLeaseId))
    if (oldLease?.isImplicit && countAttached(state, oldLeaseId) === 0) dropLease(state, oldLease, ctx)
  }
}

/** Counts the keys that are attached to a lease. */
export function countAttached({ attached }: StoreState, leaseId: bigint): number {
  const prefix = leaseKey(leaseId)
  return attached.count({ from: prefix, below: prefix + aboveAllKeys })
}

/** @throws {Rejection} `too-large` if a lease may not have this many keys */
export function checkAttached({ settings }: StoreState, leaseId: bigint, keyCount: number): void {
  const { keysPerRequestMax } = settings
  if (keyCount <= keysPerRequestMax) return

  const problem = `The lease ${leaseKey(leaseId)} would have ${keyCount} keys, but may have at most ${keysPerRequestMax}`
  reject('too-large', `${problem}. Use several leases, or raise the setting store.keysPerRequestMax`)
}

/** Removes a lease and its timer, but not its keys. Dropping a lease twice is harmless. */
export function dropLease(state: State, lease: Lease, ctx: Context): void {
  ctx.cancel(leaseTimer(lease.id))

  const existed = state.leases.delete(leaseKey(lease.id))
  if (existed) charge(state, lease.owner, -estimateLeaseBytes(lease))
}

/**
 * Schedules the next compaction by age, early enough that no revision outlives `keepHistoryMs` by more than a
 * tenth, or by more than an hour.
 */
export function scheduleAging(state: State, ctx: Context): void {
  const afterMs = Math.min(state.settings.keepHistoryMs / agingRunsPerHistoryPeriod, agingIntervalMsMax)
  state.isAging = true
  ctx.schedule('age', { afterMs }, 'age')
}
