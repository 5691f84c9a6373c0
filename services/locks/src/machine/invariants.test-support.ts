// Invariants that must hold after every command. The checks recount the stored requests and compare the
// results with the counters that the reducers maintain.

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

const sessionOf = ({ sessions, ended }: CheckedState, id: string) => sessions.get(id) ?? ended.get(id)

class InvariantError extends Error {}

/**
 * @param when moment of the check, for the error message, such as `seed 1, step 2`
 * @param nowMs cluster time
 * @throws {InvariantError} an invariant is broken
 */
export function assertInvariants(state: CheckedState, when: string, nowMs: number): void {
  const requests = [...state.requests].map(([, request]) => request as Request)
  const byLock = requestsByLock(requests)
  const check = (condition: boolean, message: string): void => {
    if (!condition) throw new InvariantError(`${when}: ${message}`)
  }

  for (const [name, { held, waiting }] of byLock) {
    const { permits, used, holders, waiters } = lockOf(state, name)
    const wants = [...held, ...waiting].flatMap(({ wants }) => wants).filter(({ lock }) => lock === name)

    check(
      wants.every((want) => permitsOf(want) === permits),
      `requests for '${name}' differ in the number of permits`,
    )
    checkHolders(held, name, check)
    check(used === countUsedPermits(held, name), `'${name}' has a wrong count of permits`)
    check(holders === held.length, `'${name}' has a wrong count of holders`)
    check(waiters === waiting.length, `'${name}' has a wrong count of waiters`)
  }

  checkNoMissedGrants(state, byLock, nowMs, check)
  checkTokens(requests, state.lastToken, check)
  checkTokenTable(state, requests, check)

  for (const { session } of requests) {
    check(sessionOf(state, session) !== undefined, 'a request has outlived its session')
  }

  for (const [id] of [...state.sessions, ...state.ended]) {
    const own = requests.filter(({ session }) => session === id)
    check(countRequests(state, id) === own.length, `session '${id}' has a wrong count of requests`)
  }

  for (const [id, { expiresAtMs }] of state.sessions) {
    check(expiresAtMs > nowMs, `session '${id}' has outlived its lease`)
  }

  check(
    state.waiting === requests.filter(({ tokens }) => tokens === null).length,
    'the count of waiting requests is wrong',
  )
  checkBytes(state, check)
}

type Check = (condition: boolean, message: string) => void

const wantOf = ({ wants }: Request, name: string) => wants.find(({ lock }) => lock === name)

/** Requests for one lock, in arrival order. */
interface LockRequests {
  readonly held: Request[]
  readonly waiting: Request[]
}

function requestsByLock(requests: readonly Request[]): Map<string, LockRequests> {
  const byLock = new Map<string, LockRequests>()
  for (const request of requests.toSorted((a, b) => a.sequence - b.sequence)) {
    for (const lock of new Set(request.wants.map(({ lock }) => lock))) {
      const { held, waiting } = byLock.get(lock) ?? { held: [], waiting: [] }
      byLock.set(lock, { held, waiting })
      if (request.tokens === null) waiting.push(request)
      else held.push(request)
    }
  }

  return byLock
}

const ownerOf = ({ session, owner }: Request): string => JSON.stringify([session, owner])

/** Checks that clients are charged for exactly what is stored. */
function checkBytes(state: CheckedState, check: Check): void {
  const charged = new Map<string, number>()
  const add = (client: string, bytes: number) => charged.set(client, (charged.get(client) ?? 0) + bytes)
  const clientOf = (session: string): string => sessionOf(state, session)?.client ?? ''

  for (const [id, session] of [...state.sessions, ...state.ended]) {
    add(session.client, estimateSessionBytes(id, session))
  }
  for (const [, request] of state.requests) {
    add(clientOf(request.session), estimateRequestBytes(request as Request))
  }
  for (const [name, { delayedUntilMs, delayedFor }] of state.locks) {
    if (delayedUntilMs > 0) add(delayedFor, estimateDelayBytes(name, delayedFor))
  }
  for (const [key, named] of state.values) add(named.client, estimateValueBytes(key, named))

  const total = [...charged.values()].reduce((sum, bytes) => sum + bytes, 0)
  check(state.bytes === total, `${state.bytes} bytes are charged instead of ${total}`)
  for (const [name, bytes] of charged) {
    check(state.clients.get(name)?.bytes === bytes, `'${name}' is not charged ${bytes} bytes`)
  }
}

/**
 * Checks that an exclusively held lock has one owner, and that no more permits are in use than the lock has.
 */
function checkHolders(held: readonly Request[], name: string, check: Check): void {
  const exclusiveHolds = held.filter((request) => wantOf(request, name)?.mode === 'exclusive')
  if (exclusiveHolds.length > 0) {
    check(new Set(held.map(ownerOf)).size === 1, `several owners hold '${name}', one of them exclusively`)
  }

  const permits = held.flatMap((request) => {
    const want = wantOf(request, name)
    return want?.mode === 'permits' ? [want] : []
  })
  const taken = permits.reduce((sum, { count }) => sum + count, 0)
  check(taken <= (permits[0]?.of ?? 0), `'${name}' has given out ${taken} permits`)
}

function countUsedPermits(held: readonly Request[], name: string): number {
  const wants = held.map((request) => wantOf(request, name))
  return wants.reduce(
    (sum, want) => sum + (want?.mode === 'permits' ? want.count : Number(want?.mode === 'exclusive')),
    0,
  )
}

/** Checks that a request is granted once it is first in all its queues and all its locks are available. */
function checkNoMissedGrants(
  state: CheckedState,
  byLock: ReadonlyMap<string, LockRequests>,
  nowMs: number,
  check: Check,
): void {
  if (state.paused) return

  for (const request of new Set([...byLock.values()].flatMap(({ waiting }) => waiting))) {
    const isBlocked = request.wants.some((want) => {
      const { held, waiting } = byLock.get(want.lock) as LockRequests
      const { delayedUntilMs } = lockOf(state, want.lock)
      if (waiting[0] !== request || delayedUntilMs > nowMs) return true
      if (want.mode === 'permits') return countUsedPermits(held, want.lock) + want.count > want.of
      return held.some((other) => want.mode === 'exclusive' || wantOf(other, want.lock)?.mode === 'exclusive')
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

  const isSame = [...holds].every(([key, count]) => state.tokens.get(key) === count)
  check(isSame && state.tokens.size === holds.size, 'the table of tokens differs from the holds')
}

/** Checks that all tokens are between 1 and the last token issued. */
function checkTokens(requests: readonly Request[], last: number, check: Check): void {
  for (const { tokens } of requests) {
    for (const token of tokens ?? []) {
      check(token >= 1 && token <= last, `token ${token} is not between 1 and ${last}`)
    }
  }
}
