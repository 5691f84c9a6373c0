// The client library, against three nodes in this process.

import { EventEmitter, once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type KeyChange, ServiceError, StoreClient } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { type Context as GroupContext, openNodes } from './server/three-nodes.test-support.ts'

interface Context extends GroupContext {
  client: StoreClient
}

const test = suite<Context>('client')

test.before.each(async (context) => {
  const { group } = Object.assign(context, await openNodes())
  const urls = [1, 2, 3].map((nodeid) => group.url(nodeid))
  context.client = new StoreClient({ urls, answerMs: 60_000, deadlineMs: 60_000 })
})
test.after.each(async ({ client, group }) => {
  await client.close()
  await group.close()
})

const codeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => null,
    (error) => error instanceof ServiceError && error.code,
  )

test('a key is put, read, listed and deleted', async ({ client }) => {
  is(await client.get('a/b ?'), null)
  const version = await client.put('a/b ?', 'é')
  await client.put('b', 'x', { ttlMs: 600_000 })
  const entry = { key: 'a/b ?', value: 'é', version, expiresAtMs: null }
  equal([await client.get('a/b ?'), await client.list('a/')], [entry, [entry]])
  ok(((await client.get('b'))?.expiresAtMs ?? 0) > 0)
  equal([await client.delete('b'), await client.delete('b')], [true, false])
})

test('a change is refused if its condition does not hold', async ({ client }) => {
  const version = await client.put('a', 'x', { condition: 'absent' })
  is(await codeOf(client.put('a', 'y', { condition: 'absent' })), 'version-mismatch')
  is(await codeOf(client.put('b', 'y', { condition: 'present' })), 'version-mismatch')
  await client.put('a', 'y', { condition: version })
  is(await codeOf(client.delete('a', { condition: version })), 'version-mismatch')
})

test('a watch continues on another node, and reports what was deleted meanwhile', async ({
  client,
  group,
}) => {
  const end = new AbortController()
  const watched = client.watch('a/', end.signal)
  const next = async (): Promise<KeyChange | undefined> => (await watched.next()).value
  const seen = async (): Promise<KeyChange[]> => {
    const changes: KeyChange[] = []
    for (let change = await next(); change !== undefined && change.type !== 'current'; change = await next())
      changes.push(change)
    return changes
  }
  for (const key of ['a/1', 'a/2', 'b']) await client.put(key, 'x')
  const [first, second] = await seen()
  equal(
    [first, second],
    [
      { type: 'put', key: 'a/1', value: 'x', version: 1 },
      { type: 'put', key: 'a/2', value: 'x', version: 2 },
    ],
  )
  // The watch uses node 1. Delete a key before the watch continues on another node.
  const { replica } = group.node(2)
  await group.crash(1)
  await replica.submit.delete({ key: 'a/1', condition: 'any', caller: { name: 'ann', hasShare: false } })
  equal(await seen(), [
    { type: 'put', key: 'a/2', value: 'x', version: 2 },
    { type: 'delete', key: 'a/1' },
  ])
  end.abort('enough')
  is(await watched.next().catch((reason) => reason), 'enough')
})

test('a watch reports a deletion even after a connection without events', async () => {
  // After a stream without events, the client's function `follow` yields an event `missed`, which has no key. The watch
  // must not mistake this missing key for the key "undefined".
  const key = 'undefined'
  const change = `event: put\ndata: {"key":"${key}","value":"x","version":1}\n\n`
  const current = 'event: current\ndata: {"revision":2}\n\n'
  const streams = [change + current, ':\n\n', current]
  await using site = createServer(({ url }, response) => {
    const isWatch = url?.startsWith('/watch')
    response.setHeader('content-type', isWatch ? 'text/event-stream' : 'application/json')
    response.end(isWatch ? streams.shift() : '{}')
  }).listen(0, '127.0.0.1')
  await once(site, 'listening')
  await using client = new StoreClient({ urls: [`http://127.0.0.1:${(site.address() as AddressInfo).port}`] })
  const types: string[] = []
  for await (const { type } of client.watch('', new AbortController().signal))
    if (types.push(type) === 4) break
  equal(types, ['put', 'current', 'delete', 'current'])
})

test('a watch receives all keys even if its caller is slow', async () => {
  const put = (key: string): string =>
    `event: put\ndata: ${JSON.stringify({ key, value: 'x'.repeat(60_000), version: 1 })}\n\n`
  const sent = new EventEmitter()
  // These changes are too long for the buffers of a connection.
  const changes = [...Array.from({ length: 500 }, () => put('a')), put('b')].join('')
  await using site = createServer(({ url }, response) => {
    const isWatch = url?.startsWith('/watch')
    response.setHeader('content-type', isWatch ? 'text/event-stream' : 'application/json')
    if (isWatch) response.write(changes, () => sent.emit('all'))
    else response.end('{}')
  }).listen(0, '127.0.0.1')
  await once(site, 'listening')
  await using client = new StoreClient({ urls: [`http://127.0.0.1:${(site.address() as AddressInfo).port}`] })
  const isSent = once(sent, 'all')
  for await (const change of client.watch('', new AbortController().signal)) {
    // The client must read ahead: after some seconds, a node disconnects clients that have not read everything.
    await isSent
    if (change.type === 'put' && change.key === 'b') break
  }
})

test('a call fails with `unavailable` if no node answers', async ({ group }) => {
  const urls = [group.url(1)]
  await group.close()
  await using client = new StoreClient({ urls, deadlineMs: 0 })
  is(await codeOf(client.put('a', 'x')), 'unavailable')
})

for (const [status, answer] of [
  [200, '<html>'],
  [404, '{"error":"Not Found"}'],
  [409, '{"error":"Conflict"}'],
  [409, '<html>'],
] as const)
  test(`the answer ${status} ${answer} does not come from the service, and is an error`, async () => {
    await using site = createServer((_, response) => response.writeHead(status).end(answer)).listen(
      0,
      '127.0.0.1',
    )
    await once(site, 'listening')
    await using client = new StoreClient({
      urls: [`http://127.0.0.1:${(site.address() as AddressInfo).port}`],
    })
    is(await codeOf(client.get('a')), 'unexpected-answer')
  })

test.run()
