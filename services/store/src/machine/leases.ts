// Grants, renews, revokes and expires leases. Each lease has a replicated timer that fires when its TTL runs
// out. When a lease expires or is revoked, all the keys attached to it are deleted in a single revision.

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

/** Soft limit on the keys that expiring leases delete in one log entry. A lease is never split to meet it. */
const expiredKeysPerEntryMax = 1_000

/** A generated lease id starts as the group's revision, shifted left by this many bits. */
const leaseIdShift = 10n

/** The maximum TTL is 285 years, as in etcd. */
export const ttlMsMax = 9_000_000_000_000

export interface GrantInput {
  /** `null` lets the store generate an id. */
  readonly id: bigint | null

  readonly ttlMs: number
  readonly caller: Caller
}

export interface LeaseInput {
  readonly id: bigint
  readonly caller: Caller
}

/** The result of granting or renewing a lease. */
export interface LeaseOutcome extends Pick<Lease, 'id' | 'ttlMs'> {
  readonly revision: number
}

/** A restricted caller may use only its own leases. */
export const mayUse = (lease: Lease, caller: Caller): boolean =>
  !caller.hasShare || lease.owner === caller.name

/** Looks up a lease. A lease that the caller may not use is treated as missing. */
export function findLease({ leases }: StoreState, id: bigint, caller: Caller): Lease | undefined {
  const lease = leases.get(leaseKey(id))
  return lease !== undefined && mayUse(lease, caller) ? lease : undefined
}

/** @throws {Rejection} `lease-not-found` if the lease does not exist, or the caller may not use it */
export function requireLease(state: StoreState, id: bigint, caller: Caller): Lease {
  const lease = findLease(state, id, caller)
  if (lease === undefined) reject('lease-not-found', `There is no lease ${leaseKey(id)}`)
  return lease
}

/** Yields the keys that are attached to a lease. */
export function* listAttached({ attached }: StoreState, id: bigint): Generator<Key> {
  const prefix = leaseKey(id)
  for (const [rowKey] of attached.prefix(prefix)) yield rowKey.slice(prefix.length)
}

export function grant(state: State, input: GrantInput, ctx: Context): LeaseOutcome {
  const { id, ttlMs } = addLease(state, input, ctx, 'explicit')
  return { id, ttlMs, revision: state.revision }
}

/**
 * Creates a lease and charges it to the caller.
 *
 * @param kind an implicit lease backs a single put with a TTL, and is dropped with its last key
 */
export function addLease(
  state: State,
  { id, ttlMs, caller }: GrantInput,
  ctx: Context,
  kind: 'explicit' | 'implicit',
): Lease {
  if (id !== null && !isValidLeaseId(id)) {
    reject('bad-request', `The id of a lease must be a signed number of 64 bits other than 0 (got ${id})`)
  }
  checkRoom(state, caller, ctx.stateBytesMax)
  if (id !== null && state.leases.has(leaseKey(id))) {
    reject('lease-exists', `The lease ${leaseKey(id)} exists`)
  }

  const lease = {
    id: id ?? generateLeaseId(state, ctx),
    ttlMs,
    owner: caller.name,
    isImplicit: kind === 'implicit',
  }
  charge(state, caller.name, estimateLeaseBytes(lease))
  saveAndScheduleExpiry(state, lease, ctx)
  return lease
}

const isValidLeaseId = (id: bigint): boolean => id !== 0n && BigInt.asIntN(64, id) === id

/**
 * Derives an id from the group's revision. The group never reuses a revision, even after a restore, so a
 * client that remembers an old id cannot renew somebody's new lease by accident.
 */
function generateLeaseId(state: StoreState, ctx: Context): bigint {
  let id = BigInt(ctx.revision) << leaseIdShift
  while (state.leases.has(leaseKey(id))) id += 1n
  return id
}

/** Starts or restarts a lease's timer. The lease itself is written only if it is new or its TTL changed. */
export function saveAndScheduleExpiry(state: State, lease: Lease, ctx: Context): void {
  const { id, ttlMs } = lease
  const isValidTtl = ttlMs >= 1 && ttlMs <= ttlMsMax
  if (!isValidTtl) reject('bad-request', `The TTL of a lease must be 1 to ${ttlMsMax} ms (got ${ttlMs})`)

  const stored = state.leases.get(leaseKey(id))
  if (stored?.ttlMs !== ttlMs) state.leases.set(leaseKey(id), lease)
  ctx.schedule(leaseTimer(id), { ttlMs }, 'expire', id)
}

export function keepAlive(state: State, { id, caller }: LeaseInput, ctx: Context): LeaseOutcome {
  const lease = requireLease(state, id, caller)
  saveAndScheduleExpiry(state, lease, ctx)
  return { id, ttlMs: lease.ttlMs, revision: state.revision }
}

/** Deletes a lease and its keys, and returns the resulting revision. */
export function revoke(state: State, { id, caller }: LeaseInput, ctx: Context): number {
  const lease = requireLease(state, id, caller)
  deleteLeaseAndKeys(state, lease, caller.name, ctx)
  return state.revision
}

/** Handles a lease's timer. The expiry is postponed if this log entry has already deleted too many keys. */
export function expire(state: State, id: bigint, ctx: Context): void {
  const { expired, leases } = state
  if (expired.index !== ctx.index) {
    expired.index = ctx.index
    expired.keys = 0
  }

  if (expired.keys >= expiredKeysPerEntryMax) {
    ctx.schedule(leaseTimer(id), { afterMs: 0 }, 'expire', id)
    return
  }

  // The lease must exist, because dropping it would have cancelled this timer.
  const lease = leases.get(leaseKey(id)) as Lease
  const deletedCount = deleteLeaseAndKeys(state, lease, null, ctx)
  expired.keys += deletedCount
}

/** Returns the number of deleted keys. */
function deleteLeaseAndKeys(state: State, lease: Lease, author: string | null, ctx: Context): number {
  const revision = new Revision(state, ctx, author)
  const keys = [...listAttached(state, lease.id)]
  for (const key of keys) revision.delete(key)

  dropLease(state, lease, ctx)
  return keys.length
}
