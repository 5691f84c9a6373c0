// Keeps the tables of requests and locks consistent. A waiting request is stored in the queues of its locks,
// and a granted one among their holders. The record of a lock counts both. An unused lock has no record.

import type { DraftState, WithSettings } from '@quorate/core'
import { charge, estimateDelayBytes } from './budgets.ts'
import type { LockContext } from './events.ts'
import { reject } from './rejections.ts'
import type { settings } from './settings.ts'
import {
  addToCounter,
  holderKey,
  holdsPrefix,
  type Lock,
  type LockState,
  ownerKey,
  queueKey,
  type ReadonlyLockState,
  type Request,
  requestKey,
  type SessionRecord,
  tokenKey,
  unusedLock,
  type Want,
} from './state.ts'

/** The mutable state that reducers and timers receive. */
export type Draft = WithSettings<DraftState<LockState>, typeof settings>

const keyOf = ({ session, id }: Request): string => requestKey(session, id)

/** Charges a request's memory to its client, or refunds it if `delta` is -1. */
function chargeRequest(state: Draft, { session, bytes }: Request, delta: 1 | -1): void {
  const { client } = (state.sessions.get(session) ?? state.ended.get(session)) as SessionRecord
  charge(state, client, delta * bytes)
}

export function* listSessionRequests({ requests }: Draft, session: string): Iterable<Request> {
  for (const [, request] of requests.prefix(requestKey(session, ''))) yield request
}

export function* listOwnerRequests(
  { owners, requests }: Draft,
  { session, owner }: Pick<Request, 'session' | 'owner'>,
): Iterable<Request> {
  for (const [, key] of owners.prefix(ownerKey({ session, owner, id: '' }))) {
    yield requests.get(key) as Request
  }
}

/**
 * Returns an owner's hold on a lock: the `Want` that was granted, and its token. If several requests of the
 * owner hold the lock, those with the mode `preferred` take precedence.
 */
export function findHold(
  { holders, requests }: Draft,
  owner: Pick<Request, 'session' | 'owner'>,
  lock: string,
  preferred: 'exclusive' | 'shared' = 'exclusive',
): { readonly want: Want; readonly token: number } | undefined {
  // Exclusive holds come first, and shared ones last.
  const reverse = preferred === 'shared'
  const [entry] = holders.prefix(holdsPrefix(lock, owner), { limit: 1, reverse })
  if (entry === undefined) return undefined

  const [, key] = entry
  const { wants, tokens } = requests.get(key) as Request
  const index = wants.findIndex((want) => want.lock === lock)
  return { want: wants[index] as Want, token: tokens?.[index] as number }
}

/** Adds a request at the end of the queues of its locks. */
export function enqueue(state: Draft, request: Request): void {
  register(state, request)
  state.requests.set(keyOf(request), request)
  state.waiting += 1

  for (const want of request.wants) {
    state.queues.set(queueKey(want.lock, request.sequence), keyOf(request))
    adjustWaiterCount(state, want, 1)
  }
}

/** Removes a waiting request. */
export function dequeue(state: Draft, request: Request): void {
  leaveQueues(state, request)
  unregister(state, request)
}

/** Stores a request as a holder of its locks, whether it has waited or is new. */
export function addHolder(state: Draft, request: Request, tokens: readonly number[], nowMs: number): void {
  const key = keyOf(request)
  const wasWaiting = state.requests.has(key)
  if (wasWaiting) {
    leaveQueues(state, request)
  } else {
    register(state, request)
  }

  state.requests.set(key, { ...request, tokens, sinceMs: nowMs })
  for (const [index, want] of request.wants.entries()) {
    state.holders.set(holderKey(want, request), key)
    addToCounter(state.tokens, tokenKey(want.lock, tokens[index] as number), 1)
    adjustHolderCount(state, want, 1)
  }
}

/** Removes a request that holds its locks. */
export function removeHolder(state: Draft, request: Request): void {
  for (const [index, want] of request.wants.entries()) {
    state.holders.delete(holderKey(want, request))
    addToCounter(state.tokens, tokenKey(want.lock, request.tokens?.[index] as number), -1)
    adjustHolderCount(state, want, -1)
  }
  unregister(state, request)
}

function register(state: Draft, request: Request): void {
  state.lastSequence = request.sequence
  state.owners.set(ownerKey(request), keyOf(request))
  chargeRequest(state, request, 1)
}

