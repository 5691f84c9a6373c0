// The plain HTTP interface of the configuration store, on one node.

import type { KeyValue } from '@quorate/client'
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
import { type KeyValue as StoredKey, scan } from '../machine/reads.ts'
import { type DeleteInput, findExpiry, readKey } from '../machine/single-keys.ts'
import {
  encodeKey,
  type KeyRange,
  positionAt,
  type RejectionCode,
  type StoreState,
} from '../machine/state.ts'
import { callerOf, KeyScope } from './key-scope.ts'
import { KeyValueStore, type StoreNode } from './key-value-store.ts'
import { LongLists } from './long-lists.ts'
import {
  changed,
  entry,
  keyPath,
  list,
  listQuery,
  putQuery,
  renewed,
  renewQuery,
  value,
  watchQuery,
} from './schemas.ts'
import { showText } from './texts.ts'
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
    plain.addContentTypeParser('*', { parseAs: 'buffer' }, async (_: unknown, body: Buffer) => body)
    readRoutes(plain, node)
    changeRoutes(plain, node)
    watchRoute(plain, store)
  })
  await serveEtcd(app, store)
  await node.shareConfig({
    schema: config,
    select: (state) => state.config,
    submit: (settings) => node.replica.submit.configure(settings),
  })
}

const show = (state: StoreState, found: StoredKey): KeyValue => ({
  ...showText(found.key, found.value),
  version: found.modRevision,
  expiresAtMs: findExpiry(state, found),
})

function readRoutes(app: Routes, node: StoreNode): void {
  app.get(
    '/keys/*',
    {
      schema: {
        summary: 'Returns a key, with its version as the entity tag',
        params: keyPath,
        querystring: stale,
        response: { 200: entry, ...failures },
      },
      ...allow('reader', { keys: '*' }),
    },
    async ({ params: { '*': key }, query }, reply) => {
      const found = await node.look(query.stale, (state) => {
        const stored = readKey(state, encodeKey(key))
        return stored && show(state, stored)
      })
      if (found === undefined) throw new RequestError(404, 'not-found', `There is no key '${key}'`)
      return reply.header('etag', tagOf(found.version)).send(found)
    },
  )

  const lists = new LongLists()
  app.get(
    '/keys',
    {
      schema: {
        summary: 'Lists the keys that begin with a prefix, sorted by name',
        querystring: listQuery,
        response: { 200: list, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async ({ query: { prefix, stale }, identity }, reply) =>
      node.look(stale, (state) =>
        lists.send(reply, listed(state, new KeyScope(identity).narrow(encodeKey(prefix)))),
      ),
  )
}

/** Yields the JSON of a list in pieces, so that a long one is encoded while the client reads it. */
function* listed(state: StoreState, ranges: readonly KeyRange[]): Iterable<string> {
  yield `{"revision":${state.revision},"keys":[`
  let comma = ''
  for (const range of ranges)
    for (const found of scan(state, range, positionAt(state.revision + 1))) {
      yield `${comma}${JSON.stringify(show(state, found as StoredKey))}`
      comma = ','
    }
  yield ']}'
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
      return reply
        .code(created ? 201 : 200)
        .header('etag', tagOf(version))
        .send({ key, version })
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
        if (after !== undefined && after !== state.revision) checkRevision(state, after + 1)
      })
      const ranges = new KeyScope(request.identity).narrow(encodeKey(prefix))
      return node.streams.send(request, reply, (wake) => new WatchFeed(store, ranges, after, wake))
    },
  )
}
