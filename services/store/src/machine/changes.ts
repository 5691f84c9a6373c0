// The one door through which keys change. It keeps the tables, the revision and the quota in step.

import { type Context, estimateRowBytes } from '@quorate/core'
import { charge, estimateLeaseBytes, estimatePointerBytes } from './quotas.ts'
import { keyBytesMax } from './settings.ts'
import {
  type Key,
  type KeyWrite,
  type Lease,
  leaseKey,
  leaseTimer,
  type Position,
  packValue,
  positionAt,
  reject,
  type State,
  type StoreState,
} from './state.ts'

/** Returns what a change counts in the size of a response. */
export const sizeOfChange = ({ key, value }: Pick<KeyWrite, 'key' | 'value'>): number =>
  500 + key.length + (value?.length ?? 0)

/** Returns the last put of a key that exists. */
export function findKey({ keys, changes }: StoreState, key: Key): KeyWrite | undefined {
  const position = keys.get(key)
  return position === undefined ? undefined : changes.get(position)
}

export const countAttached = ({ attached }: StoreState, lease: bigint): number =>
  attached.count({ from: leaseKey(lease), below: `${leaseKey(lease)}\u0100` })

export function dropLease(state: State, lease: Lease, ctx: Context): void {
  ctx.cancel(leaseTimer(lease.id))
  if (state.leases.delete(leaseKey(lease.id))) charge(state, lease.owner, -estimateLeaseBytes(lease))
}

/**
 * Stores the last change of a key, and charges its author.
 *
 * @param last the position of the key's last change so far
 */
function storeChange(state: State, position: Position, change: KeyWrite, last: Position | null): void {
  let bytes = estimateRowBytes(position, change) + estimatePointerBytes(position, change)
  if (last !== null) {
    const replaced = state.changes.get(last) as KeyWrite
    if (replaced.by === change.by) bytes -= estimatePointerBytes(last, replaced)
    else charge(state, replaced.by, -estimatePointerBytes(last, replaced))
  }
  state.changes.set(position, change)
  charge(state, change.by, bytes)
}

/** The changes of one revision. The revision exists only if there is a change. */
export class Revision {
  readonly #state: State
  readonly #ctx: Context
  readonly #by: string | null
  readonly #number: number
  #count = 0

  constructor(state: State, ctx: Context, by: string | null) {
    this.#state = state
    this.#ctx = ctx
    this.#by = by
    this.#number = state.revision + 1
  }

  /** Returns whether the key is new. @param lease must exist */
  put(key: Key, value: Uint8Array, lease: bigint | null): boolean {
    if (typeof key !== 'string' || key === '' || key.length > keyBytesMax || !(value instanceof Uint8Array)) {
      reject('bad-request', `A key must have 1 to ${keyBytesMax} bytes, and its value must be bytes`)
    }
    const { keys, deleted, changes } = this.#state
    const position = keys.get(key)
    const before = position === undefined ? undefined : changes.get(position)
    const previous = position ?? deleted.get(key) ?? null
    const createRevision = before?.createRevision ?? this.#number
    const version = (before?.version ?? 0) + 1
    keys.set(key, this.#record({ key, value: packValue(value), createRevision, version, lease, previous }))
    if (before === undefined) deleted.delete(key)
    moveKey(this.#state, this.#ctx, key, before?.lease ?? null, lease)
    return before === undefined
  }

  /** @param key must exist */
  delete(key: Key): void {
    // The history keeps the value and a tombstone until the next compaction.
    this.#ctx.allowGrowth()
    const { keys, deleted } = this.#state
    const previous = keys.get(key) as Position
    const { lease } = findKey(this.#state, key) as KeyWrite
    deleted.set(key, this.#record({ key, value: null, createRevision: 0, version: 0, lease: null, previous }))
    keys.delete(key)
    moveKey(this.#state, this.#ctx, key, lease, null)
  }

  #record(change: Omit<KeyWrite, 'timeMs' | 'by'>): Position {
    const state = this.#state
    const position = positionAt(this.#number, this.#count++)
    const signed = Object.assign(change, { timeMs: Math.round(this.#ctx.timeOfDay), by: this.#by })
    storeChange(state, position, signed, change.previous)
    state.revision = this.#number
    if (!state.isAging) scheduleAging(state, this.#ctx)
    return position
  }
}

/**
 * Adds a key as if it had been put at a past revision. The caller must then compact the history.
 *
 * @param put its key must not exist, and its lease must
 * @param place number of the key within this command
 */
export function insertKey(
  state: State,
  ctx: Context,
  put: Omit<KeyWrite, 'value' | 'previous' | 'timeMs'> & { readonly value: Uint8Array },
  revision: number,
  place: number,
): void {
  // A position is never used twice: a change may still point to one that was dropped, and a sweep would
  // follow it.
  const position = `${positionAt(revision)}${ctx.revision.toString(36)}.${place.toString(36)}`
  const change = { ...put, value: packValue(put.value), previous: null, timeMs: Math.round(ctx.timeOfDay) }
  storeChange(state, position, change, state.deleted.get(put.key) ?? null)
  state.keys.set(put.key, position)
  state.deleted.delete(put.key)
  moveKey(state, ctx, put.key, null, put.lease)
}

/** @throws {Rejection} `too-large`: a lease may not have this many keys */
export function checkAttached(
  { settings: { keysPerRequestMax: most } }: StoreState,
  id: bigint,
  keys: number,
): void {
  if (keys <= most) return
  const problem = `The lease ${leaseKey(id)} would have ${keys} keys, but may have at most ${most}`
  reject('too-large', `${problem}. Use several leases, or raise the setting store.keysPerRequestMax`)
}

/** Moves a key from one lease to another. */
function moveKey(state: State, ctx: Context, key: Key, from: bigint | null, to: bigint | null): void {
  if (from === to) return
  if (to !== null) {
    checkAttached(state, to, countAttached(state, to) + 1)
    state.attached.set(leaseKey(to) + key, null)
  }
  if (from === null) return
  state.attached.delete(leaseKey(from) + key)
  const old = state.leases.get(leaseKey(from))
  if (old?.isImplicit && countAttached(state, from) === 0) dropLease(state, old, ctx)
}

/**
 * Schedules the next compaction by age. So a revision outlives `keepHistoryMs` by a tenth at most, or by an
 * hour.
 */
export function scheduleAging(state: State, ctx: Context): void {
  state.isAging = true
  ctx.schedule('age', { afterMs: Math.min(state.settings.keepHistoryMs / 10, 3_600_000) }, 'age')
}
