// Sessions. Each one is a lease of the framework: a timer with a TTL, which each renewal schedules again.

import { locksOf } from './acquire.ts'
import {
  allowNodeGrowth,
  bytesOfSession,
  charge,
  checkBytes,
  clientOf,
  countWork,
  hasBudget,
} from './budgets.ts'
import type { LockContext, SessionEnd } from './events.ts'
import { drop, grantNext, isExpired, sessionTimer } from './grant.ts'
import { checkName, idLengthMax, reject } from './rejections.ts'
import { type Request, requestKey, type Session } from './state.ts'
import { type Draft, delayLock, requestsOf, unhold } from './tables.ts'

export interface OpenSessionInput {
  /** Chosen by the sender, so that a command that is sent again opens the same session. */
  readonly id: string
  readonly client: string
  /** Names the holder to people. Default: no name. */
  readonly application?: string | null
  /** `null` stands for the group's default, which each renewal reads again. */
  readonly ttlMs: number | null
  readonly lockDelayMs: number
  /**
   * Whether durations beyond the configured limits are rejected. By default, they are shortened or
   * lengthened.
   */
  readonly isExact?: boolean
}

export interface SessionLease {
  readonly ttlMs: number
  readonly expiresAtMs: number
}

export const applicationLengthMax = 200

/**
 * Maximum number of sessions that one command can renew. A replica does nothing else while it applies a
 * command.
 */
export const renewalsMax = 500

/**
 * Returns the client name under which a node holds locks for its own jobs. Clients of the HTTP interface
 * cannot have this name, because their names contain no space.
 */
export const clientOfNode = (nodeid: number): string => `node ${nodeid}`

export function openSession(state: Draft, input: OpenSessionInput, ctx: LockContext): SessionLease {
  const { id, client } = input
  checkName('id', id, idLengthMax)
  checkName('client', client, idLengthMax)
  if (input.application != null) checkName('application', input.application, applicationLengthMax)
  if (input.isExact) checkDurations(state, input)
  const before = state.sessions.get(id)
  if (state.ended.has(id) || (before !== undefined && isExpired(state, id, ctx))) {
    reject('session-ended', `The session '${id}' has ended: open one with another id`)
  }
  if (before?.client === client) return leaseOf(before)
  if (before !== undefined) {
    reject('session-exists', `Another client has a session '${id}': choose another id`)
  }
  const session = makeSession(state, input, ctx)
  checkRoom(state, id, session, ctx)
  allowNodeGrowth(client, ctx)
  state.sessions.set(id, session)
  charge(state, client, bytesOfSession(id, session), 1)
  ctx.schedule(sessionTimer(id), { ttlMs: session.ttlMs }, 'expire', id)
  return leaseOf(session)
}

/**
 * Renews sessions. Returns `null` for those that have ended.
 *
 * A session from before a forced round or a restore is not renewed either, because its last grants and
 * releases may be lost. Its client would keep a lock that the group gives to others, or the group a lock that
 * nobody will release. The session still expires only at the end of its TTL, so that its holders have time to
 * stop.
 */
export function keepAlive(state: Draft, ids: readonly string[], ctx: LockContext): (SessionLease | null)[] {
  if (ids.length > renewalsMax) {
    reject('bad-request', `One command can renew at most ${renewalsMax} sessions (got ${ids.length})`)
  }
  return ids.map((id) => {
    const session = state.sessions.get(id)
    if (session === undefined || isExpired(state, id, ctx) || session.revision < ctx.firstRevision) {
      return null
    }
    const ttlMs = session.hasDefaultTtl ? permittedTtlMs(state, ctx.leaseMs) : session.ttlMs
    // The client relies on the time that it was granted, even if the default has become shorter since.
    const kept = { ...session, ttlMs, expiresAtMs: Math.max(session.expiresAtMs, ctx.now + ttlMs) }
    state.sessions.set(id, kept)
    ctx.schedule(sessionTimer(id), { ttlMs }, 'expire', id)
    return leaseOf(kept)
  })
}

/** Ends a session at its client's request. Does nothing if it has ended already. */
export function closeSession(state: Draft, id: string, ctx: LockContext): void {
  if (!isExpired(state, id, ctx)) terminate(state, ctx, id, 'closed')
}

/** Called by the timer of a session. */
export const expire = (state: Draft, id: string, ctx: LockContext): void =>
  terminate(state, ctx, id, 'expired')

/**
 * Ends a session. Later commands for it have no effect. Its locks go to the next waiters: see `clearSession`.
 */
