// The commands that acquire and release locks. A request lists one or more wants, each of which names a lock
// and a mode. It is granted all of them together, either immediately or after waiting in the locks' queues
// (see grant.ts).

import { allowNodeGrowth, checkBytes, countWork, estimateRequestBytes, hasBudget } from './budgets.ts'
import { type Cycle, findCycle } from './deadlock.ts'
import type { LockContext } from './events.ts'
import { dropWaiter, findReentryToken, grant, grantNext, isExpired, isGrantable, waitTimer } from './grant.ts'
import { checkName, checkValue, idLengthMax, reject } from './rejections.ts'
import {
  countRequests,
  type ReadonlyLockState,
  type Request,
  requestKey,
  type SessionRecord,
  type Want,
} from './state.ts'
import { checkKind, type Draft, enqueue, findHold, lockOf, removeHolder } from './tables.ts'

/** Maximum number of locks in one request, so that no request takes long to apply. */
export const wantsMax = 64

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

  /** Maximum time to wait. 0 does not wait, and `null` waits indefinitely. */
  readonly waitMs: number | null

  readonly reentrant: boolean
  readonly detectDeadlock: boolean

  /** Describes the holder to others, such as its address. */
  readonly value: string | null
}

export type RequestStatus =
  | { readonly status: 'granted'; readonly tokens: readonly number[] }
  /** `others`: how many other requests wait for the lock. For several locks, the longest queue counts. */
  | { readonly status: 'waiting'; readonly others: number }
  /** The request does not exist: it neither waits nor holds anything. */
  | { readonly status: 'none' }

/**
 * The result of a request that would deadlock. `acquire` returns this instead of throwing a rejection, which
 * would roll back the whole command, including the work that the deadlock search has charged to its budget.
 */
export interface Deadlock {
  readonly status: 'deadlock'
  readonly cycle: Cycle
}

/** Grants a request if its locks are free. Otherwise queues it, unless it must not wait or would deadlock. */
export function acquire(state: Draft, input: AcquireInput, ctx: LockContext): RequestStatus | Deadlock {
  const session = requireSession(state, input.session, ctx)
  advanceGeneration(state, input)
  checkInput(input)
  checkIdReuse(state, input)

  // A retried command reports the status of the existing request.
  const existing = statusOf(state, input)
  if (existing.status !== 'none') return existing

  const request = createRequest(state, input, ctx)
  checkRequestLimits(state, session, request, ctx)
  allowNodeGrowth(session.client, ctx)
  for (const want of request.wants) checkCompatible(state, request, want)

  if (isGrantable(state, request, ctx.now)) {
    const tokens = grant(state, ctx, request)
    return { status: 'granted', tokens }
  }
  if (input.waitMs === 0) return { status: 'none' }
  return startWaiting(state, ctx, request, input)
}

/** Returns whether a request holds its locks, waits for them, or does not exist. */
export function statusOf(state: ReadonlyLockState, { session, id }: RequestName): RequestStatus {
  const request = state.requests.get(requestKey(session, id))
  if (request === undefined) return { status: 'none' }

  const { tokens, wants } = request
  if (tokens !== null) return { status: 'granted', tokens }

  const queueLengths = wants.map(({ lock }) => lockOf(state, lock).waiters)
  return { status: 'waiting', others: Math.max(...queueLengths) - 1 }
}

/** Releases what the request holds, or cancels its wait. Returns whether it held its locks. */
export function release(state: Draft, name: RequestName, ctx: LockContext): { readonly released: boolean } {
  if (isExpired(state, name.session, ctx)) return { released: false }
  advanceGeneration(state, name)

  const request = state.requests.get(requestKey(name.session, name.id))
  if (request === undefined) return { released: false }

  // The next holders may take more memory than this request frees.
  ctx.allowGrowth()

  const wasGranted = request.tokens !== null
  if (wasGranted) {
    removeHolder(state, request)
  } else {
    dropWaiter(state, ctx, request, 'cancelled')
  }

  grantNext(state, ctx, locksOf(request))
  return { released: wasGranted }
}

/** Timer that drops a request whose wait has timed out. */
export function giveUp(state: Draft, { session, id }: RequestName, ctx: LockContext): void {
  const request = state.requests.get(requestKey(session, id))
  if (request === undefined || request.tokens !== null) return

  if (!hasBudget(state, ctx, 'served')) {
    ctx.schedule(waitTimer(request), { afterMs: 0 }, 'giveUp', { session, id })
    return
  }

  countWork(state, ctx, 'served', request.wants.length)
  dropWaiter(state, ctx, request, 'timeout')
  grantNext(state, ctx, locksOf(request))
}

export const locksOf = ({ wants }: Request): string[] => wants.map(({ lock }) => lock)

/** @throws {Rejection} `session-ended` if the session does not exist or has expired */
export function requireSession(state: Draft, id: string, ctx: LockContext): SessionRecord {
  const session = typeof id === 'string' ? state.sessions.get(id) : undefined
  if (session !== undefined && !isExpired(state, id, ctx)) return session
  return reject('session-ended', 'The session has ended and has lost all its locks: open another one')
}

