// The client library, against three nodes in this process.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { decodeValue, type KeyChange, ServiceError, StoreClient } from '@quorate/client'
import { createStandIn } from '@quorate/test-support/stand-in'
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
  context.client = new StoreClient({ urls, responseTimeoutMs: 60_000, deadlineMs: 60_000 })
})

test.after.each(async ({ client, group }) => {
  await client.close()
  await group.close()
})

const errorCode = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => null,
    (error) => error instanceof ServiceError && error.code,
  )

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

/** Returns the changes up to the next `current`, as lines. */
async function readChanges(watch: AsyncGenerator<KeyChange>): Promise<string[]> {
  const lines: string[] = []
  for (;;) {
    const change: KeyChange = (await watch.next()).value
    if (change.type === 'current') return lines
    lines.push(`${change.revision} ${change.key} ${change.type === 'put' ? change.value : 'deleted'}`)
  }
}

test('a key is put, read, listed and deleted', async ({ client }) => {
  is(await client.get('a/b ?'), null)

  const revision = await client.put('a/b ?', 'é')
  await client.put('b', 'x', { ttlMs: 600_000 })
  const entry = { key: 'a/b ?', value: 'é', revision, expiresAtMs: null }
  equal([await client.get('a/b ?'), await collect(client.list('a/'))], [entry, [entry]])
  ok(((await client.get('b'))?.expiresAtMs ?? 0) > 0)
  equal([await client.delete('b'), await client.delete('b')], [true, false])
})

test('a stale read succeeds on a node without a majority', async ({ client, group, visitor }) => {
  await client.put('a', 'old')
  await client.get('a')
  await using isolated = new StoreClient({
    urls: [group.url(1)],
    responseTimeoutMs: 60_000,
    deadlineMs: 60_000,
  })

  group.network.partition([[1], [2, 3]])
  await visitor.untilUnhealthy(1)
  await visitor.untilHealthy([2, 3])
  await visitor.ask(2, 'PUT /keys/a', { value: 'new' })

  const linearizable = isolated.get('a')
  is((await isolated.get('a', { stale: true }))?.value, 'old')

  group.network.heal()
  is((await linearizable)?.value, 'new')
})

test('a change is rejected if its condition does not hold', async ({ client }) => {
  const revision = await client.put('a', 'x', { condition: 'absent' })

  is(await errorCode(client.put('a', 'y', { condition: 'absent' })), 'revision-mismatch')
  is(await errorCode(client.put('b', 'y', { condition: 'present' })), 'revision-mismatch')

  await client.put('a', 'y', { condition: revision })
  is(await errorCode(client.delete('a', { condition: revision })), 'revision-mismatch')
})

test('all pages of a listing share one revision, and non-UTF-8 keys stay distinct', async ({ client }) => {
  // The bytes 0xfe and 0xff, which both decode to the replacement character.
  const names = ['/g==', '/w==']
  const large = 'x'.repeat(300_000)
  await client.putAll([
    ...['a', 'b'].map((key) => ({ key, value: large })),
    ...names.map((keyBase64) => ({ key: '?', keyBase64, value: large })),
  ])

  const list = client.list()
  await list.next()
  await client.put('c', 'later')
  equal(
    (await collect(list)).map(({ key, keyBase64 }) => [key, keyBase64]),
    [['b', undefined], ...names.map((name) => ['\ufffd', name])],
  )

  // A listing fails if its revision is compacted between two pages. Repeating a compaction changes nothing.
  const overtaken = client.list()
  await overtaken.next()
  await client.delete('c')
  equal(
    [await client.compact(), await client.compact(), await errorCode(collect(overtaken))],
    [4, 4, 'compacted'],
  )
})

