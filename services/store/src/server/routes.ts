// The routes `/keys/KEY`. Unlike the operations, they let curl send a value as it is, and use HTTP's
// conditions.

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
import { encodeKey } from '../machine/state.ts'
import { callerOf } from './key-scope.ts'
import type { StoreHost } from './key-value-store.ts'
import { checkValue } from './key-value-store.ts'
import { findEntry } from './pages.ts'
import {
  expiresAtMs,
  hasOneLease,
  keepLeaseMeaning,
  key,
  keyValue,
  leaseRule,
  modRevision,
  ttlMsMax,
} from './schemas.ts'

/** The key is the rest of the path, whose slashes need not be encoded. */
const keyPath = strict({ '*': key })

const ttlMs = z.coerce
  .number()
  .int()
  .min(1)
  .max(ttlMsMax)
  .describe('Time until the key expires, in milliseconds')

const keepLease = z.stringbool().default(false).describe(keepLeaseMeaning)

/** A request without a body puts an empty value. */
const value = z.preprocess((given) => given ?? Buffer.alloc(0), z.custom<Buffer>().meta({ type: 'string' }))

const changed = z.object({ key: z.string(), revision: modRevision })

const readTarget = ({
  params,
  headers,
  identity,
}: FastifyRequest<{ Params: { '*': string } }>): DeleteInput => ({
  key: encodeKey(params['*']),
  condition: conditionOf(headers),
  caller: callerOf(identity),
})

/** @param app must have no other routes, because this replaces its parsers */
export function addKeyRoutes(app: Routes, { node, run }: StoreHost): void {
  // A value has any content type, because `curl -d` announces a form.
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_, body, done) => done(null, body))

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
      await reply.type('application/json').sendRepeatable(async () => {
        const found = await run(reply, (call) => call.read((state) => findEntry(node.replica, state, key)))
        if (found === null) throw new RequestError(404, 'not-found', `There is no key '${key}'`)
        reply.header('etag', tagOf(found.revision))
        return { toJSON: () => found }
      })
      return reply
    },
  )

  app.put(
    '/keys/*',
    {
      schema: {
        summary: 'Sets the value of a key to the body. With ttlMs, the key expires',
        consumes: ['text/plain'],
        params: keyPath,
        querystring: strict({ ttlMs: ttlMs.optional(), keepLease }).refine(hasOneLease, leaseRule),
        body: value,
        headers: idempotencyHeaders,
        response: { 200: changed, 201: changed, ...failures },
      },
      bodyLimit: requestBytesLimit,
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const { params, query, body } = request
      const key = params['*']
      checkValue(node, body)
      const ttlMs = query.keepLease ? 'keep' : (query.ttlMs ?? null)
      const put = { ...readTarget(request), value: body, ttlMs } as const
      const { revision, created } = await run(reply, ({ submit }) => submit.put(put))
      reply.code(created ? 201 : 200).header('etag', tagOf(revision))
      return { key, revision }
    },
  )

  app.patch(
    '/keys/*',
    {
      schema: {
        summary: 'Renews the lease of a key. Its revision stays',
        params: keyPath,
        querystring: strict({ ttlMs }),
        headers: idempotencyHeaders,
        response: { 200: changed.extend({ expiresAtMs }), ...failures },
      },
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const { params, query } = request
      const key = params['*']
      const result = await run(reply, ({ submit }) =>
        submit.renew({ ...readTarget(request), ttlMs: query.ttlMs }),
      )
      return reply.header('etag', tagOf(result.revision)).send({ key, ...result })
    },
  )

  app.delete(
    '/keys/*',
    {
      schema: {
        summary: 'Deletes a key',
        params: keyPath,
        headers: idempotencyHeaders,
        response: { 200: changed, ...failures },
      },
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      return {
        key: request.params['*'],
        ...(await run(reply, ({ submit }) => submit.delete(readTarget(request)))),
      }
    },
  )
}
