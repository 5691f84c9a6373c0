// Converts the machine's records of locks, sessions and requests into the views that clients receive. Lists
// within a view are truncated, both by their number of items and by the length of their JSON.

import type { LockInfo, RequestInfo, RequestStatus, SessionDetails, TaggedLock } from '@quorate/client'
import { pageLengthMax } from '@quorate/server/conventions'
import { type RequestName, statusOf } from '../machine/acquire.ts'
import { findHighestToken } from '../machine/operators.ts'
import { reject } from '../machine/rejections.ts'
import {
  countRequests,
  lockPrefix,
  type ReadonlyLockState,
  type Request,
  requestKey,
  type SessionRecord,
  type Want,
} from '../machine/state.ts'
import { lockOf } from '../machine/tables.ts'

/** Maximum number of holders, and of waiters, to show for each lock in a list. */
const summaryItemsMax = 10

/** The same limit for a lock that is shown alone, and for the requests of a session. */
const detailItemsMax = 1_000

/** Yields items until their JSON would exceed a page. The first item is yielded regardless of its size. */
function* truncateToPage<T>(items: Iterable<T>): Iterable<T> {
  let length = 0
  for (const item of items) {
    const isFirst = length === 0
    length += JSON.stringify(item).length
    if (length > pageLengthMax && !isFirst) return
    yield item
  }
}

/** Returns the short view of a lock that lists use. */
export const summarizeLock = (state: ReadonlyLockState, name: string): LockInfo =>
  buildLockInfo(state, name, summaryItemsMax)

/** Caches the views of one state by lock name, because many clients may follow the same lock. */
let cache = new WeakMap<ReadonlyLockState, Map<string, TaggedLock>>()

/** Returns the detailed view of a lock, even if it is unused. */
export function showLock(state: ReadonlyLockState, name: string, historyId: string): TaggedLock {
  // Clients can ask for any number of unused names, so these must not fill the cache.
  if (!state.locks.has(name)) return buildTaggedLock(state, name, historyId)

  let views = cache.get(state)
  if (views === undefined) {
    // Replace the whole cache, because the history keeps thousands of states alive along with their views.
    views = new Map()
    cache = new WeakMap([[state, views]])
  }

  const view = views.get(name) ?? buildTaggedLock(state, name, historyId)
  views.set(name, view)
  return view
}

/**
 * Returns a lock's tag, which changes whenever the lock does. It includes `replica.history.id`, because a group
 * that has lost data uses the lock's revisions again.
 */
export const readTag = (state: ReadonlyLockState, name: string, historyId: string): string =>
  `${lockOf(state, name).revision}.${historyId}`

/** The result is frozen so that all calls that return it can share one JSON encoding. */
const buildTaggedLock = (state: ReadonlyLockState, name: string, historyId: string): TaggedLock =>
  Object.freeze({ ...buildLockInfo(state, name, detailItemsMax), tag: readTag(state, name, historyId) })

function buildLockInfo(state: ReadonlyLockState, name: string, limit: number): LockInfo {
  const lock = lockOf(state, name)
  const { permits, used, waiters: waiting, delayedUntilMs } = lock
  const isShared = permits === 0 && used === 0
  const sharers = isShared ? lock.holders : 0

  return {
    lock: name,
    permits,
    used,
    sharers,
    waiting,
    delayedUntilMs,
    highestToken: findHighestToken(state, name),
    values: collectValues(state, name),
    holders: [...truncateToPage(showRequests(state, state.holders, name, limit))],
    waiters: [...truncateToPage(showRequests(state, state.queues, name, limit))],
  }
}

function collectValues({ values }: ReadonlyLockState, lock: string): Record<string, string> {
  const prefix = lockPrefix(lock)
  return Object.fromEntries(
    [...values.prefix(prefix)].map(([key, { value }]) => [key.slice(prefix.length), value]),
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
    const { application } = (sessions.get(request.session) ?? ended.get(request.session)) as SessionRecord
    yield { ...showRequest(request, lock), application }
  }
}

function showRequest(
  { session, id, owner, value, wants, tokens, sinceMs }: Request,
  lock: string,
): Omit<RequestInfo, 'application'> {
  const index = wants.findIndex((want) => want.lock === lock)
  const want = wants[index] as Want
  const count = want.mode === 'permits' ? want.count : 1

  return { session, id, owner, value, mode: want.mode, count, token: tokens?.[index] ?? null, sinceMs }
}

/**
 * Returns the view of a session with its requests.
 *
 * @throws {Rejection} `session-ended` if the session does not exist
 */
export function showSession(state: ReadonlyLockState, name: string): SessionDetails {
  const session = state.sessions.get(name) ?? rejectEndedSession()
  const requests = [...truncateToPage(state.requests.prefix(requestKey(name, ''), { limit: detailItemsMax }))]

  return {
    session: name,
    ...session,
    requests: countRequests(state, name),
    requestList: requests.map(([, { id, owner, wants, value, tokens }]) => ({
      id,
      owner,
      wants: [...wants],
      value,
      tokens: tokens && tokensByLock(wants, tokens),
    })),
  }
}

/**
 * Returns a request's status, with its fencing tokens keyed by lock name.
 *
 * @throws {Rejection} `session-ended` if the session does not exist
 */
export function showStatus(state: ReadonlyLockState, name: RequestName): RequestStatus {
  if (!state.sessions.has(name.session)) rejectEndedSession()

  const status = statusOf(state, name)
  if (status.status !== 'granted') return status

  const { wants } = state.requests.get(requestKey(name.session, name.id)) as Request
  return { status: 'granted', tokens: tokensByLock(wants, status.tokens) }
}

const tokensByLock = (wants: readonly Want[], tokens: readonly number[]): Record<string, number> =>
  Object.fromEntries(wants.map(({ lock }, index) => [lock, tokens[index] as number]))

export const rejectEndedSession = (): never =>
  reject(
    'session-ended',
    'The session does not exist, or it has ended and lost all its locks: open another one',
  )
