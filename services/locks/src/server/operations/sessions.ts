// The operations that open, renew, close and inspect sessions, and the watch that tells a client when it has
// lost a lock.

import { createHash, randomUUID } from 'node:crypto'
import { shortSessionWarning } from '@quorate/client/internal/shared'
import { pageFields, pageOf } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import type { LockEvent } from '../../machine/events.ts'
import { nameSchema } from '../../machine/names.ts'
import { applicationLengthMax } from '../../machine/sessions.ts'
import { countRequests } from '../../machine/state.ts'
import { checkOwner, checkReader, define, sessionName } from '../define.ts'
import { application, milliseconds, prefix, session, tokens, value, want } from '../schemas.ts'
import { showSession } from '../state-info.ts'

const chosenIdLengthMax = 60
const derivedIdLength = 32

/** Beyond this many losses in one update, the client is told to check its requests instead. */
const lossesMax = 256

const lease = z.object({
  ttlMs: z.number(),
  expiresAtMs: z.number().describe('Cluster time until which the session lasts at least'),
})

const sessionInfo = z
  .object({
    session: z.string(),
    client: z.string(),
    application,
    ...lease.shape,
    lockDelayMs: z.number(),
    requests: z.number().describe('Number of its requests, whether they hold locks or wait'),
  })
  .meta({ title: 'SessionInfo', description: 'A session in a list' })

const request = z.object({
  id: z.string(),
  owner: z.string(),
  wants: z.array(want),
  value,
  tokens: tokens.nullable().describe('Fencing tokens by lock, or `null` while the request waits'),
})

/** Derives the id from the idempotency key if there is one, because every retry must submit the same id. */
function generateSessionId(idempotencyKey: string | undefined): string {
  if (idempotencyKey === undefined) return randomUUID()
  return createHash('sha256').update(idempotencyKey).digest('hex').slice(0, derivedIdLength)
}

export const sessionCommands = {
  openSession: define.command({
    summary: 'Opens a session. A repeated id returns the existing session',
    role: 'client',
    names: 'scoped',
    input: strict({
      id: nameSchema(chosenIdLengthMax).optional().describe('Default: a random id'),
      application: nameSchema(applicationLengthMax)
        .optional()
        .describe('Names the holder to people, such as `backup.sh on web1`'),
      ttlMs: milliseconds
        .optional()
        .describe('The default follows the timeouts of Corosync, and each renewal names it'),
      lockDelayMs: milliseconds
        .default(0)
        .describe('How long the locks stay blocked after the session expires or an operator closes it'),
    }).prefault({}),
    result: lease.extend({
      session: z.string(),
      defaultTtlMs: z.number().describe('TTL that survives the failure of another host'),
      failureDetectionMs: z
        .number()
        .describe('How long nobody can renew a session when a host dies; 0 if unknown'),
      warning: z
        .string()
        .optional()
        .describe('Present if `ttlMs` is too short to survive the failure of a host'),
    }),
    async run(
      { id, application = null, ttlMs = null, lockDelayMs },
      { identity, idempotencyKey, node, submit },
    ) {
      const session = sessionName(identity, id ?? generateSessionId(idempotencyKey))
      const input = { id: session, client: identity.name, application, ttlMs, lockDelayMs, isExact: true }
      const opened = await submit.openSession(input)

      const { failureDetectionMs, leaseMs: defaultTtlMs } = node.replica.status
      const failoverTimes = { failureDetectionMs, defaultTtlMs }
      return {
        session,
        ...opened,
        ...failoverTimes,
        warning: shortSessionWarning(failoverTimes, opened.ttlMs) ?? undefined,
      }
    },
  }),

  keepAlive: define.command({
    summary: 'Renews a session, so that it does not expire',
    role: 'client',
    names: 'scoped',
    idempotent: true,
    input: strict({ session }),
    result: lease,
    run({ session }, call) {
      checkOwner(call.identity, session)

      const renewals = call.context(session)
      return renewals.renew(session, call)
    },
  }),

  closeSession: define.command({
    summary: 'Closes a session, which releases all its locks',
    role: 'client',
    names: 'scoped',
    idempotent: true,
    input: strict({ session }),
    result: z.void(),
    run({ session }, call) {
      checkOwner(call.identity, session)
      return call.submit.closeSession(session)
    },
  }),
}

export const sessionQueries = {
  sessions: define.query({
    summary: 'Lists all sessions, sorted by name',
    role: 'operator',
    input: strict({ prefix, ...pageFields }).prefault({}),
    result: pageOf(sessionInfo),
    run: (page, call) =>
      call.page(
        page,
        ({ sessions }) => sessions.prefix(page.prefix),
        (record, session, state) => ({ session, ...record, requests: countRequests(state, session) }),
      ),
  }),

  session: define.query({
    summary: 'Shows a session with the locks that it holds and waits for',
    role: 'reader',
    names: 'scoped',
    input: strict({ session }),
    result: sessionInfo
      .extend({ requestList: z.array(request) })
      .meta({ title: 'SessionDetails', description: 'A session with its requests' }),
    run({ session }, call) {
      checkReader(call.identity, session)
      return call.read((state) => showSession(state, session))
    },
  }),
}

export const sessionWatches = {
  losses: define.watch({
    summary:
      'Reports the locks that a session loses, and its end. After `check`, read the status of its requests',
    role: 'reader',
    names: 'scoped',
    input: strict({ session }),
    result: z.discriminatedUnion('type', [
      z.object({ type: z.literal('check') }),
      z.object({ type: z.literal('lost'), id: z.string(), reason: z.enum(['session-ended', 'forced']) }),
      z.object({
        type: z.literal('session-ended'),
        reason: z.enum(['closed', 'expired', 'ended-by-operator']),
      }),
    ]),
    open({ session }, call) {
      checkReader(call.identity, session)

      return ({ sessions, ended }, since) => {
        // Reading the session's record subscribes the watch to it, and every loss changes that record.
        sessions.get(session)
        ended.get(session)
        if (since === null) return [{ type: 'check' as const }]

        const losses = collectLosses(since.entries(), session)
        return losses.length > lossesMax ? [{ type: 'check' as const }] : losses
      }
    },
  }),
}

type Loss = Extract<LockEvent, { type: 'lost' | 'session-ended' }>

function collectLosses(entries: Iterable<{ readonly events: readonly unknown[] }>, session: string): Loss[] {
  const losses: Loss[] = []

  for (const { events } of entries) {
    for (const event of events as readonly LockEvent[]) {
      if (event.session !== session) continue
      if (event.type === 'lost' || event.type === 'session-ended') losses.push(event)
    }
  }
  return losses
}
