// The commands behind `/keys/KEY`. Each acts on a single key, and can be made conditional on the key's
// existence or revision. A key's revision is that of its latest put, which etcd calls `mod_revision`.

import type { Condition } from '@quorate/client'
import type { Context } from '@quorate/core'
import { findKey, Revision } from './changes.ts'
import { addLease, requireLease, saveAndScheduleExpiry } from './leases.ts'
import { checkRoom } from './quotas.ts'
import { exists, type KeyValue, readVersion } from './reads.ts'
import {
  type Caller,
  type Key,
  leaseTimer,
  quoteKey,
  reject,
  type State,
  type StoreState,
  type Value,
} from './state.ts'

export interface DeleteInput {
  readonly key: Key
  readonly condition: Condition
  readonly caller: Caller
}

export interface RenewInput extends DeleteInput {
  readonly ttlMs: number
}

export interface PutInput extends DeleteInput {
  readonly value: Value

  /**
   * Time until the key expires unless it is overwritten or renewed. With `null` the key never expires, and
   * with `keep` it stays attached to its current lease.
   */
  readonly ttlMs: number | null | 'keep'
}

type Timers = Pick<Context, 'timesOf'>

export function put(state: State, input: PutInput, ctx: Context): { revision: number; created: boolean } {
  const { key, value, condition, caller } = input
  if (condition !== 'any') checkCondition(input, readKey(state, key), ctx)
  checkRoom(state, caller, ctx.stateBytesMax)

  const leaseId = findOrAddLease(state, input, ctx)
  const created = new Revision(state, ctx, caller.name).put(key, value, leaseId)
  return { revision: state.revision, created }
}

/** Returns the id of the lease to which a put attaches its key, or `null` if the key never expires. */
function findOrAddLease(state: State, { key, ttlMs, caller }: PutInput, ctx: Context): bigint | null {
  if (ttlMs === null) return null
  if (ttlMs === 'keep') return findKey(state, key)?.lease ?? null
  return addLease(state, { id: null, ttlMs, caller }, ctx, 'implicit').id
}

/** Makes a key expire `ttlMs` from now. This creates no revision, so watchers are not notified. */
export function renew(
  state: State,
  input: RenewInput,
  ctx: Context,
): { revision: number; expiresAtMs: number } {
  const { key, ttlMs, caller } = input
  const { lease: leaseId, modRevision } = requireKey(state, input, ctx)
  const lease = leaseId === null ? undefined : requireLease(state, leaseId, caller)

  // An explicitly granted lease cannot be renewed here, because it may have other keys that the caller does
  // not know about.
  if (!lease?.isImplicit) reject('no-lease', `${quoteKey(key)} has no TTL to renew: put it with ttlMs`)

  // Cancel the old timer first, because the new TTL may be shorter than the remaining time.
  ctx.cancel(leaseTimer(lease.id))
  saveAndScheduleExpiry(state, { ...lease, ttlMs }, ctx)
  return { revision: modRevision, expiresAtMs: ctx.now + ttlMs }
}

/** Deletes a key, and returns the revision that it had. */
export function remove(state: State, input: DeleteInput, ctx: Context): { revision: number } {
  const { modRevision } = requireKey(state, input, ctx)
  new Revision(state, ctx, input.caller.name).delete(input.key)
  return { revision: modRevision }
}

/** Returns the current version of a key, or `undefined` if it does not exist. */
export function readKey(state: StoreState, key: Key): KeyValue | undefined {
  const version = readVersion(state, state.keys.get(key))
  return exists(version) ? version : undefined
}

/**
 * Returns the current version of a key that must exist and meet the command's condition.
 *
 * @throws {Rejection} `revision-mismatch`, `not-found`
 */
export function requireKey(state: StoreState, input: DeleteInput, timers: Timers): KeyValue {
  const current = readKey(state, input.key)
  checkCondition(input, current, timers)
  if (current === undefined) reject('not-found', `There is no key ${quoteKey(input.key)}`)
  return current
}

function checkCondition(input: DeleteInput, current: KeyValue | undefined, timers: Timers): void {
  if (meetsCondition(current, input.condition)) return

  const message = describeMismatch(input, current, timers)
  reject('revision-mismatch', message, { revision: current?.modRevision ?? null })
}

function meetsCondition(current: KeyValue | undefined, condition: Condition): boolean {
  if (condition === 'any') return true
  if (condition === 'absent') return current === undefined
  if (condition === 'present') return current !== undefined
  return current?.modRevision === condition
}

function describeMismatch(
  { key, condition }: DeleteInput,
  current: KeyValue | undefined,
  timers: Timers,
): string {
  const name = quoteKey(key)
  if (current === undefined) return `There is no key ${name}. To create it, put it with If-None-Match: *`
  if (condition !== 'absent') {
    return `${name} has revision ${current.modRevision}, not ${condition}: read it again before you change it`
  }

  // The key may be a lock, so we do not suggest If-Match, which would let the client steal it.
  const advice = 'wait until it is gone'
  const [expiryMs] = current.lease === null ? [] : timers.timesOf(leaseTimer(current.lease))
  if (expiryMs === undefined) return `${name} exists until it is deleted: ${advice}`
  return `${name} exists until ${new Date(expiryMs).toISOString()} unless it is renewed: ${advice}`
}