test("a key's history lists every change, across several pages, until it is compacted", async ({
  client,
}) => {
  const bytes = Uint8Array.of(0xff, 0)
  const large = 'x'.repeat(600_000)
  for (const value of [large, large, bytes]) await client.put('a/b', value)
  await client.delete('a/b')
  await client.put('a/b', '')

  const changes = await collect(client.history('a/b'))
  equal(
    changes.map(({ revision, value, encoding, created }) => [
      revision,
      value && decodeValue({ value, encoding }),
      created,
    ]),
    [
      [6, '', true],
      [5, null, false],
      [4, bytes, false],
      [3, large, false],
      [2, large, true],
    ],
  )
  ok(changes.every(({ by, timeMs }) => by === 'anybody' && Math.abs(Date.now() - timeMs) < 3_600_000))

  await client.compact(4)
  is((await collect(client.history('a/b'))).length, 3)
})

test('a prefix with more keys than one request may change is deleted in batches', async ({
  client,
  group,
}) => {
  const contents = ['a', 'a/1', 'a/2', 'a/3', 'a0'].map((key) => ({ key, value: '' }))
  await client.putAll(contents)
  await group.node(1).replica.submit.$settings({ keysPerRequestMax: 2 })

  is(await errorCode(client.putAll(contents)), 'too-large')
  is(await errorCode(client.deletePrefix('')), 'bad-request')
  is(await client.deletePrefix('a/'), 3)

  // `putAll` made revision 2, so a put at revision 5 shows that the deletion took two batches.
  equal([(await collect(client.list())).map(({ key }) => key), await client.put('b', '')], [['a', 'a0'], 5])
})

test('a watch starts over after a compaction, and reports what was deleted meanwhile', async ({
  client,
  group,
}) => {
  const watch = client.watch('a/')
  for (const key of ['a/1', 'a/2']) await client.put(key, 'x')
  await readChanges(watch)

  await group.crash(1)
  await client.delete('a/1')
  await client.compact(await client.put('b', 'x'))

  equal(await readChanges(watch), ['3 a/2 x', '5 a/1 deleted'])

  await watch.return(undefined)
})

test('a watch reports a transaction once, even if a stream ends in the middle of it', async () => {
  const put = (key: string, revision: number): KeyChange => ({ type: 'put', key, value: 'x', revision })
  const item = (...changes: KeyChange[]): string => `event: item\ndata: ${JSON.stringify(changes)}\n\n`
  const last = item(put('b', 3), put('c', 3), { type: 'current', revision: 3 })

  // Responses by request body. The first breaks off within revision 3, so the client must resume after 2.
  const streams: Record<string, string> = {
    '{"prefix":"","after":1,"historyId":"h"}': item(put('a', 2)) + last.slice(0, last.indexOf('"c"')),
    '{"prefix":"","after":2,"historyId":"h"}': last,
  }
  await using server = createStandIn(async (request, response) => {
    const stream = streams[await text(request)]
    response.setHeader('content-type', stream ? 'text/event-stream' : 'application/json')
    response.end(stream ?? '{"result":{"revision":1,"historyId":"h","items":[],"cursor":null}}')
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  await using client = new StoreClient({
    urls: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`],
  })

  equal(await readChanges(client.watch('')), ['2 a x', '3 b x', '3 c x'])
})

test('a call fails with `unavailable` if no node responds', async ({ group }) => {
  const urls = [group.url(1)]

  await group.close()
  await using client = new StoreClient({ urls, deadlineMs: 0 })

  is(await errorCode(client.put('a', 'x')), 'unavailable')
})

for (const [status, result] of [
  [200, '<html>'],
  [404, '{"error":"Not Found"}'],
  [409, '{"error":"Conflict"}'],
  [409, '<html>'],
] as const) {
  test(`a ${status} ${result} response that does not come from the service is an error`, async () => {
    await using server = createServer((_, response) => response.writeHead(status).end(result)).listen(
      0,
      '127.0.0.1',
    )
    await once(server, 'listening')
    await using client = new StoreClient({
      urls: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`],
    })

    is(await errorCode(client.get('a')), 'unexpected-response')
  })
}

test.run()