/**
 * Raises the session's generation to that of the command. See `RequestName`.
 *
 * @throws {Rejection} `superseded` if the client has already moved on to a higher generation
 */
export function advanceGeneration({ sessions }: Draft, { session: id, generation = 0 }: RequestName): void {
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

/** Rejects an id that belongs to a different request, whose status the client would otherwise receive. */
function checkIdReuse({ requests }: Draft, { session, id, owner, wants }: AcquireInput): void {
  const existing = requests.get(requestKey(session, id))
  if (existing === undefined) return

  const hasSameWants =
    existing.wants.length === wants.length &&
    existing.wants.every((want, index) => isSameWant(want, wants[index]))
  if (hasSameWants && existing.owner === owner) return

  reject('bad-request', `The session already uses the id '${id}' for another request: choose a new id`)
}

const isSameWant = (a: Want, b?: Want): boolean =>
  a.mode === b?.mode && a.lock === b.lock && formatPermits(a) === formatPermits(b)

const formatPermits = (want: Want): string => (want.mode === 'permits' ? `${want.count} of ${want.of}` : '')

function createRequest(state: Draft, input: AcquireInput, ctx: LockContext): Request {
  const request = {
    session: input.session,
    id: input.id,
    owner: input.owner,
    wants: input.wants.map(copyWant),
    isReentrant: input.reentrant === true,
    value: input.value,
    sequence: state.lastSequence + 1,
    tokens: null,
    sinceMs: ctx.now,
    bytes: 0,
  }

  request.bytes = estimateRequestBytes(request)
  return request
}

/** Copies only the known fields. Other fields would use memory for which the client is not charged. */
const copyWant = (want: Want): Want =>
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

  const isValidWait = waitMs === null || (Number.isSafeInteger(waitMs) && waitMs >= 0 && waitMs <= waitMsMax)
  if (!isValidWait) {
    reject('bad-request', `waitMs must be a whole number from 0 to ${waitMsMax}, or null (got ${waitMs})`)
  }
}

function checkMode(want: Want): void {
  if (want.mode === 'exclusive' || want.mode === 'shared') return
  if (want.mode !== 'permits') {
    reject('bad-request', 'The mode of a lock must be exclusive, shared or permits')
  }

  const { count, of } = want
  const areIntegers = Number.isSafeInteger(of) && Number.isSafeInteger(count)
  if (!areIntegers || count < 1 || count > of) {
    reject(
      'bad-request',
      `'${want.lock}': count and of must be whole numbers, with 1 <= count <= of (got ${count} and ${of})`,
    )
  }
}

function checkRequestLimits(
  state: Draft,
  { client }: SessionRecord,
  request: Request,
  ctx: LockContext,
): void {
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

  const newLockCount = wants.filter(({ lock }) => !locks.has(lock)).length
  if (newLockCount > 0 && locks.size + newLockCount > locksMax) {
    reject('too-many-locks', `${locks.size} of ${locksMax} locks are in use (locksMax): try again later`)
  }
}

/**
 * Rejects a want that treats the lock as the wrong kind, or would upgrade the owner's shared hold to an
 * exclusive one.
 */
function checkCompatible(state: Draft, request: Request, want: Want): void {
  const lock = lockOf(state, want.lock)
  checkKind(lock, want)

  if (want.mode !== 'exclusive' || lock.holders === 0) return
  if (findReentryToken(state, request, want) !== undefined) return

  const existingHold = findHold(state, request, want.lock, 'shared')
  if (existingHold?.want.mode === 'shared') {
    reject(
      'upgrade-rejected',
      `This owner holds '${want.lock}' in shared mode. Release it, and then acquire it in exclusive mode. ` +
        'Others may change the protected data in between, so read it again',
      { lock: want.lock },
    )
  }
}

function startWaiting(
  state: Draft,
  ctx: LockContext,
  request: Request,
  input: AcquireInput,
): RequestStatus | Deadlock {
  checkQueueLimits(state, request)

  const cycle = input.detectDeadlock ? findCycle(state, ctx, request) : null
  if (cycle !== null) return { status: 'deadlock', cycle }

  enqueue(state, request)
  const { session, id, waitMs } = input
  if (waitMs !== null) ctx.schedule(waitTimer(request), { afterMs: waitMs }, 'giveUp', { session, id })

  return statusOf(state, request)
}

function checkQueueLimits(state: Draft, { wants }: Request): void {
  const { waitersPerLockMax, waitersMax } = state.settings

  for (const { lock } of wants) {
    if (lockOf(state, lock).waiters >= waitersPerLockMax) {
      const message = `${waitersPerLockMax} requests already wait for '${lock}': try again later`
      reject('too-many-waiters', message, { lock })
    }
  }

  if (state.waiting >= waitersMax) {
    reject('too-many-waiters', `${waitersMax} requests already wait in the whole service: try again later`)
  }
}
