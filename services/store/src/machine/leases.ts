// Leases. When one expires or is revoked, its keys are deleted in one revision. Each lease has a timer with
// its TTL.

import type { Context } from '@quorate/core'
import { dropLease, Revision } from './changes.ts'
import { charge, checkRoom, estimateLeaseBytes } from './quotas.ts'
import {
  type Caller,
  type Key,
  type Lease,
  leaseKey,
  leaseTimer,
  reject,
  type State,
  type StoreState,
} from './state.ts'

/** Keys that expired leases delete in one log entry. The last lease may exceed this. */
const expiredKeysMax = 1_000

/** Longest TTL, as in etcd: 285 years. */
export const ttlMsMax = 9_000_000_000_000

export const mayUse = ({ owner }: Lease, { name, hasShare }: Caller): boolean => !hasShare || owner === name

/**
 * Returns `undefined` also if the lease belongs to another identity, unless the caller may use all leases.
 */
export function findLease({ leases }: StoreState, id: bigint, caller: Caller): Lease | undefined {
  const lease = leases.get(leaseKey(id))
  return lease !== undefined && mayUse(lease, caller) ? lease : undefined
}

/** @throws {Rejection} `lease-not-found` */
export const getLease = (state: StoreState, id: bigint, caller: Caller): Lease =>
  findLease(state, id, caller) ?? reject('lease-not-found', `There is no lease ${leaseKey(id)}`)

export function* listAttached({ attached }: StoreState, id: bigint): Generator<Key> {
  const prefix = leaseKey(id)
  for (const [key] of attached.prefix(prefix)) yield key.slice(prefix.length)
}

export interface GrantInput {
  /** `null` lets the store choose one. */
  readonly id: bigint | null
  readonly ttlMs: number
  readonly caller: Caller
}

/** The result of a command about a lease. */
export interface LeaseOutcome extends Pick<Lease, 'id' | 'ttlMs'> {
  readonly revision: number
}

export function grant(state: State, input: GrantInput, ctx: Context): LeaseOutcome {
  const { id, ttlMs } = addLease(state, input, ctx, false)
  return { id, ttlMs, revision: state.revision }
}

export function addLease(
  state: State,
  { id, ttlMs, caller }: GrantInput,
  ctx: Context,
  isImplicit: boolean,
): Lease {
  if (id !== null && (id === 0n || BigInt.asIntN(64, id) !== id)) {
    reject('bad-request', `The id of a lease must be a signed number of 64 bits other than 0 (got ${id})`)
  }
  checkRoom(state, caller, ctx.stateBytesMax)
  if (id !== null && state.leases.has(leaseKey(id))) {
    reject('lease-exists', `The lease ${leaseKey(id)} exists`)
  }
  // The group never uses a revision twice, even after a restore. So an old client cannot renew a new lease.
  let chosen = id ?? BigInt(ctx.revision) << 10n
  while (state.leases.has(leaseKey(chosen))) chosen += 1n
  const lease = { id: chosen, ttlMs, owner: caller.name, isImplicit }
  charge(state, caller.name, estimateLeaseBytes(lease))
  return renewLease(state, lease, ctx)
}

export function renewLease(state: State, lease: Lease, ctx: Context): Lease {
  const { id, ttlMs } = lease
  if (!(ttlMs >= 1 && ttlMs <= ttlMsMax)) {
    reject('bad-request', `The TTL of a lease must be 1 to ${ttlMsMax} ms (got ${ttlMs})`)
  }
  if (state.leases.get(leaseKey(id))?.ttlMs !== ttlMs) state.leases.set(leaseKey(id), lease)
  ctx.schedule(leaseTimer(id), { ttlMs }, 'expire', id)
  return lease
}

export interface LeaseInput {
  readonly id: bigint
  readonly caller: Caller
}

export function keepAlive(state: State, { id, caller }: LeaseInput, ctx: Context): LeaseOutcome {
  const { ttlMs } = renewLease(state, getLease(state, id, caller), ctx)
  return { id, ttlMs, revision: state.revision }
}

/** Returns the revision after the deletion of the lease's keys. */
export function revoke(state: State, { id, caller }: LeaseInput, ctx: Context): number {
  end(state, getLease(state, id, caller), caller.name, ctx)
  return state.revision
}

/** Returns the number of deleted keys. */
function end(state: State, lease: Lease, by: string | null, ctx: Context): number {
  const revision = new Revision(state, ctx, by)
  const keys = [...listAttached(state, lease.id)]
  for (const key of keys) revision.delete(key)
  dropLease(state, lease, ctx)
  return keys.length
}

/**
 * Called by the timer of a lease. If this log entry has deleted too many keys already, a later one continues.
 */
export function expire(state: State, id: bigint, ctx: Context): void {
  const { expired, leases } = state
  if (expired.index !== ctx.index) Object.assign(expired, { index: ctx.index, keys: 0 })
  if (expired.keys >= expiredKeysMax) ctx.schedule(leaseTimer(id), { afterMs: 0 }, 'expire', id)
  else expired.keys += end(state, leases.get(leaseKey(id)) as Lease, null, ctx)
}
