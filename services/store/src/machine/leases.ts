// Leases. When one expires or is revoked, its keys are deleted in one revision. One timer serves all leases.

import type { Context } from '@quorate/core'
import { charge, checkRoom, dropLease, leaseBytes, Revision } from './changes.ts'
import { type Caller, type Key, type Lease, leaseKey, reject, type State, type StoreState } from './state.ts'

/**
 * No client can renew a lease while the group stands still, for example after the death of a host. So afterwards, each
 * lease lasts for this time at least, or for its whole lifetime if that is shorter. In milliseconds.
 */
const graceMs = 30_000

/**
 * While a lease may expire within `graceMs`, the timer fires at this interval. If it is late by as much, the group has
 * stood still. A node that restarts causes no such delay, so it cannot keep leases alive. In milliseconds.
 */
const pulseMs = 1_000

/** Leases and keys that one log entry ends. The last lease may exceed this. */
const endedPerEntry = 1_000

/** Longest lifetime, as in etcd: 285 years. */
export const ttlMsMax = 9_000_000_000_000

export const expiryOf = ({ resumedAtMs }: StoreState, { expiresAtMs, ttlMs }: Lease): number =>
  Math.max(expiresAtMs, resumedAtMs + Math.min(ttlMs, graceMs))

export const mayUse = ({ owner }: Lease, { name, hasShare }: Caller): boolean => !hasShare || owner === name

/** Returns `undefined` also if the lease belongs to another identity, unless the caller may use all leases. */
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
  if (id !== null && (id === 0n || BigInt.asIntN(64, id) !== id))
    reject('bad-request', `The id of a lease must be a signed number of 64 bits other than 0 (got ${id})`)
  checkRoom(state, caller)
  if (id !== null && state.leases.has(leaseKey(id)))
    reject('lease-exists', `The lease ${leaseKey(id)} exists`)
  // The group never uses a revision twice, even after a restore. So an old client cannot renew a new lease.
  let chosen = id ?? BigInt(ctx.revision) << 10n
  while (state.leases.has(leaseKey(chosen))) chosen += 1n
  charge(state, caller.name, leaseBytes)
  return renewLease(state, { id: chosen, ttlMs, owner: caller.name, isImplicit }, ctx)
}

export function renewLease(state: State, old: Omit<Lease, 'expiresAtMs'>, ctx: Context): Lease {
  if (!(old.ttlMs >= 1 && old.ttlMs <= ttlMsMax))
    reject('bad-request', `The lifetime of a lease must be 1 to ${ttlMsMax} ms (got ${old.ttlMs})`)
  const lease = { ...old, expiresAtMs: ctx.now + old.ttlMs }
  state.leases.set(leaseKey(lease.id), lease)
  scheduleExpiry(state, ctx)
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
  dropLease(state, lease)
  return keys.length
}

export function expire(state: State, _: unknown, ctx: Context): void {
  if (ctx.now - (ctx.dueAt ?? ctx.now) >= pulseMs) state.resumedAtMs = ctx.now
  let left = endedPerEntry
  for (const [key, lease] of state.leases.where('expiry', {})) {
    if (lease.expiresAtMs > ctx.now || left <= 0) break
    const expiresAtMs = expiryOf(state, lease)
    if (expiresAtMs > ctx.now) state.leases.set(key, { ...lease, expiresAtMs })
    else left -= end(state, lease, null, ctx)
    left -= 1
  }
  scheduleExpiry(state, ctx)
}

function scheduleExpiry({ leases }: State, ctx: Context): void {
  const [[, first] = []] = leases.where('expiry', { limit: 1 })
  if (first === undefined) return
  const leftMs = Math.max(0, first.expiresAtMs - ctx.now)
  ctx.schedule('expire', { afterMs: Math.max(leftMs - graceMs, Math.min(leftMs, pulseMs)) }, 'expire')
}
