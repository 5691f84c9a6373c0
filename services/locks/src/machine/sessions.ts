// Opens, renews and terminates sessions. A session is a client's lease on all its requests, implemented as a
// timer with a TTL that each renewal restarts.
//
// A session ends in two steps, because it may have more requests than one log entry can remove. `terminate`
// moves it from `state.sessions` to `state.ended`, and `clearSession` then removes its requests and finally
// the session itself.

import { locksOf } from './acquire.ts'
import { allowNodeGrowth, charge, checkBytes, countWork, estimateSessionBytes, hasBudget } from './budgets.ts'
import type { LockContext, SessionEnd } from './events.ts'
import { dropWaiter, grantNext, isExpired, sessionTimer } from './grant.ts'
import { checkName, idLengthMax, reject } from './rejections.ts'
import { addToCounter, type Request, requestKey, type SessionRecord } from './state.ts'
import { type Draft, delayLock, listSessionRequests, removeHolder } from './tables.ts'

export interface OpenSessionInput {
  /** Chosen by the sender, so that a command that is sent again opens the same session. */
  readonly id: string

  readonly client: string

  /** A human-readable name for the holder. Default: none. */
  readonly application?: string | null

  /** `null` stands for the group's default, which each renewal reads again. */
  readonly ttlMs: number | null

  readonly lockDelayMs: number

  /** Whether durations outside the configured limits are rejected. By default, they are clamped. */
  readonly isExact?: boolean
}

export interface SessionLease {
  readonly ttlMs: number
  readonly expiresAtMs: number
}

export const applicationLengthMax = 200

/** Maximum number of sessions that one command can renew. A replica does nothing else while applying it. */
export const renewalsMax = 500

/**
 * Returns the client name under which a node holds locks for its own jobs. Clients of the HTTP interface
 * cannot have this name, because their names contain no space.
 */
export const nodeClientName = (nodeid: number): string => `node ${nodeid}`

export function openSession(state: Draft, input: OpenSessionInput, ctx: LockContext): SessionLease {
  const { id, client } = input
  checkName('id', id, idLengthMax)
  checkName('client', client, idLengthMax)
  if (input.application != null) checkName('application', input.application, applicationLengthMax)
  if (input.isExact) checkDurations(state, input)

  const existing = state.sessions.get(id)
  if (state.ended.has(id) || (existing !== undefined && isExpired(state, id, ctx))) {
    reject('session-ended', `The session '${id}' has ended: open one with another id`)
  }

  // A retried command gets the session that it opened the first time.
  if (existing?.client === client) return leaseOf(existing)
  if (existing !== undefined) {
    reject('session-exists', `Another client has a session '${id}': choose another id`)
  }

  const session = createSession(state, input, ctx)
  checkSessionLimits(state, id, session, ctx)
  allowNodeGrowth(client, ctx)

  state.sessions.set(id, session)
  addToCounter(state.sessionsByClient, client, 1)
  charge(state, client, estimateSessionBytes(id, session))
  ctx.schedule(sessionTimer(id), { ttlMs: session.ttlMs }, 'expire', id)
  return leaseOf(session)
}

/** Renews a batch of sessions. The result has `null` for each one that can no longer be renewed. */
export function keepAlive(state: Draft, ids: readonly string[], ctx: LockContext): (SessionLease | null)[] {
  if (ids.length > renewalsMax) {
    reject('bad-request', `One command can renew at most ${renewalsMax} sessions (got ${ids.length})`)
  }
  return ids.map((id) => renewSession(state, id, ctx))
}

function renewSession(state: Draft, id: string, ctx: LockContext): SessionLease | null {
  const session = state.sessions.get(id)
  if (session === undefined || isExpired(state, id, ctx)) return null

  // A session from before a recovery or a restore may have lost its latest grants and releases. If it
  // lived on, its client could keep a lock that the group gives to others, or the group could keep a lock
  // that nobody will release. It still runs to the end of its TTL, so that its holders have time to stop.
  if (session.revision < ctx.firstRevision) return null

  // The client relies on the time that it was already granted, even if the default TTL has since shrunk.
  const ttlMs = session.hasDefaultTtl ? clampTtlMs(state, ctx.leaseMs) : session.ttlMs
  const renewed = { ...session, ttlMs, expiresAtMs: Math.max(session.expiresAtMs, ctx.now + ttlMs) }

  state.sessions.set(id, renewed)
  ctx.schedule(sessionTimer(id), { ttlMs }, 'expire', id)
  return leaseOf(renewed)
}

/** Closes a session at its client's request. Does nothing if it has ended already. */
export function closeSession(state: Draft, id: string, ctx: LockContext): void {
  if (!isExpired(state, id, ctx)) terminate(state, ctx, id, 'closed')
}

/** Timer that fires when a session's TTL runs out. */
export const expire = (state: Draft, id: string, ctx: LockContext): void =>
  terminate(state, ctx, id, 'expired')

/**
 * Terminates a session, so that later commands for it have no effect, and passes its locks to the next
 * waiters.
 */
