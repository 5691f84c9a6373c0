// Keeps the tables of requests and locks consistent. A waiting request is stored in the queues of its locks,
// and a granted one among their holders. The record of a lock counts both. An unused lock has no record.

import type { DraftState, WithSettings } from '@quorate/core'
import { bytesOfDelay, charge } from './budgets.ts'
import type { LockContext } from './events.ts'
import { reject } from './rejections.ts'
import type { settings } from './settings.ts'
import {
  holderKey,
  holdsKey,
  type Lock,
  type LockState,
  ownerKey,
  placeKey,
  type ReadonlyLockState,
  type Request,
  requestKey,
  type Session,
  tokenKey,
  unused,
  type Want,
} from './state.ts'

export type Draft = WithSettings<DraftState<LockState>, typeof settings>

const keyOf = ({ session, id }: Request): string => requestKey(session, id)

/** Counts a request in the memory that its client uses. */
function count(state: Draft, { session, bytes }: Request, by: 1 | -1): void {
  const { client } = (state.sessions.get(session) ?? state.ended.get(session)) as Session
  charge(state, client, by * bytes)
}

export function* requestsOf({ requests }: Draft, session: string): Iterable<Request> {
  for (const [, request] of requests.prefix(requestKey(session, ''))) yield request
}

export function* requestsOfOwner(
  { owners, requests }: Draft,
  { session, owner }: Pick<Request, 'session' | 'owner'>,
): Iterable<Request> {
  for (const [, key] of owners.prefix(ownerKey({ session, owner, id: '' }))) {
    yield requests.get(key) as Request
  }
}

/**
 * Returns an owner's hold of a lock: the `Want` that was granted, and its token. If several requests of the
 * owner hold the lock, those with the mode `preferred` take precedence.
 */
export function holdOf(
  { holders, requests }: Draft,
  owner: Pick<Request, 'session' | 'owner'>,
  lock: string,
  preferred: 'exclusive' | 'shared' = 'exclusive',
): { readonly want: Want; readonly token: number } | undefined {
  // Exclusive holds come first, and shared ones last.
  const reverse = preferred === 'shared'
  for (const [, key] of holders.prefix(holdsKey(lock, owner), { limit: 1, reverse })) {
    const { wants, tokens } = requests.get(key) as Request
    const place = wants.findIndex((want) => want.lock === lock)
    return { want: wants[place] as Want, token: tokens?.[place] as number }
  }
  return undefined
}

/** Adds a request at the end of the queues of its locks. */
export function enqueue(state: Draft, request: Request): void {
  register(state, request)
  state.requests.set(keyOf(request), request)
  state.waiting += 1
  for (const want of request.wants) {
    state.queues.set(placeKey(want.lock, request.sequence), keyOf(request))
    countWaiter(state, want, 1)
  }
}

/** Removes a waiting request. */
export function dequeue(state: Draft, request: Request): void {
  leaveQueues(state, request)
  forget(state, request)
}

/** Stores a request as a holder of its locks, whether it has waited or is new. */
export function hold(state: Draft, request: Request, tokens: readonly number[]): void {
  const key = keyOf(request)
  if (state.requests.has(key)) leaveQueues(state, request)
  else register(state, request)
  state.requests.set(key, { ...request, tokens })
  for (const [place, want] of request.wants.entries()) {
    state.holders.set(holderKey(want, request), key)
    countToken(state, tokenKey(want.lock, tokens[place] as number), 1)
    countHold(state, want, 1)
  }
}

function countToken({ tokens }: Draft, key: string, by: 1 | -1): void {
  const holds = (tokens.get(key) ?? 0) + by
  if (holds === 0) tokens.delete(key)
  else tokens.set(key, holds)
}

/** Removes a request that holds its locks. */
export function unhold(state: Draft, request: Request): void {
  for (const [place, want] of request.wants.entries()) {
    state.holders.delete(holderKey(want, request))
    countToken(state, tokenKey(want.lock, request.tokens?.[place] as number), -1)
    countHold(state, want, -1)
  }
  forget(state, request)
}

