// `POST /batch`: several short calls in one request. They share only the identity of the client. Each has its own
// permissions, limits, deadline, idempotency key and answer.

import type { IncomingMessage } from 'node:http'
import { batchLimits, type CallAnswer } from '@quorate/client/base'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { findClient } from '../bounds/bound-clients.ts'
import type { Turns } from '../bounds/turns.ts'
import { RequestError } from '../http/failures.ts'
import { failures, type Routes, strict } from '../http/schemas.ts'
import type { ServiceNode } from '../node/service-node.ts'
import { CallRequest, CallResponse, findBatch } from './call.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    isBatchable?: boolean
  }
}

/** Calls of all batches that a node keeps at a time. With the limit for answers, this bounds their memory. */
export const openCallsMax = 2_048

/** A longer answer is dropped. Otherwise, a few short requests could make the node keep gigabytes. */
export const answerLengthMax = 8_192

const header = z
  .string()
  .regex(/^[ -~]*$/, 'must have only printable ASCII characters')
  .optional()

const call = strict({
  method: z.enum(['GET', 'POST', 'PUT', 'PATCH', 'DELETE']),
  path: z
    .string()
    .max(batchLimits.callLengthMax)
    .regex(/^\//, 'must begin with a slash')
    .refine((path) => /^[!-~]*$/.test(path), 'must be percent-encoded')
    .describe('Path with its query'),
  headers: strict({
    'content-type': header,
    'idempotency-key': header,
    'quorate-deadline': header,
    'if-match': header,
    'if-none-match': header,
  }).optional(),
  body: z
    .string()
    .regex(/^\P{Cs}*$/u, 'must not contain half of a surrogate pair')
    .optional(),
  bodyBase64: z.base64().optional().describe('A body of bytes, in place of body'),
}).refine(
  ({ body, bodyBase64 }) => body === undefined || bodyBase64 === undefined,
  'give body or bodyBase64, not both',
)

const answer = z.union([
  z.tuple([z.int().describe('Status'), z.string().describe('Body')]).readonly(),
  z.literal('not-run').describe('The node has too many calls of batches. Send this one alone'),
  z.literal('answer-too-long').describe('The call was run. For its answer, send it again alone'),
])

/** Call this before adding other hooks and routes. */
export function restrictBatches(app: FastifyInstance): void {
  app.addHook('onRoute', (route) => {
    if (route.batchable) route.config = { ...route.config, isBatchable: true }
  })
  app.addHook('onRequest', (request, _, done) => {
    if (findBatch(request) === null || request.is404 || request.routeOptions.config.isBatchable) return done()
    done(
      new RequestError(
        400,
        'bad-request',
        `${request.method} ${request.url} must be sent alone, not in a batch`,
      ),
    )
  })
}

export function batchRoute(app: Routes, node: ServiceNode, turns: Turns): void {
  let openCalls = 0
  const run = (
    batch: FastifyRequest,
    { method, path, headers = {}, body, bodyBase64 }: z.output<typeof call>,
  ) =>
    new Promise<CallAnswer>((resolve) =>
      turns.run(findClient(batch), 'begin', () => {
        // The client has gone, or its credential was revoked.
        if (batch.raw.socket.destroyed) return resolve('not-run')
        const text = body ?? bodyBase64
        const bytes =
          text === undefined ? undefined : Buffer.from(text, body === undefined ? 'base64' : 'utf8')
        const request = new CallRequest(batch, { method, url: path, headers, body: bytes })
        const response = new CallResponse(request, (status, answer) =>
          resolve(answer.length > answerLengthMax ? 'answer-too-long' : [status, answer]),
        )
        app.routing(request as unknown as IncomingMessage, response)
      }),
    )

  app.post(
    '/batch',
    {
      schema: {
        summary: 'Runs several short calls at once, in no particular order, and returns the answer of each',
        body: strict({ calls: z.array(call).max(batchLimits.callsMax) }),
        response: { 200: z.object({ answers: z.array(answer) }), ...failures },
      },
      // A character has at most three bytes.
      bodyLimit: 4 * batchLimits.lengthMax,
      config: { role: 'reader', prefixes: 'scoped', admitsUsers: true },
    },
    async (request, reply) => {
      const { calls } = request.body
      if (openCalls + calls.length > openCallsMax) return { answers: calls.map(() => 'not-run' as const) }
      openCalls += calls.length
      let isOpen = true
      const release = (): void => {
        if (isOpen) openCalls -= calls.length
        isOpen = false
      }
      // Once the client has gone, fastify does not end a call whose handler returns nothing.
      reply.raw.once('close', () => isOpen && setTimeout(release, node.limits.deadlineMs).unref())
      return { answers: await Promise.all(calls.map((each) => run(request, each))).finally(release) }
    },
  )
}
