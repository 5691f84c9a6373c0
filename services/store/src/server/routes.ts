// The HTTP interface of the configuration store, on one node.

import {
  allow,
  answerRejections,
  conditionOf,
  events,
  failures,
  hasShare,
  idempotencyHeaders,
  RequestError,
  type Routes,
  Scope,
  type ServiceNode,
  stale,
  tagOf,
} from '@quorate/server'
import type { Entry, RejectionCode, store } from '../machine.ts'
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
import { Watchers } from './watch.ts'

/** A node as the routes of the store see it. */
export type StoreNode = ServiceNode<typeof store>

const statuses: Readonly<Record<RejectionCode, number>> = {
  'bad-request': 400,
  'version-mismatch': 412,
  'not-found': 404,
  'no-lease': 409,
  full: 507,
}

/** Adds the configuration store to a node. */
export function storeRoutes(app: Routes, node: StoreNode): void {
  answerRejections(app, statuses)
  acceptText(app)
  readRoutes(app, node)
  changeRoutes(app, node)
  watchRoute(app, node)
}

const notText = 'A value must be UTF-8 text: encode binary data, for example as base64'

/** Accepts UTF-8 text of any announced content type, because `curl -d` announces a form. */
function acceptText(app: Routes): void {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', { parseAs: 'buffer' }, async (_: unknown, body: Buffer) => {
    try {
      return decoder.decode(body)
    } catch {
      throw new RequestError(400, 'bad-request', notText)
    }
  })
}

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
      const found = await node.look(query.stale, ({ entries }) => entries.get(key))
      if (found === undefined) throw new RequestError(404, 'not-found', `There is no key '${key}'`)
      return reply.header('etag', tagOf(found.version)).send({ key, ...found })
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
      node.look(stale, ({ revision, entries }) =>
        lists.send(reply, listed(revision, new Scope(identity, 'keys').list(entries, { prefix }))),
      ),
  )
}

/** Yields the JSON of a list in pieces, so that a long one is encoded while the client reads it. */
function* listed(revision: number, entries: Iterable<readonly [string, Entry]>): Iterable<string> {
  yield `{"revision":${revision},"keys":[`
  let comma = ''
  for (const [key, { value, version, expiresAtMs }] of entries) {
    yield `${comma}${JSON.stringify({ key, value, version, expiresAtMs })}`
    comma = ','
  }
  yield ']}'
}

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
      ...allow('client', { keys: '*' }),
    },
    async (request, reply) => {
      const { params, query, headers, body, identity } = request
      const key = params['*']
      const condition = conditionOf(headers)
      const put = { key, value: body, condition, ttlMs: query.ttlMs ?? null, by: identity.name }
      const { version, created } = await node
        .submitFor(request)
        .put({ ...put, ...(hasShare(identity) && { account: identity.name }) })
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
      const { params, query, headers } = request
      const key = params['*']
      const answer = await node
        .submitFor(request)
        .renew({ key, condition: conditionOf(headers), ttlMs: query.ttlMs })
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
      const { params, headers, identity } = request
      const key = params['*']
      const condition = conditionOf(headers)
      return { key, ...(await node.submitFor(request).delete({ key, condition, by: identity.name })) }
    },
  )
}

function watchRoute(app: Routes, node: StoreNode): void {
  const watchers = new Watchers(node.replica)
  app.addHook('preClose', async () => watchers.close())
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
      // Without this read, a client that comes from another node could receive older values than it has already seen.
      await node.read(() => undefined)
      return node.streams.send(request, reply, (wake) =>
        watchers.open(request.identity, request.query.prefix, wake),
      )
    },
  )
}
