// `POST /batch`: several short calls in one request. The batch is authenticated once. Each call then goes directly to its
// operation, with its own permissions, limits, deadline, idempotency key, audit, metrics and response.
//
// A call that needs more of HTTP is not run: one with a query, an unknown path or an invalid body. Its client sends it
// alone. So a batch never has to imitate the router or its errors.

import { batchLimits, type CallResponse } from '@quorate/client/base'
import type { FastifyReply, FastifyRequest, RouteOptions } from 'fastify'
import { z } from 'zod'
import { checkUnrestricted } from '../../access/prefixes.ts'
import { checkRole } from '../../access/rules.ts'
import { isForeignUser } from '../../access/users.ts'
import type { ObserveRequest } from '../../admin/monitoring/metrics.ts'
import { type Audit, auditRoute, type RouteAudit } from '../../dispatch/audit.ts'
import type { FairScheduler } from '../../overload/fair-scheduler.ts'
import { bodyBytesMax } from '../../overload/limits.ts'
import { findClient } from './bound-clients.ts'
import { describeFailure } from './failures.ts'
import { type CallRequest, createJsonParsers } from './read-requests.ts'
import { failures, type Routes, strict } from './schemas.ts'

/** Checks a call, and returns the function that runs it. That function returns the JSON of the response. */
export type PrepareCall = (request: CallRequest) => (reply: FastifyReply) => Promise<string | Buffer>

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Admits the route to batches, which bypass its hooks, schemas and handler. */
    prepareCall?: PrepareCall | undefined
  }
}

/** Calls of all batches that a node keeps at a time. With the limit for responses, this bounds their memory. */
export const openCallsMax = 2_048

/** A longer response is dropped. Otherwise, a few short requests could make the node keep gigabytes. */
export const responseLengthMax = 8_192

const header = z.string().optional()

const call = strict({
  method: z.enum(['GET', 'POST']),
  path: z.string().describe('Path of a command or a query'),
  headers: strict({
    'content-type': header,
    'idempotency-key': header,
    'quorate-deadline': header,
  }).optional(),
  body: z.string().optional(),
})

/** zod checks the length of a list only after it has described each invalid item. */
const cutCalls = (calls: unknown): unknown =>
  Array.isArray(calls) ? calls.slice(0, batchLimits.callsMax + 1) : calls

const responseSchema = z.union([
  z.tuple([z.int().describe('Status'), z.string().describe('Body')]).readonly(),
  z.literal('not-run').describe('The node is busy, or cannot run this call in a batch. Send it alone'),
  z.literal('response-too-long').describe('The call was run. For its response, send it again alone'),
])

interface BatchOptions {
  readonly scheduler: FairScheduler
  readonly audit: Audit
  readonly observe: ObserveRequest
}

/** A route that may be called in a batch. */
interface Target {
  readonly prepare: PrepareCall
  readonly audit: RouteAudit | null
  readonly route: RouteOptions
}

/** Call this before adding the routes that batches may call. */
export function batchRoute(app: Routes, { scheduler, audit, observe }: BatchOptions): void {
  const targets = new Map<string, Target>()
  app.addHook('onRoute', (route) => {
    const prepare = route.config?.prepareCall
    if (prepare)
      targets.set(`${route.method} ${route.url}`, { prepare, audit: auditRoute(audit, route), route })
  })
  const parsers = createJsonParsers(app)

  /** Returns `null` unless the body is absent, or is valid JSON within the limit. */
  function parseBody(batch: FastifyRequest, { headers, body = '' }: z.output<typeof call>, bytesMax: number) {
    const type = headers?.['content-type']
    let parsed: { readonly body: unknown } | null =
      type === undefined && body === '' ? { body: undefined } : null
    if (Buffer.byteLength(body) <= bytesMax)
      parsers.get(type ?? '')?.(batch, body, (error, body) => {
        parsed = error === null ? { body } : null
      })
    return parsed
  }

  async function dispatch(reply: FastifyReply, given: z.output<typeof call>): Promise<CallResponse> {
    const { method, path: url, headers = {} } = given
    const { identity, ip, raw, log, server } = reply.request
    const target = targets.get(`${method} ${url}`)
    // The connection is closed if the client has gone, or if its credential was revoked.
    if (target === undefined || raw.socket.destroyed) return 'not-run'
    const { config = {}, bodyLimit = bodyBytesMax } = target.route
    // The target's service may know the token, too. It decides when the call comes alone.
    if (isForeignUser(identity, config)) return 'not-run'
    const parsed = parseBody(reply.request, given, bodyLimit)
    if (parsed === null) return 'not-run'
    const { body } = parsed
    const routeOptions = { config, bodyLimit }
    const request = { identity, ip, raw, log, server, routeOptions, method, url, query: {}, headers, body }
    const [status, json] = await run(target, request, reply)
    target.audit?.finish(request, status)
    observe(method, url, status, reply.elapsedTime)
    return json.length > responseLengthMax ? 'response-too-long' : [status, `${json}`]
  }

  let openCalls = 0
  app.post(
    '/batch',
    {
      schema: {
        summary: 'Runs several short calls concurrently, and returns the response of each',
        body: strict({ calls: z.preprocess(cutCalls, z.array(call).max(batchLimits.callsMax)) }),
        response: { 200: z.object({ responses: z.array(responseSchema) }), ...failures },
      },
      // A character has at most three bytes.
      bodyLimit: 4 * batchLimits.lengthMax,
      config: { role: 'reader', prefixes: 'scoped', users: 'any' },
    },
    async (request, reply) => {
      const { calls } = request.body
      if (openCalls + calls.length > openCallsMax) return { responses: calls.map(() => 'not-run' as const) }
      openCalls += calls.length
      const client = findClient(request)
      const responses = calls.map((each) => scheduler.call(client, 'begin', () => dispatch(reply, each)))
      try {
        return { responses: await Promise.all(responses) }
      } finally {
        openCalls -= calls.length
      }
    },
  )
}

async function run(
  { prepare, audit }: Target,
  request: CallRequest,
  reply: FastifyReply,
): Promise<[status: number, json: string | Buffer]> {
  const { role, prefixes } = request.routeOptions.config
  try {
    checkRole(request.identity, role ?? 'operator')
    if (prefixes === 'unrestricted') checkUnrestricted(request.identity, 'This request')
    const respond = prepare(request)
    audit?.start(request)
    return [200, await respond(reply)]
  } catch (error) {
    return encodeFailure(error, request)
  }
}

function encodeFailure(error: unknown, request: CallRequest): [status: number, json: string] {
  const { status, body } = describeFailure(error, request)
  try {
    return [status, JSON.stringify(body)]
  } catch (bug) {
    // An error whose details are not JSON must not fail the other calls.
    return encodeFailure(bug, request)
  }
}
