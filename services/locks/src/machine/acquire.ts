// The commands with which a client acquires and releases locks, and the status of its requests.

import { allowNodeGrowth, bytesOfRequest, checkBytes, countWork, hasBudget } from './budgets.ts'
import { type Cycle, findCycle } from './deadlock.ts'
import type { LockContext } from './events.ts'
import { drop, grant, grantNext, isExpired, isGrantable, reentered, waitTimer } from './grant.ts'
import { checkName, checkValue, idLengthMax, reject } from './rejections.ts'
import {
  countRequests,
  type ReadonlyLockState,
  type Request,
  requestKey,
  type Session,
  type Want,
} from './state.ts'
import { checkKind, type Draft, enqueue, holdOf, lockOf, unhold } from './tables.ts'

/** Maximum number of locks in one request, so that no request takes long to apply. */
const wantsMax = 64
const waitMsMax = 365 * 24 * 3_600_000

/**
 * Identifies a request, and is part of every command about it.
 *
 * A client that got no response cannot know whether its command is still in flight, for example in a node
 * that hangs. An `acquire` that is applied late could take a lock that the client has already released. The
 * client therefore continues with a higher `generation`, and late commands with a lower one are rejected.
 */
export interface RequestName {
  readonly session: string
  /** Chosen by the client. A command sent again under the same id is the same request. */
  readonly id: string
  /** Default: 0. */
  readonly generation?: number
}

export interface AcquireInput extends RequestName {
  readonly owner: string
  /** Locks to acquire in one step: the request gets all of them or none. */
  readonly wants: readonly Want[]
  /** Longest wait in milliseconds; 0 does not wait, `null` waits without limit. */
  readonly waitMs: number | null
  readonly reentrant: boolean
  readonly detectDeadlock: boolean
  /** Text that describes the holder to others, such as its address. */
  readonly value: string | null
}

export type RequestStatus =
  | { readonly status: 'granted'; readonly tokens: readonly number[] }
  /**
   * `others`: how many other requests wait for the same lock. For several locks, the longest queue counts.
   */
  | { readonly status: 'waiting'; readonly others: number }
  /** The request does not exist: it neither waits nor holds anything. */
  | { readonly status: 'none' }

/**
 * The request would close a cycle of waits, and is rejected. `acquire` returns this as a result: a rejection
 * would undo all changes of the command, even the count of the work that the search for cycles has done.
 */
export interface Deadlock {
  readonly status: 'deadlock'
  readonly cycle: Cycle
}

export function acquire(state: Draft, input: AcquireInput, ctx: LockContext): RequestStatus | Deadlock {
  const session = checkSession(state, input.session, ctx)
  checkGeneration(state, input)
  checkInput(input)
  checkSame(state, input)
  const before = statusOf(state, input)
  if (before.status !== 'none') return before
  const request = makeRequest(state, input, ctx)
  checkBounds(state, session, request, ctx)
  allowNodeGrowth(session.client, ctx)
  for (const want of request.wants) checkWant(state, request, want)
  if (isGrantable(state, request, ctx.now)) return { status: 'granted', tokens: grant(state, ctx, request) }
  if (input.waitMs === 0) return { status: 'none' }
  return wait(state, ctx, request, input)
}

/** Returns whether a request holds its locks, waits for them, or does not exist. */
export function statusOf(state: ReadonlyLockState, { session, id }: RequestName): RequestStatus {
  const request = state.requests.get(requestKey(session, id))
  if (request === undefined) return { status: 'none' }
  const { tokens, wants } = request
  if (tokens !== null) return { status: 'granted', tokens }
  return { status: 'waiting', others: Math.max(...wants.map(({ lock }) => lockOf(state, lock).waiters - 1)) }
}

/** Releases what the request holds, or ends its wait. Returns whether it held its locks. */
export function release(state: Draft, name: RequestName, ctx: LockContext): { readonly released: boolean } {
  if (isExpired(state, name.session, ctx)) return { released: false }
  checkGeneration(state, name)
  const request = state.requests.get(requestKey(name.session, name.id))
  if (request === undefined) return { released: false }
  // The next holders may take more memory than this request frees.
  ctx.allowGrowth()
  if (request.tokens === null) drop(state, ctx, request, 'cancelled')
  else unhold(state, request)
  grantNext(state, ctx, locksOf(request))
  return { released: request.tokens !== null }
}

/** Ends a wait that has timed out. Called by the timer of the wait. */
export function giveUp(state: Draft, { session, id }: RequestName, ctx: LockContext): void {
  const request = state.requests.get(requestKey(session, id))
  if (request === undefined || request.tokens !== null) return
  if (!hasBudget(state, ctx, 'served')) {
    ctx.schedule(waitTimer(request), { afterMs: 0 }, 'giveUp', { session, id })
    return
  }
  countWork(state, ctx, 'served', request.wants.length)
  drop(state, ctx, request, 'timeout')
  grantNext(state, ctx, locksOf(request))
}

export const locksOf = ({ wants }: Request): string[] => wants.map(({ lock }) => lock)

/** @throws {Rejection} `session-ended`: the session does not exist or has expired */
export function checkSession(state: Draft, id: string, ctx: LockContext): Session {
  const session = typeof id === 'string' ? state.sessions.get(id) : undefined
  if (session !== undefined && !isExpired(state, id, ctx)) return session
  return reject('session-ended', 'The session has ended and has lost all its locks: open another one')
}

/** @throws {Rejection} `superseded`: the client has continued with a higher generation */
export function checkGeneration({ sessions }: Draft, { session: id, generation = 0 }: RequestName): void {
  const session = sessions.get(id)
  if (session === undefined || session.generation === generation) return
  if (!Number.isSafeInteger(generation) || generation < 0) {
    reject('bad-request', `generation must be a whole number of at least 0 (got ${generation})`)
  }
  if (generation < session.generation) {
    reject('superseded', `generation must be at least ${session.generation} by now (got ${generation})`, {
      generation: session.generation,
    })
  }
  sessions.set(id, { ...session, generation })
}

