// The plain HTTP interface of the configuration store, on one node.

import {
  allow,
  answerRejections,
  conditionOf,
  events,
  failures,
  idempotencyHeaders,
  RequestError,
  type Routes,
  stale,
  tagOf,
} from '@quorate/server'
import type { FastifyRequest } from 'fastify'
import { serveEtcd } from '../etcd/service.ts'
import { checkRevision } from '../machine/compaction.ts'
import { config, requestBytesLimit } from '../machine/config.ts'
import { type DeleteInput, readKey } from '../machine/single-keys.ts'
import { encodeKey, type RejectionCode, reject } from '../machine/state.ts'
import { callerOf, KeyScope } from './key-scope.ts'
import { KeyValueStore, type StoreNode } from './key-value-store.ts'
import { manyKeysRoutes } from './many-keys.ts'
import { readHistoryPage, readKeyPage, showEntry } from './pages.ts'
import { monitorStore } from './problems.ts'
import {
  changed,
  entry,
  history,
  historyQuery,
  keyPath,
  list,
  listQuery,
  putQuery,
  renewed,
  renewQuery,
  value,
  watchQuery,
} from './schemas.ts'
import { WatchFeed } from './watch-feed.ts'

const statuses: Readonly<Record<RejectionCode, number>> = {
  'bad-request': 400,
  'version-mismatch': 412,
  'not-found': 404,
  'no-lease': 409,
  'lease-exists': 409,
  'lease-not-found': 404,
  'future-revision': 400,
  compacted: 410,
  'too-large': 413,
  full: 507,
}

/** Adds the configuration store to a node. */
export async function storeRoutes(app: Routes, node: StoreNode): Promise<void> {
  const store = new KeyValueStore(node)
  app.addHook('onClose', async () => store.watches.close())
  await app.register(async (plain: Routes) => {
    answerRejections(plain, statuses)
    // A value has any content type, because `curl -d` announces a form.
    plain.removeAllContentTypeParsers()
    plain.addContentTypeParser('*', { parseAs: 'buffer' }, (_, body, done) => done(null, body))
    readRoutes(plain, store)
    changeRoutes(plain, node)
    watchRoute(plain, store)
  })
  await app.register(async (json: Routes) => {
    answerRejections(json, statuses)
    manyKeysRoutes(json, store)
  })
  await serveEtcd(app, store)
  monitorStore(node)
  node.shareConfig({
    schema: config,
    select: (state) => state.config,
    submit: (changes) => node.submit.configure(changes),
  })
}

function readRoutes(app: Routes, store: KeyValueStore): void {
  const { node } = store
  app.get(
    '/keys/*',
    {
      schema: {
        summary: 'Returns a key, with its version as the entity tag',
        params: keyPath,
        querystring: stale,
        response: { 200: entry, ...failures },
      },
      batchable: true,
      ...allow('reader', { keys: '*' }),
    },
    async ({ params: { '*': key }, query }, reply) => {
      const found = await node.look(query.stale, (state) => {
        const stored = readKey(state, encodeKey(key))
        return stored && showEntry(node.replica, stored)
      })
      if (found === undefined) throw new RequestError(404, 'not-found', `There is no key '${key}'`)
      reply.header('etag', tagOf(found.version))
      return found
    },
  )

  app.get(
    '/keys',
    {
      schema: {
        summary: 'Returns a page of the keys that begin with a prefix, sorted by their bytes',
        querystring: listQuery,
        response: { 200: list, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async ({ query, identity }) => {
      const ranges = new KeyScope(identity).narrow(encodeKey(query.prefix))
      return node.look(query.stale, (state) => store.finish(readKeyPage(node.replica, state, ranges, query)))
    },
  )

  app.get(
    '/history/*',
    {
      schema: {
        summary: 'Returns a page of the changes of a key that were not compacted, the newest first',
        params: keyPath,
        querystring: historyQuery,
        response: { 200: history, ...failures },
      },
      ...allow('reader', { keys: '*' }),
    },
    async ({ params: { '*': key }, query }) =>
      node.look(query.stale, (state) => store.finish(readHistoryPage(state, encodeKey(key), query))),
  )
}

const readTarget = ({
  params,
  headers,
  identity,
}: FastifyRequest<{ Params: { '*': string } }>): DeleteInput => ({
  key: encodeKey(params['*']),
  condition: conditionOf(headers),
  caller: callerOf(identity),
})

function changeRoutes(app: Routes, node: StoreNode): void {
  app.put(
    '/keys/*',
    {
      schema: {
        summary: 'Sets the value of a key to the body. With ttlMs, the key expires',
        consumes: ['text/plain'],
        params: keyPath,
        querystring: putQuery,
        body: value,
        headers: idempotencyHeaders,
        response: { 200: changed, 201: changed, ...failures },
      },
      batchable: true,
      bodyLimit: requestBytesLimit,
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const { params, query, body } = request
      const key = params['*']
      const { requestBytesMax } = node.state.config
      if (body.length > requestBytesMax)
        throw new RequestError(413, 'body-too-large', `The body must have at most ${requestBytesMax} bytes`)
      const put = { ...readTarget(request), value: body, ttlMs: query.ttlMs ?? null }
      const { version, created } = await node.submitFor(request).put(put)
      reply.code(created ? 201 : 200).header('etag', tagOf(version))
      return { key, version }
    },
  )

  app.patch(
    '/keys/*',
    {
      schema: {
        summary: 'Renews the lease of a key. Its version stays',
        params: keyPath,
        querystring: renewQuery,
        headers: idempotencyHeaders,
        response: { 200: renewed, ...failures },
      },
      batchable: true,
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const { params, query } = request
      const key = params['*']
      const answer = await node.submitFor(request).renew({ ...readTarget(request), ttlMs: query.ttlMs })
      return reply.header('etag', tagOf(answer.version)).send({ key, ...answer })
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
      batchable: true,
      ...allow('client', { keys: '*' }),
    },
    async (request) => {
      return { key: request.params['*'], ...(await node.submitFor(request).delete(readTarget(request))) }
    },
  )
}

function watchRoute(app: Routes, store: KeyValueStore): void {
  const { node } = store
  app.get(
    '/watch',
    {
      schema: {
        summary: 'Server-sent events: first the present keys with a prefix, and then their changes',
        querystring: watchQuery,
        response: { 200: events, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async (request, reply) => {
      const { prefix, after } = request.query
      // Without this read, a client that comes from another node could receive older values than it has already seen.
      await node.read((state) => {
        if (after === undefined || after === state.revision) return
        if (after > state.revision)
          reject(
            'future-revision',
            `after must be at most the store's revision ${state.revision} (got ${after})`,
          )
        checkRevision(state, after + 1)
      })
      const ranges = new KeyScope(request.identity).narrow(encodeKey(prefix))
      return node.streams.send(request, reply, (wake) => new WatchFeed(store, ranges, after, wake))
    },
  )
}