export function terminate(state: Draft, ctx: LockContext, id: string, reason: SessionEnd): void {
  ctx.allowGrowth()

  const session = state.sessions.get(id) as SessionRecord
  state.sessions.delete(id)

  // The lock delay applies only if the client did not close the session itself.
  state.ended.set(id, reason === 'closed' ? { ...session, lockDelayMs: 0 } : session)
  addToCounter(state.sessionsByClient, session.client, -1)

  ctx.cancel(sessionTimer(id))
  ctx.emit({ type: 'session-ended', session: id, reason })
  clearSession(state, id, ctx)
}

/** Removes an ended session's requests. A timer continues work that is too much for one log entry. */
export function clearSession(state: Draft, id: string, ctx: LockContext): void {
  const session = state.ended.get(id) as SessionRecord
  const { client, lockDelayMs } = session

  for (const request of listSessionRequests(state, id)) {
    if (!hasBudget(state, ctx, 'served')) {
      ctx.schedule(sessionTimer(id), { afterMs: 0 }, 'clearSession', id)
      return
    }

    // `grantNext` may have dropped this request already.
    if (!state.requests.has(requestKey(id, request.id))) continue
    countWork(state, ctx, 'served', request.wants.length)

    if (request.tokens === null) {
      dropWaiter(state, ctx, request, 'session-ended')
    } else {
      revoke(state, ctx, request, 'session-ended', lockDelayMs)
    }
    grantNext(state, ctx, locksOf(request))
  }

  state.ended.delete(id)
  charge(state, client, -estimateSessionBytes(id, session))
}

/** Takes a granted request's locks away, blocks them for `lockDelayMs`, and notifies the client. */
export function revoke(
  state: Draft,
  ctx: LockContext,
  request: Request,
  reason: 'session-ended' | 'forced',
  lockDelayMs: number,
): void {
  const { session, id } = request
  const sessions = state.sessions.has(session) ? state.sessions : state.ended
  const record = sessions.get(session) as SessionRecord
  sessions.set(session, { ...record, losses: record.losses + 1 })

  removeHolder(state, request)
  if (lockDelayMs > 0) {
    for (const lock of locksOf(request)) delayLock(state, ctx, lock, ctx.now + lockDelayMs, record.client)
  }

  ctx.emit({ type: 'lost', session, id, reason })
}

const clampTtlMs = ({ settings }: Draft, ttlMs: number): number =>
  Math.round(Math.min(Math.max(ttlMs, settings.ttlMsMin), settings.ttlMsMax))

/** Rejects durations that would be clamped, because a holder may rely on exactly the time it asked for. */
function checkDurations({ settings }: Draft, { ttlMs, lockDelayMs }: OpenSessionInput): void {
  checkDuration('ttlMs', ttlMs, {
    min: settings.ttlMsMin,
    max: settings.ttlMsMax,
    setting: 'ttlMsMin and ttlMsMax',
  })
  checkDuration('lockDelayMs', lockDelayMs, {
    min: 0,
    max: settings.lockDelayMsMax,
    setting: 'lockDelayMsMax',
  })
}

interface DurationRange {
  readonly min: number
  readonly max: number
  readonly setting: string
}

function checkDuration(field: string, ms: number | null, { min, max, setting }: DurationRange): void {
  if (ms !== null && (ms < min || ms > max)) {
    reject(
      'bad-request',
      `${field} must be from ${min} to ${max} (got ${ms}). Operators can change this with ${setting}`,
    )
  }
}

function createSession(state: Draft, input: OpenSessionInput, ctx: LockContext): SessionRecord {
  const { client, application = null, lockDelayMs } = input
  const ttlMs = input.ttlMs === null ? ctx.leaseMs : input.ttlMs
  for (const durationMs of [ttlMs, lockDelayMs]) {
    if (!Number.isFinite(durationMs) || durationMs < 0) {
      reject('bad-request', `ttlMs and lockDelayMs must be numbers of at least 0 (got ${durationMs})`)
    }
  }

  const grantedTtlMs = clampTtlMs(state, ttlMs)
  return {
    client,
    application,
    revision: ctx.revision,
    ttlMs: grantedTtlMs,
    hasDefaultTtl: input.ttlMs === null,
    expiresAtMs: ctx.now + grantedTtlMs,
    losses: 0,
    generation: 0,
    lockDelayMs: Math.round(Math.min(lockDelayMs, state.settings.lockDelayMsMax)),
  }
}

function checkSessionLimits(state: Draft, id: string, session: SessionRecord, ctx: LockContext): void {
  const { client } = session
  const { sessions, settings } = state
  const { sessionsMax, sessionsPerClientMax } = settings

  if (sessions.size >= sessionsMax) {
    reject('too-many-sessions', `There are already ${sessionsMax} sessions (sessionsMax): try again later`)
  }
  const sessionCount = state.sessionsByClient.get(client) ?? 0
  if (sessionCount >= sessionsPerClientMax) {
    reject('too-many-sessions', `'${client}' already has ${sessionsPerClientMax} sessions: close some first`)
  }
  checkBytes(state, client, estimateSessionBytes(id, session), ctx)
}

const leaseOf = ({ ttlMs, expiresAtMs }: SessionRecord): SessionLease => ({ ttlMs, expiresAtMs })
