// The routes that change many keys at once.

import { allow, failures, idempotencyHeaders, RequestError, type Routes } from '@quorate/server'
import { requestBytesLimit } from '../machine/config.ts'
import { encodeKey, withPrefix } from '../machine/state.ts'
import type { KeyValueStore } from './key-value-store.ts'
import { compacted, compactQuery, contents, deleted, deleteQuery, stored } from './schemas.ts'
import { readContent } from './texts.ts'

export function manyKeysRoutes(app: Routes, store: KeyValueStore): void {
  const { node } = store
  app.post(
    '/keys',
    {
      schema: {
        summary: 'Sets the values of several keys, in one transaction',
        body: contents,
        headers: idempotencyHeaders,
        response: { 200: stored, ...failures },
      },
      // Base64 takes four characters for three bytes.
      bodyLimit: requestBytesLimit * 1.5,
      ...allow('client', 'scoped'),
    },
    async (request) => {
      const puts = request.body.keys.map(
        (each) => ({ type: 'put', lease: null, ...readContent(each) }) as const,
      )
      const { requestBytesMax } = node.state.config
      // A single key counts as in `PUT /keys/KEY`, so that every exported key can be imported again.
      const bytes = puts.reduce(
        (sum, { key, value }) => sum + value.length + (puts.length > 1 ? key.length : 0),
        0,
      )
      if (bytes > requestBytesMax)
        throw new RequestError(
          413,
          'too-large',
          `The keys and values of a request must have at most ${requestBytesMax} bytes (got ${bytes})`,
        )
      const transaction = { comparisons: [], success: puts, failure: [] }
      const { revision } = await store.transact(request.identity, transaction, {
        submit: node.submitFor(request),
      })
      return { version: revision }
    },
  )

  app.delete(
    '/keys',
    {
      schema: {
        summary: 'Deletes the keys that begin with a prefix, as many as one request may change',
        querystring: deleteQuery,
        headers: idempotencyHeaders,
        response: { 200: deleted, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    async (request) =>
      store.deleteFirst(
        request.identity,
        withPrefix(encodeKey(request.query.prefix)),
        node.submitFor(request),
      ),
  )

  app.post(
    '/compactions',
    {
      schema: {
        summary: 'Drops the history of all keys before a revision',
        querystring: compactQuery,
        headers: idempotencyHeaders,
        response: { 200: compacted, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    async (request) => {
      const { revision } = request.query
      await node.submitFor(request).compact({ revision })
      return { compacted: revision }
    },
  )
}
