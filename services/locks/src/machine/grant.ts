// Decides who gets which lock. A request waits in the queue of each of its locks. It is granted when it is
// first in all these queues and all its locks have room for it: strictly first come, first served. Two
// requests that share several queues have the same order in all of them, so they never wait for each other.

import { countWork, hasBudget } from './budgets.ts'
import type { LockContext } from './events.ts'
import { lockPrefix, placeKey, type Request, requestKey, type Want } from './state.ts'
import { type Draft, dequeue, fits, hold, holdOf, lockOf } from './tables.ts'

/** Name of the timer that ends a wait. */
export const waitTimer = ({ session, id }: Request): string => `wait ${requestKey(session, id)}`

/** Name of the timer that is a session's lease. */
export const sessionTimer = (id: string): string => `session ${id}`

/** Returns whether a session has ended, or its timer is due and waits behind other timers. */
export const isExpired = ({ sessions }: Draft, id: string, ctx: LockContext): boolean =>
  !sessions.has(id) || (ctx.timesOf(sessionTimer(id))[0] ?? 0) <= ctx.timeOfDay

/**
 * Grants all requests that can be granted after these locks have changed. If this is too much work for one
 * log entry, a timer continues it in a later one.
 */
export function grantNext(state: Draft, ctx: LockContext, changed: Iterable<string>): void {
  const locks = new Set(changed)
  // The loop also visits locks that are added while it runs.
  for (const lock of locks) {
    for (let request = first(state, lock); request !== undefined; request = first(state, lock)) {
      if (!hasBudget(state, ctx, 'served')) {
        ctx.schedule(`grant ${ctx.id()}`, { afterMs: 0 }, 'continueGrants', [...locks])
        return
      }
      countWork(state, ctx, 'served', request.wants.length)
      if (!settle(state, ctx, request)) break
      for (const { lock: other } of request.wants) if (other !== lock) locks.add(other)
    }
    locks.delete(lock)
  }
}

/** Grants a request, or drops it if its session has expired. Returns `false` if it must go on waiting. */
function settle(state: Draft, ctx: LockContext, request: Request): boolean {
  if (isExpired(state, request.session, ctx)) drop(state, ctx, request, 'session-ended')
  else if (isGrantable(state, request, ctx.now)) {
    ctx.cancel(waitTimer(request))
    grant(state, ctx, request)
  } else return false
  return true
}

function first(state: Draft, lock: string): Request | undefined {
  if (lockOf(state, lock).waiters === 0) return undefined
  for (const [, key] of state.queues.prefix(lockPrefix(lock), { limit: 1 })) return state.requests.get(key)
  return undefined
}

/** Returns whether a request can have all its locks now. */
export function isGrantable(state: Draft, request: Request, nowMs: number): boolean {
  return request.wants.every((want) => {
    if (reentered(state, request, want) !== undefined) return true
    const lock = lockOf(state, want.lock)
    if (state.paused || !fits(lock, want, nowMs)) return false
    return lock.waiters === 0 || isFirst(state, want.lock, request.sequence)
  })
}

function isFirst({ queues }: Draft, lock: string, sequence: number): boolean {
  const before = queues.range({ from: lockPrefix(lock), below: placeKey(lock, sequence), limit: 1 })
  return before.next().done === true
}

/** Gives a request its locks, each with a new token. A reentered lock keeps the token that its owner has. */
export function grant(state: Draft, ctx: LockContext, request: Request): readonly number[] {
  const tokens = request.wants.map((want) => reentered(state, request, want) ?? nextToken(state, ctx))
  hold(state, { ...request, sinceMs: ctx.now }, tokens)
  const { session, id } = request
  ctx.emit({ type: 'granted', session, id, tokens })
  return tokens
}

/**
 * Returns a token above all earlier ones. If the group loses its state, `lastToken` starts over, but
 * `ctx.revision` still rises. The revision alone is not enough, because one command can grant several locks.
 */
function nextToken(state: Draft, { revision }: LockContext): number {
  state.lastToken = Math.max(state.lastToken + 1, revision)
  return state.lastToken
}

/** Removes a waiting request and notifies its client. */
export function drop(state: Draft, ctx: LockContext, request: Request, reason: DropReason): void {
  dequeue(state, request)
  ctx.cancel(waitTimer(request))
  const { session, id } = request
  ctx.emit({ type: 'dropped', session, id, reason })
}

export type DropReason = 'timeout' | 'cancelled' | 'session-ended'

/** Returns the token with which the owner already holds the lock, if `want` may reenter it. */
export function reentered(state: Draft, request: Request, want: Want): number | undefined {
  if (!request.isReentrant) return undefined
  const held = holdOf(state, request, want.lock)
  return held !== undefined && covers(held.want, want) ? held.token : undefined
}

export const covers = (held: Want, want: Want): boolean =>
  held.mode === 'exclusive' ? want.mode !== 'permits' : held.mode === 'shared' && want.mode === 'shared'
