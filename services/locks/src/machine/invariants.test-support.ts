// Invariants that must hold after every command. The checks recount the stored requests and compare the
// results with the counters that the reducers maintain.
//
// A request has one *want* for each lock that it asks for. Its `tokens` are `null` while it waits, and
// contain a fencing token for each want once it is granted.

import {
  estimateDelayBytes,
  estimateRequestBytes,
  estimateSessionBytes,
  estimateValueBytes,
} from './budgets.ts'
import { countRequests, type ReadonlyLockState, type Request, tokenKey } from './state.ts'
import { lockOf, permitsOf } from './tables.ts'

/** The part of the state that the invariants concern. */
type CheckedState = Omit<ReadonlyLockState, 'audit' | 'audited' | 'settings'>

/** Throws an error with this message unless the condition holds. */
type Check = (condition: boolean, message: string) => void

/** The requests for one lock, in arrival order. */
interface LockRequests {
  readonly held: Request[]
  readonly waiting: Request[]
}

/** Also finds a session that has ended, but whose requests are still being removed. */
const findSession = ({ sessions, ended }: CheckedState, id: string) => sessions.get(id) ?? ended.get(id)

const findWant = ({ wants }: Request, name: string) => wants.find(({ lock }) => lock === name)
const isExclusive = (request: Request, name: string): boolean => findWant(request, name)?.mode === 'exclusive'
const ownerKey = ({ session, owner }: Request): string => JSON.stringify([session, owner])

class InvariantError extends Error {}

/**
 * Checks all invariants.
 *
 * @param when identifies the check in the error message, such as `seed 1, step 2`
 * @param nowMs cluster time
 * @param lateMsMax how long a session may outlive its TTL, because of a lease's margin or a stall
 * @throws {InvariantError} if an invariant is broken
 */
export function assertInvariants(state: CheckedState, when: string, nowMs: number, lateMsMax = 0): void {
  const requests = [...state.requests].map(([, request]) => request as Request)
  const byLock = groupByLock(requests)
  const check: Check = (condition, message) => {
    if (!condition) throw new InvariantError(`${when}: ${message}`)
  }

  for (const [name, lockRequests] of byLock) checkLock(state, name, lockRequests, check)
  checkNoMissedGrants(state, byLock, nowMs, check)
  checkTokens(requests, state.lastToken, check)
  checkTokenTable(state, requests, check)
  checkSessions(state, requests, nowMs - lateMsMax, check)
  checkWaitingCount(state, requests, check)
  checkBytes(state, check)
}

function groupByLock(requests: readonly Request[]): Map<string, LockRequests> {
  const byLock = new Map<string, LockRequests>()

  for (const request of requests.toSorted((a, b) => a.sequence - b.sequence)) {
    for (const name of new Set(request.wants.map(({ lock }) => lock))) {
      const lockRequests = byLock.get(name) ?? { held: [], waiting: [] }
      const list = request.tokens === null ? lockRequests.waiting : lockRequests.held
      list.push(request)
      byLock.set(name, lockRequests)
    }
  }

  return byLock
}

/** Checks that a lock's requests are compatible with each other, and match its counters. */
function checkLock(state: CheckedState, name: string, { held, waiting }: LockRequests, check: Check): void {
  const { permits, used, holders, waiters } = lockOf(state, name)
  const wants = [...held, ...waiting].flatMap(({ wants }) => wants).filter(({ lock }) => lock === name)

  const agreeOnPermits = wants.every((want) => permitsOf(want) === permits)
  check(agreeOnPermits, `requests for '${name}' differ in the number of permits`)
  checkHolders(held, name, check)

  check(used === countUsedPermits(held, name), `'${name}' has a wrong count of permits`)
  check(holders === held.length, `'${name}' has a wrong count of holders`)
  check(waiters === waiting.length, `'${name}' has a wrong count of waiters`)
}

function checkSessions(state: CheckedState, requests: readonly Request[], nowMs: number, check: Check): void {
  for (const { session } of requests) {
    check(findSession(state, session) !== undefined, 'a request has outlived its session')
  }

  for (const [id] of [...state.sessions, ...state.ended]) {
    const sessionRequests = requests.filter(({ session }) => session === id)
    check(
      countRequests(state, id) === sessionRequests.length,
      `session '${id}' has a wrong count of requests`,
    )
  }

  for (const [id, { expiresAtMs }] of state.sessions) {
    check(expiresAtMs > nowMs, `session '${id}' has outlived its lease`)
  }
}