function register(state: Draft, request: Request): void {
  state.lastSequence = request.sequence
  state.owners.set(ownerKey(request), keyOf(request))
  count(state, request, 1)
}

function forget(state: Draft, request: Request): void {
  state.requests.delete(keyOf(request))
  state.owners.delete(ownerKey(request))
  count(state, request, -1)
}

function leaveQueues(state: Draft, { wants, sequence }: Request): void {
  state.waiting -= 1
  for (const want of wants) {
    state.queues.delete(placeKey(want.lock, sequence))
    countWaiter(state, want, -1)
  }
}

type Locks = Pick<LockState, 'locks' | 'lastRevision'>

/** Returns the number of permits of the semaphore that `want` names; 0 for an ordinary lock. */
export const permitsOf = (want: Want): number => (want.mode === 'permits' ? want.of : 0)

const isIdle = ({ holders, waiters }: Lock): boolean => holders + waiters === 0

const delayTimer = (lock: string): string => `delay ${lock}`

export const lockOf = ({ locks }: Pick<ReadonlyLockState, 'locks'>, name: string): Lock =>
  locks.get(name) ?? unused

/** Returns whether the lock has room for `want` beside its current holders. */
export function fits(lock: Lock, want: Want, nowMs: number): boolean {
  if (lock.delayedUntilMs > nowMs) return false
  if (want.mode === 'permits') return lock.used + want.count <= want.of
  return want.mode === 'shared' ? lock.used === 0 : lock.holders === 0
}

/**
 * @throws {Rejection} `permits-differ`: the lock is in use as another kind, or with another number of permits
 */
export function checkKind(lock: Lock, want: Want): void {
  const permits = permitsOf(want)
  if (isIdle(lock) || lock.permits === permits) return
  const message = `'${want.lock}' is in use as ${kind(lock.permits)} (requested: ${kind(permits)})`
  reject('permits-differ', message, { lock: want.lock, permits: lock.permits })
}

const kind = (permits: number): string => (permits === 0 ? 'a lock' : `a semaphore of ${permits} permits`)

function countHold(state: Locks, want: Want, by: 1 | -1): void {
  storeLock(state, want.lock, withHold({ ...lockOf(state, want.lock), permits: permitsOf(want) }, want, by))
}

/** Returns the record of a lock after a hold was added (`by` is 1) or removed (`by` is -1). */
export function withHold(lock: Lock, want: Want, by: 1 | -1): Lock {
  const permits = want.mode === 'permits' ? want.count : Number(want.mode === 'exclusive')
  return { ...lock, holders: lock.holders + by, used: lock.used + by * permits }
}

function countWaiter(state: Locks, want: Want, by: 1 | -1): void {
  const lock = lockOf(state, want.lock)
  storeLock(state, want.lock, { ...lock, permits: permitsOf(want), waiters: lock.waiters + by })
}

/**
 * Blocks the lock for everybody until `untilMs`. `client` lost the lock, so its memory budget pays for the
 * record.
 */
export function delayLock(
  state: Draft,
  ctx: LockContext,
  name: string,
  untilMs: number,
  client: string,
): void {
  if (untilMs <= lockOf(state, name).delayedUntilMs) return
  forgetDelay(state, name)
  charge(state, client, bytesOfDelay(name, client))
  storeLock(state, name, { ...lockOf(state, name), delayedUntilMs: untilMs, delayedFor: client })
  ctx.schedule(delayTimer(name), { afterMs: untilMs - ctx.now }, 'endDelay', name)
}

export function forgetDelay(state: Draft, name: string): void {
  const lock = lockOf(state, name)
  if (lock.delayedUntilMs === 0) return
  charge(state, lock.delayedFor, -bytesOfDelay(name, lock.delayedFor))
  storeLock(state, name, { ...lock, delayedUntilMs: 0, delayedFor: '' })
}

/** Stores the record of a lock, or deletes it if the lock is unused. */
export function storeLock(state: Locks, name: string, lock: Lock): void {
  const isUnused = isIdle(lock) && lock.delayedUntilMs + lock.values === 0
  if (isUnused) state.locks.delete(name)
  else state.locks.set(name, { ...lock, revision: ++state.lastRevision })
}
