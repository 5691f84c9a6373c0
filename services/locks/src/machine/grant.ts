// Decides who gets which lock. A request waits in the queue of each of its locks. It is granted when it is
// first in all these queues and all its locks have room for it: strictly first come, first served. Two
// requests that share several queues have the same order in all of them, so they never wait for each other.

import { countWork, hasBudget } from './budgets.ts'
import type { LockContext } from './events.ts'
import { lockPrefix, queueKey, type Request, requestKey, type Want } from './state.ts'
import { addHolder, type Draft, dequeue, findHold, fits, lockOf } from './tables.ts'

/** Name of the timer that fires when a request's wait times out. */
export const waitTimer = ({ session, id }: Request): string => `wait ${requestKey(session, id)}`

/** Name of the timer that expires a session. */
export const sessionTimer = (id: string): string => `session ${id}`

/**
 * Whether a session has ended, or its TTL has run out. It then accepts no more commands, but keeps its locks
 * until its timer fires, which waits for the margin of leases (R11.15) and for earlier timers.
 */
export function isExpired({ sessions }: Draft, id: string, ctx: LockContext): boolean {
  if (!sessions.has(id)) return true

  const dueAtMs = ctx.timesOf(sessionTimer(id))[0] ?? 0
  return dueAtMs <= ctx.timeOfDay
}

/**
 * Grants all requests that can be granted after these locks have changed. If this is too much work for one
 * log entry, a timer continues it in a later one.
 */
export function grantNext(state: Draft, ctx: LockContext, changed: Iterable<string>): void {
  const pendingLocks = new Set(changed)

  // The loop also visits locks that are added while it runs.
  for (const lock of pendingLocks) {
    let request = findFirstWaiter(state, lock)

    while (request !== undefined) {
      if (!hasBudget(state, ctx, 'served')) {
        ctx.schedule(`grant ${ctx.id()}`, { afterMs: 0 }, 'continueGrants', [...pendingLocks])
        return
      }
      countWork(state, ctx, 'served', request.wants.length)

      const hasLeftQueue = trySettle(state, ctx, request)
      if (!hasLeftQueue) break

      // The request has also left the queues of its other locks, which may unblock their waiters.
      for (const want of request.wants) pendingLocks.add(want.lock)
      request = findFirstWaiter(state, lock)
    }

    pendingLocks.delete(lock)
  }
}

/** Grants a request, or drops it if its session has expired. Returns `false` if it has to keep waiting. */
function trySettle(state: Draft, ctx: LockContext, request: Request): boolean {
  if (isExpired(state, request.session, ctx)) {
    dropWaiter(state, ctx, request, 'session-ended')
    return true
  }
  if (!isGrantable(state, request, ctx.now)) return false

  ctx.cancel(waitTimer(request))
  grant(state, ctx, request)
  return true
}

function findFirstWaiter(state: Draft, lock: string): Request | undefined {
  if (lockOf(state, lock).waiters === 0) return undefined

  const [entry] = state.queues.prefix(lockPrefix(lock), { limit: 1 })
  if (entry === undefined) return undefined

  const [, key] = entry
  return state.requests.get(key)
}

/** Returns whether a request can have all its locks now. */
export function isGrantable(state: Draft, request: Request, nowMs: number): boolean {
  return request.wants.every((want) => {
    // An owner that already holds the lock skips the queue, even while grants are paused.
    if (findReentryToken(state, request, want) !== undefined) return true

    const lock = lockOf(state, want.lock)
    if (state.paused || !fits(lock, want, nowMs)) return false
    return lock.waiters === 0 || isFirstInQueue(state, want.lock, request.sequence)
  })
}

function isFirstInQueue({ queues }: Draft, lock: string, sequence: number): boolean {
  const waitersAhead = queues.range({ from: lockPrefix(lock), below: queueKey(lock, sequence), limit: 1 })
  return waitersAhead.next().done === true
}

/** Gives a request its locks, each with a new fencing token. A reentered lock keeps its owner's token. */
export function grant(state: Draft, ctx: LockContext, request: Request): readonly number[] {
  const tokens = request.wants.map((want) => findReentryToken(state, request, want) ?? issueToken(state, ctx))
  addHolder(state, request, tokens, ctx.now)

  const { session, id } = request
  ctx.emit({ type: 'granted', session, id, tokens })
  return tokens
}

/**
 * Returns a token above all earlier ones. If the group loses its state, `lastToken` starts over, but
 * `ctx.revision` still rises. The revision alone is not enough, because one command can grant several locks.
 */
function issueToken(state: Draft, { revision }: LockContext): number {
  state.lastToken = Math.max(state.lastToken + 1, revision)
  return state.lastToken
}

/** Removes a waiting request and notifies its client. */
export function dropWaiter(state: Draft, ctx: LockContext, request: Request, reason: DropReason): void {
  dequeue(state, request)
  ctx.cancel(waitTimer(request))

  const { session, id } = request
  ctx.emit({ type: 'dropped', session, id, reason })
}

export type DropReason = 'timeout' | 'cancelled' | 'session-ended'

/** Returns the token with which the owner already holds the lock, if `want` may reenter it. */
export function findReentryToken(state: Draft, request: Request, want: Want): number | undefined {
  if (!request.isReentrant) return undefined

  const held = findHold(state, request, want.lock)
  return held !== undefined && covers(held.want, want) ? held.token : undefined
}

/** Whether an existing hold is strong enough for `want` to reenter it. Semaphores are never reentrant. */
export function covers(held: Want, want: Want): boolean {
  if (held.mode === 'exclusive') return want.mode !== 'permits'
  return held.mode === 'shared' && want.mode === 'shared'
}
