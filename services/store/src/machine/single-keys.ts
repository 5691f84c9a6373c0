// The commands behind `/keys/KEY`: one key, a condition on its revision, and perhaps a TTL. A key's
// `revision` is the store's revision at its last put: etcd's `mod_revision`.

import type { Condition } from '@quorate/client'
import type { Context } from '@quorate/core'
import { findKey, Revision } from './changes.ts'
import { addLease, getLease, renewLease } from './leases.ts'
import { checkRoom } from './quotas.ts'
import { exists, type KeyValue, readVersion } from './reads.ts'
import { type Caller, type Key, leaseTimer, reject, type State, type StoreState, showKey } from './state.ts'

export interface DeleteInput {
  readonly key: Key
  readonly condition: Condition
  readonly caller: Caller
}

export interface RenewInput extends DeleteInput {
  readonly ttlMs: number
}

export interface PutInput extends DeleteInput {
  readonly value: Uint8Array
  /**
   * Time until the key expires, unless it is put or renewed before; `null` keeps it forever. `keep` keeps its
   * lease.
   */
  readonly ttlMs: number | null | 'keep'
}

type Timers = Pick<Context, 'timesOf'>

export function put(state: State, input: PutInput, ctx: Context): { revision: number; created: boolean } {
  const { key, value, ttlMs, caller } = input
  if (input.condition !== 'any') check(state, input, ctx)
  checkRoom(state, caller, ctx.stateBytesMax)
  const lease =
    ttlMs === 'keep'
      ? (findKey(state, key)?.lease ?? null)
      : ttlMs === null
        ? null
        : addLease(state, { id: null, ttlMs, caller }, ctx, true).id
  const created = new Revision(state, ctx, caller.name).put(key, value, lease)
  return { revision: state.revision, created }
}

/** Sets the lease of a key to `ttlMs` from now. The revision stays, and watchers are not notified. */
export function renew(
  state: State,
  input: RenewInput,
  ctx: Context,
): { revision: number; expiresAtMs: number } {
  const { key, ttlMs, caller } = input
  const { lease: id, modRevision } = checkPresent(state, input, ctx)
  const lease = id === null ? undefined : getLease(state, id, caller)
  // Another lease may have further keys, which the caller knows nothing of.
  if (!lease?.isImplicit) reject('no-lease', `${showKey(key)} has no TTL to renew: put it with ttlMs`)
  // The new TTL may be shorter than the time that is left.
  ctx.cancel(leaseTimer(lease.id))
  renewLease(state, { ...lease, ttlMs }, ctx)
  return { revision: modRevision, expiresAtMs: ctx.now + ttlMs }
}

/** Returns the revision that the key had. */
export function remove(state: State, input: DeleteInput, ctx: Context): { revision: number } {
  const { modRevision } = checkPresent(state, input, ctx)
  new Revision(state, ctx, input.caller.name).delete(input.key)
  return { revision: modRevision }
}

export function readKey(state: StoreState, key: Key): KeyValue | undefined {
  const found = readVersion(state, state.keys.get(key))
  return exists(found) ? found : undefined
}

function check(state: StoreState, { key, condition }: DeleteInput, ctx: Timers): KeyValue | undefined {
  const found = readKey(state, key)
  if (holds(condition, found)) return found
  const data = { revision: found?.modRevision ?? null }
  const fail = (problem: string): never => reject('revision-mismatch', problem, data)
  if (found === undefined) {
    return fail(`There is no key ${showKey(key)}. To create it, put it with If-None-Match: *`)
  }
  if (condition !== 'absent') {
    fail(
      `${showKey(key)} has revision ${found.modRevision}, not ${condition}: read it again before you change it`,
    )
  }
  const [expiry] = found.lease === null ? [] : ctx.timesOf(leaseTimer(found.lease))
  const until =
    expiry === undefined ? 'it is deleted' : `${new Date(expiry).toISOString()} unless it is renewed`
  // The key may be a lock. So the message does not suggest If-Match, with which a client could take it from
  // its holder.
  return fail(`${showKey(key)} exists until ${until}: wait until it is gone`)
}

/** Returns the key. @throws {Rejection} `not-found`, `revision-mismatch` */
export const checkPresent = (state: StoreState, input: DeleteInput, ctx: Timers): KeyValue =>
  check(state, input, ctx) ?? reject('not-found', `There is no key ${showKey(input.key)}`)

function holds(condition: Condition, found: KeyValue | undefined): boolean {
  if (condition === 'any') return true
  if (condition === 'absent') return found === undefined
  return condition === 'present' ? found !== undefined : found?.modRevision === condition
}
