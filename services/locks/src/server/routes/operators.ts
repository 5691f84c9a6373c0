// Routes for operators. Each change through them leaves an audit record.

import { allow, failures, idempotencyHeaders, nothing, type Routes, Scope, stale } from '@quorate/server'
import { ordinal } from '../../machine/state.ts'
import { audit, forced, forceReleaseBody, groupConfig, pausedBody, sessionPath } from '../schemas.ts'
import type { LockNode } from '../waits.ts'
import { auditQuery } from './pagination.ts'

export function operatorRoutes(app: Routes, node: LockNode): void {
  endRoutes(app, node)
  pauseRoute(app, node)
  readRoutes(app, node)
}

function endRoutes(app: Routes, node: LockNode): void {
  app.post(
    '/operator/force-release',
    {
      schema: {
        summary: 'Takes the given lock from its holders, and all locks that they acquired together with it',
        body: forceReleaseBody,
        headers: idempotencyHeaders,
        response: { 200: forced, ...failures },
      },
      ...allow('operator', 'scoped'),
      audit: ['lock'],
    },
    (request) => {
      const { body, identity } = request
      new Scope(identity, 'locks').check(body.lock)
      return node.submitFor(request).forceRelease({ ...body, by: identity.name })
    },
  )

  app.delete(
    '/operator/sessions/:session',
    {
      schema: {
        summary: 'Ends a session of any client',
        params: sessionPath,
        headers: idempotencyHeaders,
        response: { 204: nothing, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    async (request, reply) => {
      const { params, identity } = request
      await node.submitFor(request).endSession({ ...params, by: identity.name })
      return reply.code(204).send()
    },
  )
}

function pauseRoute(app: Routes, node: LockNode): void {
  app.put(
    '/operator/paused',
    {
      schema: {
        summary: 'Pauses or resumes all grants',
        body: pausedBody,
        headers: idempotencyHeaders,
        response: { 204: nothing, ...failures },
      },
      ...allow('operator', 'unrestricted'),
      audit: ['paused'],
    },
    async (request, reply) => {
      const { body, identity } = request
      await node.submitFor(request).pause({ ...body, by: identity.name })
      return reply.code(204).send()
    },
  )
}

function readRoutes(app: Routes, node: LockNode): void {
  app.get(
    '/operator/audit',
    {
      schema: {
        summary: 'Lists the actions of operators, the oldest first',
        querystring: auditQuery,
        response: { 200: audit, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    async ({ query: { stale: isStale, after, limit } }) => {
      const records = await node.look(isStale, (state) =>
        [...state.audit.range({ from: ordinal(after + 1), limit })].map(([key, record]) => ({
          number: Number.parseInt(key, 16),
          ...record,
        })),
      )
      return { records, after: records.length === limit ? (records[limit - 1]?.number ?? null) : null }
    },
  )

  app.get(
    '/operator/config',
    {
      schema: {
        summary: 'Shows what all nodes share: limits, and whether grants are paused',
        querystring: stale,
        response: { 200: groupConfig, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query }) => node.look(query.stale, ({ config, paused }) => ({ config, paused })),
  )
}