function checkWaitingCount(state: CheckedState, requests: readonly Request[], check: Check): void {
  const waiting = requests.filter(({ tokens }) => tokens === null)
  check(state.waiting === waiting.length, 'the count of waiting requests is wrong')
}

/** Checks that clients are charged for exactly what is stored. */
function checkBytes(state: CheckedState, check: Check): void {
  const charged = new Map<string, number>()
  const charge = (client: string, bytes: number) => charged.set(client, (charged.get(client) ?? 0) + bytes)
  const clientOf = (session: string): string => findSession(state, session)?.client ?? ''

  for (const [id, session] of [...state.sessions, ...state.ended]) {
    charge(session.client, estimateSessionBytes(id, session))
  }
  for (const [, request] of state.requests) {
    charge(clientOf(request.session), estimateRequestBytes(request as Request))
  }
  for (const [name, { delayedUntilMs, delayedFor }] of state.locks) {
    if (delayedUntilMs > 0) charge(delayedFor, estimateDelayBytes(name, delayedFor))
  }
  for (const [key, value] of state.values) charge(value.client, estimateValueBytes(key, value))

  const total = [...charged.values()].reduce((sum, bytes) => sum + bytes, 0)
  check(state.bytes === total, `${state.bytes} bytes are charged instead of ${total}`)
  for (const [name, bytes] of charged) {
    check(state.bytesByClient.get(name) === bytes, `'${name}' is not charged ${bytes} bytes`)
  }
}

/**
 * Checks that an exclusively held lock has one owner, and that no more permits are in use than the lock has.
 */
function checkHolders(held: readonly Request[], name: string, check: Check): void {
  if (held.some((request) => isExclusive(request, name))) {
    check(new Set(held.map(ownerKey)).size === 1, `several owners hold '${name}', one of them exclusively`)
  }

  const permits = held.flatMap((request) => {
    const want = findWant(request, name)
    return want?.mode === 'permits' ? [want] : []
  })
  const taken = permits.reduce((sum, { count }) => sum + count, 0)
  check(taken <= (permits[0]?.of ?? 0), `'${name}' has given out ${taken} permits`)
}

/** An exclusive hold counts as one permit, and a shared hold as none. */
function countUsedPermits(held: readonly Request[], name: string): number {
  let used = 0
  for (const request of held) {
    const want = findWant(request, name)
    if (want?.mode === 'permits') used += want.count
    if (want?.mode === 'exclusive') used += 1
  }
  return used
}

/** Checks that a request is granted once it is first in all its queues and all its locks are available. */
function checkNoMissedGrants(
  state: CheckedState,
  byLock: ReadonlyMap<string, LockRequests>,
  nowMs: number,
  check: Check,
): void {
  if (state.paused) return

  const waitingRequests = new Set([...byLock.values()].flatMap(({ waiting }) => waiting))
  for (const request of waitingRequests) {
    const isBlocked = request.wants.some((want) => {
      const { held, waiting } = byLock.get(want.lock) as LockRequests
      const { delayedUntilMs } = lockOf(state, want.lock)

      if (waiting[0] !== request || delayedUntilMs > nowMs) return true
      if (want.mode === 'permits') return countUsedPermits(held, want.lock) + want.count > want.of
      return held.some((other) => want.mode === 'exclusive' || isExclusive(other, want.lock))
    })
    check(isBlocked, `${request.session}/${request.id} waits for nothing`)
  }
}

/** Checks that the token table counts exactly the current holds. */
function checkTokenTable(state: CheckedState, requests: readonly Request[], check: Check): void {
  const holds = new Map<string, number>()
  for (const { wants, tokens } of requests) {
    for (const [index, token] of (tokens ?? []).entries()) {
      const key = tokenKey(wants[index]?.lock as string, token)
      holds.set(key, (holds.get(key) ?? 0) + 1)
    }
  }

  const countsMatch = [...holds].every(([key, count]) => state.tokens.get(key) === count)
  check(countsMatch && state.tokens.size === holds.size, 'the table of tokens differs from the holds')
}

/** Checks that all tokens are between 1 and the last token issued. */
function checkTokens(requests: readonly Request[], last: number, check: Check): void {
  for (const { tokens } of requests) {
    for (const token of tokens ?? []) {
      check(token >= 1 && token <= last, `token ${token} is not between 1 and ${last}`)
    }
  }
}
