// The REST routes under `/keys/KEY`. Unlike the JSON operations, they take a value as the raw request body,
// which suits curl. A key's revision is its ETag, so `If-Match` and `If-None-Match` make a write conditional.

import { RequestError } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import {
  allow,
  conditionOf,
  failures,
  idempotencyHeaders,
  type Routes,
  stale,
  tagOf,
} from '@quorate/server/http'
import type { FastifyRequest } from 'fastify'
import { z } from 'zod'
import { requestBytesLimit } from '../machine/settings.ts'
import type { DeleteInput } from '../machine/single-keys.ts'
import { encodeKey, toValue } from '../machine/state.ts'
import { toCaller } from './key-scope.ts'
import { checkValueSize, describeValueLimit, type StoreHost } from './key-value-store.ts'
import { findEntry } from './pages.ts'
import {
  expiresAtMs,
  hasNoLeaseConflict,
  keepLeaseDescription,
  key,
  keyValue,
  leaseConflictMessage,
  modRevision,
  toTtl,
  ttlMsMax,
} from './schemas.ts'

/** The key is everything after `/keys/`, so its slashes need not be escaped. */
const keyPath = strict({ '*': key })

const ttlMs = z.coerce
  .number()
  .int()
  .min(1)
  .max(ttlMsMax)
  .describe('Time until the key expires, in milliseconds')

const keepLease = z.stringbool().default(false).describe(keepLeaseDescription)

/** A request without a body puts an empty value. */
const rawBody = z.preprocess((body) => body ?? Buffer.alloc(0), z.custom<Buffer>().meta({ type: 'string' }))

const writeResult = z.object({ key: z.string(), revision: modRevision })

/** Extracts the fields that all writes have in common. */
function parseTarget({
  params,
  headers,
  identity,
}: FastifyRequest<{ Params: { '*': string } }>): DeleteInput {
  return { key: encodeKey(params['*']), condition: conditionOf(headers), caller: toCaller(identity) }
}

/** @param app a scope without other routes, because its body parsers are replaced */
export function addKeyRoutes(app: Routes, host: StoreHost): void {
  // The content type is ignored, because `curl -d` labels every body as a form.
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_, body, done) => done(null, body))

  addGetRoute(app, host)
  addPutRoute(app, host)
  addRenewRoute(app, host)
  addDeleteRoute(app, host)
}

function addGetRoute(app: Routes, { node, run }: StoreHost): void {
  app.get(
    '/keys/*',
    {
      schema: {
        summary: 'Returns a key, with its revision as the entity tag',
        params: keyPath,
        querystring: stale,
        response: { 200: keyValue, ...failures },
      },
      ...allow('reader', { keys: '*' }),
    },
    async ({ params: { '*': key } }, reply) => {
      // The read may be repeated if the client is not yet ready to receive the response.
      await reply.type('application/json').sendRepeatable(async () => {
        const entry = await run(reply, (call) => call.read((state) => findEntry(node.replica, state, key)))
        if (entry === null) throw new RequestError(404, 'not-found', `There is no key '${key}'`)

        reply.header('etag', tagOf(entry.revision))
        return { toJSON: () => entry }
      })
      return reply
    },
  )
}

function addPutRoute(app: Routes, { node, run }: StoreHost): void {
  app.put(
    '/keys/*',
    {
      schema: {
        summary: 'Sets the value of a key to the body. With ttlMs, the key expires',
        consumes: ['text/plain'],
        params: keyPath,
        querystring: strict({ ttlMs: ttlMs.optional(), keepLease }).refine(
          hasNoLeaseConflict,
          leaseConflictMessage,
        ),
        body: rawBody,
        headers: idempotencyHeaders,
        response: { 200: writeResult, 201: writeResult, ...failures },
      },
      bodyLimit: requestBytesLimit,
      config: {
        ...allow('client', { keys: '*' }).config,
        explainTooLarge: () => (node.isReadable ? describeValueLimit(node.state) : undefined),
      },
    },
    async (request, reply) => {
      const { params, query, body } = request
      const key = params['*']
      checkValueSize(node, body)

      const put = { ...parseTarget(request), value: toValue(body), ttlMs: toTtl(query) }
      const { revision, created } = await run(reply, ({ submit }) => submit.put(put))

      reply.code(created ? 201 : 200).header('etag', tagOf(revision))
      return { key, revision }
    },
  )
}

function addRenewRoute(app: Routes, { run }: StoreHost): void {
  app.patch(
    '/keys/*',
    {
      schema: {
        summary: 'Renews the lease of a key. Its revision stays',
        params: keyPath,
        querystring: strict({ ttlMs }),
        headers: idempotencyHeaders,
        response: { 200: writeResult.extend({ expiresAtMs }), ...failures },
      },
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const { params, query } = request
      const key = params['*']
      const result = await run(reply, ({ submit }) =>
        submit.renew({ ...parseTarget(request), ttlMs: query.ttlMs }),
      )
      return reply.header('etag', tagOf(result.revision)).send({ key, ...result })
    },
  )
}

function addDeleteRoute(app: Routes, { run }: StoreHost): void {
  app.delete(
    '/keys/*',
    {
      schema: {
        summary: 'Deletes a key',
        params: keyPath,
        headers: idempotencyHeaders,
        response: { 200: writeResult, ...failures },
      },
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const key = request.params['*']
      const result = await run(reply, ({ submit }) => submit.delete(parseTarget(request)))
      return { key, ...result }
    },
  )
}
