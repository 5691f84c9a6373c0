// The commands that let an operator intervene: force a release, terminate a session, or pause all grants.
// Each one leaves an audit record in the state.

import { locksOf } from './acquire.ts'
import { countWork, hasBudget } from './budgets.ts'
import type { LockContext } from './events.ts'
import { grantNext, isExpired } from './grant.ts'
import { checkName, idLengthMax, reject } from './rejections.ts'
import { revoke, terminate } from './sessions.ts'
import {
  type AuditRecord,
  keyAfter,
  lockPrefix,
  ordinal,
  type ReadonlyLockState,
  type Request,
  separator,
} from './state.ts'
import { clearDelay, type Draft, lockOf } from './tables.ts'

type OperatorInput = {
  /** Name of the operator, for the audit record. */
  readonly by: string
}

/**
 * Revokes all requests that hold this lock, which also releases their other locks. The `lockDelayMs` of their
 * sessions does not apply.
 */
export function forceRelease(
  state: Draft,
  { lock, by }: OperatorInput & { readonly lock: string },
  ctx: LockContext,
): { readonly requests: number } {
  const { holders: requests } = lockOf(state, lock)
  if (requests === 0) reject('no-lock', `Nobody holds '${lock}'`)

  appendAuditRecord(state, ctx, by, 'force-release', { lock, requests })
  takeAway(state, { lock, from: lockPrefix(lock), lastToken: state.lastToken }, ctx)
  return { requests }
}

/**
 * Like `forceRelease`, but only if `token` is the highest fencing token of the lock's holders, so that nobody
 * loses the lock who got it after the operator looked.
 *
 * This is a separate command because version 1 would ignore a token in the input of `forceRelease`.
 */
export function forceReleaseByToken(
  state: Draft,
  { lock, token, by }: OperatorInput & { readonly lock: string; readonly token: number },
  ctx: LockContext,
): { readonly requests: number } {
  const highestToken = findHighestToken(state, lock)
  if (highestToken !== null && highestToken !== token) {
    const problem = `The latest holder of '${lock}' has the token ${highestToken} (got ${token})`
    reject('not-holder', `${problem}. Nothing was released: check who holds the lock now`)
  }

  return forceRelease(state, { lock, by }, ctx)
}

/** Returns `null` if nobody holds the lock. */
export function findHighestToken(
  { tokens, lastToken }: Pick<ReadonlyLockState, 'tokens' | 'lastToken'>,
  lock: string,
): number | null {
  const prefix = lockPrefix(lock)
  let highestToken: number | null = null

  for (const [key] of tokens.prefix(prefix, { reverse: true })) {
    const digits = key.slice(prefix.length)
    highestToken = Math.max(highestToken ?? 0, Number(digits))

    // The keys sort as strings, so the first token of full length is the highest. That is normally the first one.
    if (digits.length === `${lastToken}`.length) break
  }
  return highestToken
}

export interface TakeAwayInput {
  readonly lock: string

  /** Key in the table of holders from which to continue. */
  readonly from: string

  /** Highest token when the release was forced. Holders with a higher one got the lock later and keep it. */
  readonly lastToken: number
}

/** Takes a lock from its holders. A timer continues work that is too much for one log entry. */
export function takeAway(state: Draft, { lock, from, lastToken }: TakeAwayInput, ctx: LockContext): void {
  for (const [holderKey, requestKey] of state.holders.range({ from, below: keyAfter(lock) })) {
    if (!hasBudget(state, ctx, 'served')) {
      ctx.schedule(`force ${lock}`, { afterMs: 0 }, 'takeAway', { lock, from: holderKey, lastToken })
      return
    }

    const request = state.requests.get(requestKey) as Request
    countWork(state, ctx, 'served', request.wants.length)

    const lockIndex = locksOf(request).indexOf(lock)
    const token = request.tokens?.[lockIndex] as number
    if (token > lastToken) continue

    const lockDelayMs = 0
    revoke(state, ctx, request, 'forced', lockDelayMs)
    grantNext(state, ctx, locksOf(request))
  }

  clearDelay(state, lock)
  grantNext(state, ctx, [lock])
}

/** Terminates any client's session. Its `lockDelayMs` applies, as if it had expired. */
export function endSession(
  state: Draft,
  { session, by }: OperatorInput & { readonly session: string },
  ctx: LockContext,
): void {
  if (isExpired(state, session, ctx)) reject('session-ended', `There is no session '${session}'`)

  appendAuditRecord(state, ctx, by, 'end-session', { session })
  terminate(state, ctx, session, 'ended-by-operator')
}

/** Pauses or resumes all grants. While they are paused, an owner can still reenter a lock that it holds. */
export function pause(
  state: Draft,
  { paused, by }: OperatorInput & { readonly paused: boolean },
  ctx: LockContext,
): void {
  appendAuditRecord(state, ctx, by, paused ? 'pause' : 'resume', {})
  state.paused = paused

  if (paused) {
    ctx.cancel(resumeTimer)
  } else {
    grantWaiting(state, '', ctx)
  }
}

/** Name of the timer that continues `grantWaiting`. */
const resumeTimer = 'resume'

/**
 * Grants free locks to their waiters, in the order of the locks' names. `from` is the name to start with. A
 * timer continues work that is too much for one log entry.
 */
export function grantWaiting(state: Draft, from: string, ctx: LockContext): void {
  for (const lock of listLocksWithWaiters(state, from)) {
    if (!hasBudget(state, ctx, 'served')) {
      ctx.schedule(resumeTimer, { afterMs: 0 }, 'grantWaiting', lock)
      return
    }
    grantNext(state, ctx, [lock])
  }
}

/** Yields the name of each lock that has waiters, in order. */
function* listLocksWithWaiters({ queues }: Draft, from: string): Iterable<string> {
  let cursor = from

  for (;;) {
    const [entry] = queues.range({ from: cursor, limit: 1 })
    if (entry === undefined) return

    const [key] = entry
    const lock = key.slice(0, key.lastIndexOf(separator))
    yield lock

    // Skip the rest of this lock's queue.
    cursor = keyAfter(lock)
  }
}

function appendAuditRecord(
  state: Draft,
  { now: atMs, allowGrowth }: LockContext,
  by: string,
  action: string,
  details: AuditRecord['details'],
): void {
  checkName('by', by, idLengthMax)

  // Operators must be able to act while the memory is full, and `auditMax` bounds the records.
  allowGrowth()
  state.audited += 1
  state.audit.set(ordinal(state.audited), { atMs, by, action, details })

  while (state.audit.size > state.settings.auditMax) {
    const [oldestKey] = state.audit.first() as [string, unknown]
    state.audit.delete(oldestKey)
  }
}
