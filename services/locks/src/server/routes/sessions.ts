// Routes that open, renew, close and show sessions.

import { createHash, randomUUID } from 'node:crypto'
import { shortSessionWarning } from '@quorate/client/base'
import { allow, failures, idempotencyHeaders, nothing, type Routes, Scope, stale } from '@quorate/server'
import { Renewals } from '../renewals.ts'
import { lease, openedSession, sessionBody, sessionDetails, sessionList, sessionPath } from '../schemas.ts'
import { sessionName } from '../session-names.ts'
import { listSession, showSession } from '../state-info.ts'
import type { LockNode } from '../waits.ts'
import { pageOf, pageQuery } from './pagination.ts'

export function sessionRoutes(app: Routes, node: LockNode): void {
  changeRoutes(app, node)
  readRoutes(app, node)
}

function changeRoutes(app: Routes, node: LockNode): void {
  const submit = async (sessions: readonly string[]) => node.submit.keepAlive(sessions)
  // Renewals wait 300 ms for others, and then share one command. A client waits for the answer for at most a fifth of
  // its `ttlMs`. So renewals of short sessions wait only 50 ms.
  const [soon, later] = [new Renewals(50, submit), new Renewals(300, submit)]
  const renewalsFor = (session: string): Renewals =>
    (node.state.sessions.get(session)?.ttlMs ?? 0) < 5_000 ? soon : later
  app.post(
    '/sessions',
    {
      schema: {
        summary: 'Opens a session. A repeated id returns the existing session',
        body: sessionBody,
        headers: idempotencyHeaders,
        response: { 201: openedSession, ...failures },
      },
      ...allow('client', 'nameless'),
    },
    async (request, reply) => {
      const { identity, headers, body } = request
      const { id = makeId(headers['idempotency-key']), program = null, ttlMs = null, lockDelayMs } = body
      const session = sessionName(identity, id)
      const input = { id: session, client: identity.name, program, ttlMs, lockDelayMs, isExact: true }
      const opened = await node.submitFor(request).openSession(input)
      const { failureDetectionMs, leaseMs: defaultTtlMs } = node.replica.status
      const outage = { failureDetectionMs, defaultTtlMs }
      const warning = shortSessionWarning(outage, opened.ttlMs) ?? undefined
      return reply.code(201).send({ session, ...opened, ...outage, warning })
    },
  )

  app.put(
    '/sessions/:session/alive',
    {
      schema: {
        summary: 'Renews a session, so that it does not expire',
        params: sessionPath,
        response: { 200: lease, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    ({ params: { session } }, reply) => renewalsFor(session).renew(session, reply.raw),
  )

  app.delete(
    '/sessions/:session',
    {
      schema: {
        summary: 'Closes a session, which releases all its locks',
        params: sessionPath,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    async ({ params }, reply) => {
      await node.submit.closeSession(params.session)
      return reply.code(204).send()
    },
  )
}

/** All copies of a request with an idempotency key must submit the same id. */
const makeId = (key: string | undefined): string =>
  key === undefined ? randomUUID() : createHash('sha256').update(key).digest('hex').slice(0, 32)

function readRoutes(app: Routes, node: LockNode): void {
  app.get(
    '/sessions',
    {
      schema: {
        summary: 'Lists all sessions, sorted by name',
        querystring: pageQuery,
        response: { 200: sessionList, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query, identity }) =>
      node.look(query.stale, (state) => {
        // No prefix admits sessions. So this scope has all names, or none.
        const { entries, after } = pageOf(new Scope(identity, 'sessions'), state.sessions, query)
        return { sessions: entries.map(([session, each]) => listSession(session, each)), after }
      }),
  )

  app.get(
    '/sessions/:session',
    {
      schema: {
        summary: 'Shows a session with the locks that it holds and waits for',
        params: sessionPath,
        querystring: stale,
        response: { 200: sessionDetails, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ params, query }) => node.look(query.stale, (state) => showSession(state, params.session)),
  )
}
