// `POST /batch`: several short calls in one request. The batch is authenticated once. Each call then goes directly to its
// operation, with its own permissions, limits, deadline, idempotency key, audit, metrics and response.
//
// A call that needs more of HTTP is not run: one with a query, an unknown path or an invalid body. Its client sends it
// alone. So a batch never has to imitate the router or its errors.

import { batchLimits, type CallResponse } from '@quorate/client/base'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import type { Dispatcher, DispatcherOptions } from '../../dispatch/dispatcher.ts'
import type { Failures } from '../../dispatch/failures.ts'
import { formatFailure } from '../../dispatch/failures.ts'
import type { Target } from '../../dispatch/services.ts'
import { strict } from '../../service/schemas.ts'
import { findClient } from './bound-clients.ts'
import type { ObserveRequest } from './metrics.ts'
import { createJsonParsers } from './read-requests.ts'
import { HttpPeer, readCall } from './requests.ts'
import { failures, type Routes } from './schemas.ts'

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

interface BatchOptions extends Pick<DispatcherOptions, 'scheduler' | 'failures'> {
  readonly observe: ObserveRequest
}

export function batchRoute(app: Routes, dispatcher: Dispatcher, options: BatchOptions): void {
  const { scheduler, observe } = options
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
    const { method, path, headers = {} } = given
    const peer = new HttpPeer(reply)
    const target = dispatcher.targets.get(path)
    // The connection is closed if the client has gone, or if its credential was revoked.
    if (target === undefined || method !== 'POST' || reply.request.raw.socket.destroyed) return 'not-run'
    // The target's service may know a user's token, too. It decides when the call comes alone.
    if (!isBatchable(target) || dispatcher.isForeignUser(target, peer.identity)) return 'not-run'
    const parsed = parseBody(reply.request, given, target.inputBytesMax)
    if (parsed === null) return 'not-run'
    const respond = (status: number, json: string | Buffer): CallResponse => {
      observe(method, path, status, reply.elapsedTime)
      return json.length > responseLengthMax ? 'response-too-long' : [status, `${json}`]
    }
    try {
      const run = dispatcher.prepare(target, peer, () =>
        readCall(peer, { headers, query: {}, body: parsed.body }),
      )
      return respond(200, (await run()) as string | Buffer)
    } catch (error) {
      return respond(...encodeFailure(options.failures, error))
    }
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
      config: { role: 'reader', prefixes: 'scoped', findUserSources: () => dispatcher.findUserSources() },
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

/** Stateless services may need no token or no majority, which a batch does. Only the cluster time is an exception. */
const isBatchable = ({ newest, service }: Target): boolean =>
  newest.kind !== 'watches' && (service.versions[0].machine !== undefined || newest.admitsAllUsers === true)

function encodeFailure(failures: Failures, error: unknown): [status: number, json: string] {
  const failure = failures.describe(error)
  try {
    return [failure.status, JSON.stringify(formatFailure(failure))]
  } catch (bug) {
    // An error whose details are not JSON must not fail the other calls.
    return encodeFailure(failures, bug)
  }
}