/**
 * Rejects an id that is in use for another request. Otherwise the client would get the response to the old
 * request.
 */
function checkSame({ requests }: Draft, { session, id, owner, wants }: AcquireInput): void {
  const sent = requests.get(requestKey(session, id))
  if (sent === undefined) return
  const isSame =
    sent.wants.length === wants.length && sent.wants.every((want, at) => isSameWant(want, wants[at]))
  if (isSame && sent.owner === owner) return
  reject('bad-request', `The session already uses the id '${id}' for another request: choose a new id`)
}

const isSameWant = (a: Want, b?: Want): boolean =>
  a.mode === b?.mode && a.lock === b.lock && sizeOf(a) === sizeOf(b)

const sizeOf = (want: Want): string => (want.mode === 'permits' ? `${want.count} of ${want.of}` : '')

function makeRequest(
  state: Draft,
  { session, id, owner, wants: given, reentrant, value }: AcquireInput,
  { now: sinceMs }: LockContext,
): Request {
  const sequence = state.lastSequence + 1
  const wants = given.map(knownFields)
  const isReentrant = reentrant === true
  const request = { session, id, owner, wants, isReentrant, value, sequence, tokens: null, sinceMs, bytes: 0 }
  request.bytes = bytesOfRequest(request)
  return request
}

/** Copies only the known fields. Other fields would use memory for which the client is not charged. */
const knownFields = (want: Want): Want =>
  want.mode === 'permits'
    ? { mode: want.mode, lock: want.lock, count: want.count, of: want.of }
    : { mode: want.mode, lock: want.lock }

function checkInput({ id, owner, wants, waitMs, value }: AcquireInput): void {
  checkName('id', id, idLengthMax)
  if (owner !== '') checkName('owner', owner, idLengthMax)
  checkValue(value)
  if (wants.length < 1 || wants.length > wantsMax) {
    reject('bad-request', `A request must name 1 to ${wantsMax} locks (got ${wants.length})`)
  }
  for (const { lock } of wants) checkName('lock', lock)
  if (new Set(wants.map(({ lock }) => lock)).size < wants.length) {
    reject('bad-request', 'The request names the same lock twice')
  }
  for (const want of wants) checkMode(want)
  if (waitMs !== null && !(Number.isSafeInteger(waitMs) && waitMs >= 0 && waitMs <= waitMsMax)) {
    reject('bad-request', `waitMs must be a whole number from 0 to ${waitMsMax}, or null (got ${waitMs})`)
  }
}

function checkMode(want: Want): void {
  if (want.mode === 'exclusive' || want.mode === 'shared') return
  if (want.mode !== 'permits') {
    reject('bad-request', 'The mode of a lock must be exclusive, shared or permits')
  }
  const { count, of } = want
  if (!(Number.isSafeInteger(of) && Number.isSafeInteger(count) && 1 <= count && count <= of)) {
    reject(
      'bad-request',
      `'${want.lock}': count and of must be whole numbers, with 1 <= count <= of (got ${count} and ${of})`,
    )
  }
}

function checkBounds(state: Draft, { client }: Session, request: Request, ctx: LockContext): void {
  const { wants } = request
  const { locks } = state
  const { requestsPerSessionMax, locksMax } = state.settings
  checkBytes(state, client, request.bytes, ctx)
  if (countRequests(state, request.session) >= requestsPerSessionMax) {
    reject(
      'too-many-requests',
      `The session already has ${requestsPerSessionMax} requests (requestsPerSessionMax): release some locks first`,
    )
  }
  const added = wants.filter(({ lock }) => !locks.has(lock)).length
  if (added > 0 && locks.size + added > locksMax) {
    reject('too-many-locks', `${locks.size} of ${locksMax} locks are in use (locksMax): try again later`)
  }
}

function checkWant(state: Draft, request: Request, want: Want): void {
  const lock = lockOf(state, want.lock)
  checkKind(lock, want)
  if (want.mode !== 'exclusive' || lock.holders === 0 || reentered(state, request, want) !== undefined) return
  if (holdOf(state, request, want.lock, 'shared')?.want.mode === 'shared') {
    reject(
      'upgrade-rejected',
      `This owner holds '${want.lock}' in shared mode. Release it, and then acquire it in exclusive mode. ` +
        'Others may change the protected data in between, so read it again',
      { lock: want.lock },
    )
  }
}

function wait(
  state: Draft,
  ctx: LockContext,
  request: Request,
  input: AcquireInput,
): RequestStatus | Deadlock {
  checkQueues(state, request)
  const cycle = input.detectDeadlock ? findCycle(state, ctx, request) : null
  if (cycle !== null) return { status: 'deadlock', cycle }
  enqueue(state, request)
  const { session, id, waitMs } = input
  if (waitMs !== null) ctx.schedule(waitTimer(request), { afterMs: waitMs }, 'giveUp', { session, id })
  return statusOf(state, request)
}

function checkQueues(state: Draft, { wants }: Request): void {
  const { waitersPerLockMax, waitersMax } = state.settings
  for (const { lock } of wants) {
    if (lockOf(state, lock).waiters >= waitersPerLockMax) {
      reject(
        'too-many-waiters',
        `${waitersPerLockMax} requests already wait for '${lock}': try again later`,
        {
          lock,
        },
      )
    }
  }
  if (state.waiting >= waitersMax) {
    reject('too-many-waiters', `${waitersMax} requests already wait in the whole service: try again later`)
  }
}