export function terminate(state: Draft, ctx: LockContext, id: string, reason: SessionEnd): void {
  ctx.allowGrowth()
  const session = state.sessions.get(id) as Session
  state.sessions.delete(id)
  state.ended.set(id, reason === 'closed' ? { ...session, lockDelayMs: 0 } : session)
  charge(state, session.client, 0, -1)
  ctx.cancel(sessionTimer(id))
  ctx.emit({ type: 'session-ended', session: id, reason })
  clearSession(state, id, ctx)
}

/** Removes an ended session's requests. A timer continues work that is too much for one log entry. */
export function clearSession(state: Draft, id: string, ctx: LockContext): void {
  const session = state.ended.get(id) as Session
  const { client, lockDelayMs } = session
  for (const request of requestsOf(state, id)) {
    if (!hasBudget(state, ctx, 'served')) {
      ctx.schedule(sessionTimer(id), { afterMs: 0 }, 'clearSession', id)
      return
    }
    // `grantNext` may have dropped this request already.
    if (!state.requests.has(requestKey(id, request.id))) continue
    countWork(state, ctx, 'served', request.wants.length)
    if (request.tokens === null) drop(state, ctx, request, 'session-ended')
    else revoke(state, ctx, request, 'session-ended', lockDelayMs)
    grantNext(state, ctx, locksOf(request))
  }
  state.ended.delete(id)
  charge(state, client, -bytesOfSession(id, session))
}

/** Takes all locks of a request away, and notifies its client. */
export function revoke(
  state: Draft,
  ctx: LockContext,
  request: Request,
  reason: 'session-ended' | 'forced',
  lockDelayMs: number,
): void {
  const { session, id } = request
  const sessions = state.sessions.has(session) ? state.sessions : state.ended
  const record = sessions.get(session) as Session
  sessions.set(session, { ...record, losses: record.losses + 1 })
  unhold(state, request)
  if (lockDelayMs > 0) {
    for (const lock of locksOf(request)) delayLock(state, ctx, lock, ctx.now + lockDelayMs, record.client)
  }
  ctx.emit({ type: 'lost', session, id, reason })
}

const permittedTtlMs = ({ settings }: Draft, ttlMs: number): number =>
  Math.round(Math.min(Math.max(ttlMs, settings.ttlMsMin), settings.ttlMsMax))

/** A holder may rely on exactly the time that it has asked for. */
function checkDurations({ settings }: Draft, { ttlMs, lockDelayMs }: OpenSessionInput): void {
  for (const [field, ms, least, most, setting] of [
    ['ttlMs', ttlMs, settings.ttlMsMin, settings.ttlMsMax, 'ttlMsMin and ttlMsMax'],
    ['lockDelayMs', lockDelayMs, 0, settings.lockDelayMsMax, 'lockDelayMsMax'],
  ] as const) {
    if (ms !== null && (ms < least || ms > most)) {
      reject(
        'bad-request',
        `${field} must be from ${least} to ${most} (got ${ms}). Operators can change this with ${setting}`,
      )
    }
  }
}

function makeSession(state: Draft, input: OpenSessionInput, ctx: LockContext): Session {
  const { client, application = null, lockDelayMs } = input
  const ttlMs = input.ttlMs === null ? ctx.leaseMs : input.ttlMs
  for (const each of [ttlMs, lockDelayMs]) {
    if (!Number.isFinite(each) || each < 0) {
      reject('bad-request', `ttlMs and lockDelayMs must be numbers of at least 0 (got ${each})`)
    }
  }
  const lease = permittedTtlMs(state, ttlMs)
  return {
    client,
    application,
    revision: ctx.revision,
    ttlMs: lease,
    hasDefaultTtl: input.ttlMs === null,
    expiresAtMs: ctx.now + lease,
    losses: 0,
    generation: 0,
    lockDelayMs: Math.round(Math.min(lockDelayMs, state.settings.lockDelayMsMax)),
  }
}

function checkRoom(state: Draft, id: string, session: Session, ctx: LockContext): void {
  const { client } = session
  const { sessions, settings } = state
  const { sessionsMax, sessionsPerClientMax } = settings
  if (sessions.size >= sessionsMax) {
    reject('too-many-sessions', `There are already ${sessionsMax} sessions (sessionsMax): try again later`)
  }
  if (clientOf(state, client).sessions >= sessionsPerClientMax) {
    reject('too-many-sessions', `'${client}' already has ${sessionsPerClientMax} sessions: close some first`)
  }
  checkBytes(state, client, bytesOfSession(id, session), ctx)
}

const leaseOf = ({ ttlMs, expiresAtMs }: Session): SessionLease => ({ ttlMs, expiresAtMs })
