// Shows the locks, sessions and requests of a state as clients see them.

import type { LockInfo, RequestInfo, RequestStatus, SessionDetails, TaggedLock } from '@quorate/client'
import { pageLengthMax } from '@quorate/server/conventions'
import { type RequestName, statusOf } from '../machine/acquire.ts'
import { reject } from '../machine/rejections.ts'
import {
  countRequests,
  lockPrefix,
  type ReadonlyLockState,
  type Request,
  requestKey,
  type Session,
  type Want,
} from '../machine/state.ts'
import { lockOf } from '../machine/tables.ts'

/** Maximum number of holders, and of waiters, to show for each lock in a list. */
const listedMax = 10
/** The same limit for a lock that is shown alone, and for the requests of a session. */
const shownMax = 1_000

/** Yields the first items that fit into a page, and at least one. */
function* fitting<T>(items: Iterable<T>): Iterable<T> {
  let length = 0
  for (const item of items) {
    const isFirst = length === 0
    length += JSON.stringify(item).length
    if (length > pageLengthMax && !isFirst) return
    yield item
  }
}

/** Shows a lock as an item of a list. */
export const listLock = (state: ReadonlyLockState, name: string): LockInfo => show(state, name, listedMax)

/** The shown locks of one state, because many clients may follow the same lock. */
let cache = new WeakMap<ReadonlyLockState, Map<string, TaggedLock>>()

/** Shows a lock, even if nobody uses it. */
export function showLock(state: ReadonlyLockState, name: string): TaggedLock {
  // Clients can ask for any number of unused names, so these must not fill the cache.
  if (!state.locks.has(name)) return showTagged(state, name)
  const shown = cache.get(state) ?? new Map<string, TaggedLock>()
  // The history keeps thousands of states alive, and would keep their entries in the cache.
  if (shown.size === 0) cache = new WeakMap([[state, shown]])
  const lock = shown.get(name) ?? showTagged(state, name)
  shown.set(name, lock)
  return lock
}

/** Returns a string that changes with each change of a lock. */
export const readTag = (state: ReadonlyLockState, name: string): string => `${lockOf(state, name).revision}`

/** The calls that return the same frozen object share its JSON. */
const showTagged = (state: ReadonlyLockState, name: string): TaggedLock =>
  Object.freeze({ ...show(state, name, shownMax), tag: readTag(state, name) })

function show(state: ReadonlyLockState, name: string, most: number): LockInfo {
  const lock = lockOf(state, name)
  const { permits, used, waiters: waiting, delayedUntilMs } = lock
  const sharers = permits === 0 && used === 0 ? lock.holders : 0
  return {
    lock: name,
    permits,
    used,
    sharers,
    waiting,
    delayedUntilMs,
    values: valuesOf(state, name),
    holders: [...fitting(showRequests(state, state.holders, name, most))],
    waiters: [...fitting(showRequests(state, state.queues, name, most))],
  }
}

function valuesOf({ values }: ReadonlyLockState, lock: string): Record<string, string> {
  const place = lockPrefix(lock)
  return Object.fromEntries(
    [...values.prefix(place)].map(([key, { value }]) => [key.slice(place.length), value]),
  )
}

function* showRequests(
  { requests, sessions, ended }: ReadonlyLockState,
  keys: ReadonlyLockState['queues'],
  lock: string,
  limit: number,
): Iterable<RequestInfo> {
  for (const [, key] of keys.prefix(lockPrefix(lock), { limit })) {
    const request = requests.get(key) as Request
    const { application } = (sessions.get(request.session) ?? ended.get(request.session)) as Session
    yield { ...showRequest(request, lock), application }
  }
}

function showRequest(
  { session, id, owner, value, wants, tokens, sinceMs }: Request,
  lock: string,
): Omit<RequestInfo, 'application'> {
  const place = wants.findIndex((want) => want.lock === lock)
  const want = wants[place] as Want
  const count = want.mode === 'permits' ? want.count : 1
  return { session, id, owner, value, mode: want.mode, count, token: tokens?.[place] ?? null, sinceMs }
}

/** Shows a session with its requests. @throws {Rejection} `session-ended` */
export function showSession(state: ReadonlyLockState, name: string): SessionDetails {
  const session = state.sessions.get(name) ?? noSession()
  const requests = [...fitting(state.requests.prefix(requestKey(name, ''), { limit: shownMax }))]
  return {
    session: name,
    ...session,
    requests: countRequests(state, name),
    requestList: requests.map(([, { id, owner, wants, value, tokens }]) => ({
      id,
      owner,
      wants: [...wants],
      value,
      tokens: tokens && byLock(wants, tokens),
    })),
  }
}

/**
 * Shows what became of a request.
 *
 * @throws {Rejection} `session-ended`: the session has ended, so it holds nothing
 */
export function showStatus(state: ReadonlyLockState, name: RequestName): RequestStatus {
  if (!state.sessions.has(name.session)) noSession()
  const status = statusOf(state, name)
  if (status.status !== 'granted') return status
  const { wants } = state.requests.get(requestKey(name.session, name.id)) as Request
  return { status: 'granted', tokens: byLock(wants, status.tokens) }
}

const byLock = (wants: readonly Want[], tokens: readonly number[]): Record<string, number> =>
  Object.fromEntries(wants.map(({ lock }, place) => [lock, tokens[place] as number]))

/** @throws {Rejection} always: `session-ended` */
export const noSession = (): never =>
  reject(
    'session-ended',
    'The session does not exist, or it has ended and lost all its locks: open another one',
  )