function unregister(state: Draft, request: Request): void {
  state.requests.delete(keyOf(request))
  state.owners.delete(ownerKey(request))
  chargeRequest(state, request, -1)
}

function leaveQueues(state: Draft, { wants, sequence }: Request): void {
  state.waiting -= 1
  for (const want of wants) {
    state.queues.delete(queueKey(want.lock, sequence))
    adjustWaiterCount(state, want, -1)
  }
}

type Locks = Pick<LockState, 'locks' | 'lastRevision'>

/** Returns the number of permits of the semaphore that `want` names; 0 for an ordinary lock. */
export const permitsOf = (want: Want): number => (want.mode === 'permits' ? want.of : 0)

const isIdle = ({ holders, waiters }: Lock): boolean => holders + waiters === 0

const delayTimer = (lock: string): string => `delay ${lock}`

export const lockOf = ({ locks }: Pick<ReadonlyLockState, 'locks'>, name: string): Lock =>
  locks.get(name) ?? unusedLock

/** Returns whether the lock has room for `want` beside its current holders. */
export function fits(lock: Lock, want: Want, nowMs: number): boolean {
  if (lock.delayedUntilMs > nowMs) return false
  if (want.mode === 'permits') return lock.used + want.count <= want.of
  return want.mode === 'shared' ? lock.used === 0 : lock.holders === 0
}

/** @throws {Rejection} `permits-differ` if the lock is used as another kind, or with another permit count */
export function checkKind(lock: Lock, want: Want): void {
  const permits = permitsOf(want)
  if (isIdle(lock) || lock.permits === permits) return

  const message = `'${want.lock}' is in use as ${describeKind(lock.permits)} (requested: ${describeKind(permits)})`
  reject('permits-differ', message, { lock: want.lock, permits: lock.permits })
}

const describeKind = (permits: number): string =>
  permits === 0 ? 'a lock' : `a semaphore of ${permits} permits`

function adjustHolderCount(state: Locks, want: Want, delta: 1 | -1): void {
  storeLock(state, want.lock, withHold(lockOf(state, want.lock), want, delta))
}

/** Returns the record of a lock after a hold was added (`delta` is 1) or removed (`delta` is -1). */
export function withHold(lock: Lock, want: Want, delta: 1 | -1): Lock {
  return {
    ...lock,
    permits: permitsOf(want),
    holders: lock.holders + delta,
    used: lock.used + delta * permitsUsedBy(want),
  }
}

function permitsUsedBy(want: Want): number {
  if (want.mode === 'permits') return want.count
  return want.mode === 'exclusive' ? 1 : 0
}

function adjustWaiterCount(state: Locks, want: Want, delta: 1 | -1): void {
  const lock = lockOf(state, want.lock)
  storeLock(state, want.lock, { ...lock, permits: permitsOf(want), waiters: lock.waiters + delta })
}

/** Blocks the lock for everybody until `untilMs`. `client` lost the lock, so it is charged for the record. */
export function delayLock(
  state: Draft,
  ctx: LockContext,
  name: string,
  untilMs: number,
  client: string,
): void {
  if (untilMs <= lockOf(state, name).delayedUntilMs) return

  clearDelay(state, name)
  charge(state, client, estimateDelayBytes(name, client))
  storeLock(state, name, { ...lockOf(state, name), delayedUntilMs: untilMs, delayedFor: client })
  ctx.schedule(delayTimer(name), { afterMs: untilMs - ctx.now }, 'endDelay', name)
}

/** Unblocks a lock, and refunds the client that paid for its record. */
export function clearDelay(state: Draft, name: string): void {
  const lock = lockOf(state, name)
  if (lock.delayedUntilMs === 0) return

  charge(state, lock.delayedFor, -estimateDelayBytes(name, lock.delayedFor))
  storeLock(state, name, { ...lock, delayedUntilMs: 0, delayedFor: '' })
}

/** Stores a lock's record with a new revision, or deletes it if the lock is unused. */
export function storeLock(state: Locks, name: string, lock: Lock): void {
  const isUnused = isIdle(lock) && lock.delayedUntilMs === 0 && lock.values === 0
  if (isUnused) {
    state.locks.delete(name)
    return
  }

  state.lastRevision += 1
  state.locks.set(name, { ...lock, revision: state.lastRevision })
}
