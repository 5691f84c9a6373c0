// The differential test cannot show these cases: calls that wait, nodes that fail, and clients that misbehave.

import { once } from 'node:events'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { defaultConfig } from '../machine/config.ts'
import { type Context, openNodes } from '../server/three-nodes.test-support.ts'
import { GrpcClient } from './client.test-support.ts'

const test = suite<Context & { client: GrpcClient }>("calls of etcd's clients")

const bytes = (text: string): Buffer => Buffer.from(text)
const key = bytes('a')
const all = { key: bytes('\0'), range_end: bytes('\0') }

test.before.each(async (context) => {
  Object.assign(context, await openNodes())
  context.client = new GrpcClient(context.group.url(1))
})
test.after.each(async ({ group, client }) => {
  client[Symbol.dispose]()
  await group.close()
})

test('a slow watcher is held back, and gets its progress only after all its events', async ({
  group,
  client,
}) => {
  using slow = new GrpcClient(group.url(2))
  const watch = slow.open('Watch/Watch').send({ create_request: { key } })
  await watch.next()
  for (let count = 0; count < 20; count++) await client.ask('KV/Put', { key, value: Buffer.alloc(200_000) })
  await group.node(2).replica.barrier()
  const [, backlog] = /backlog_bytes (\d+)/.exec(await group.node(2).service.metrics.metrics()) ?? []
  ok(Number(backlog) < 500_000, backlog)
  watch.send({ progress_request: {} })
  for (let revision = 2; revision <= 21; revision++)
    is((await watch.next()).events[0].kv.mod_revision, revision)
  const { header, watch_id } = await watch.next()
  equal([header.revision, watch_id], [21, -1])
})

test('a watcher that a compaction has overtaken is cancelled, and misses nothing before that', async ({
  group,
  client,
}) => {
  using slow = new GrpcClient(group.url(1))
  const watch = slow.open('Watch/Watch').send({ create_request: { key } })
  await watch.next()
  for (let count = 0; count < 10; count++) await client.ask('KV/Put', { key, value: Buffer.alloc(200_000) })
  await client.ask('KV/Compact', { revision: 11 })
  await waitUntil(() => group.node(1).replica.state.intact === 11)
  let answer = await watch.next()
  for (let revision = 2; !answer.canceled; answer = await watch.next())
    is(answer.events[0].kv.mod_revision, revision++)
  is(answer.compact_revision, 11)
})

test('a lock waits for the older contender, and a client that leaves gives up its place', async ({
  group,
  client,
}) => {
  const { replica } = group.node(1)
  const lock = (lease: number) => client.open('Lock/Lock').send({ name: key, lease })
  for (const ID of [1, 2, 3]) await client.ask('Lease/LeaseGrant', { ID, TTL: 600 })
  await lock(1).next()
  const leaving = lock(2)
  await waitUntil(() => replica.state.keys.size === 2)
  const third = lock(3).next()
  await waitUntil(() => replica.state.keys.size === 3)
  leaving.stream.destroy()
  await waitUntil(() => replica.state.keys.size === 2)
  const { header } = await client.ask('Lease/LeaseRevoke', { ID: 1 })
  const granted = await third
  equal([`${granted.key}`, granted.header.revision], ['a/3', header.revision])
})

test('an observer sees each leader, and each value that it proclaims', async ({ client }) => {
  const observer = client.open('Election/Observe').send({ name: key })
  const seen = async (): Promise<string> => `${(await observer.next()).kv.value}`
  const { leader } = await client.ask('Election/Campaign', { name: key, value: bytes('first') })
  is(await seen(), 'first')
  const second = client.ask('Election/Campaign', { name: key, value: bytes('second') })
  const own = { ...leader, lease: `${BigInt(`0x${`${leader.key}`.slice(2)}`)}` }
  await client.ask('Election/Proclaim', { leader: own, value: bytes('again') })
  is(await seen(), 'again')
  await client.ask('Election/Resign', { leader: own })
  is(await seen(), 'second')
  ok((await second).leader)
})

test('a large page ends early, and a large range without a limit is refused', async ({ group, client }) => {
  await group.node(1).replica.submit.configure({ ...defaultConfig, answerBytesMax: 25_000 })
  for (const name of 'abc') await client.ask('KV/Put', { key: bytes(name), value: Buffer.alloc(10_000) })
  const { kvs, more, count } = await client.ask('KV/Range', { ...all, limit: 100 })
  equal([kvs.length, more, count], [2, true, 3])
  match((await client.ask('KV/Range', all)).error, /more than 25000 bytes/)
  is((await client.ask('KV/Range', { ...all, keys_only: true })).kvs.length, 3)
})

test('requests that are too large or malformed are refused, and the connection continues', async ({
  client,
}) => {
  const put = (size: number) => client.ask('KV/Put', { key, value: Buffer.alloc(size) })
  is((await put(1_600_000)).error, 'etcdserver: request is too large')
  match((await put(3_000_000)).error, /larger than max/)
  for (const [sent, expected] of [
    [[0, 0, 0, 0, 2, 10, 200], /cannot be decoded/],
    [[1, 0, 0, 0, 0], /no compressed requests/],
    [[0, 0], /without a request/],
  ] as const) {
    const call = client.open('KV/Put')
    call.stream.end(Buffer.from(sent))
    match((await call.next()).error, expected)
  }
  is((await put(1_500_000)).header.revision, 2)
})

test('the gateway keeps all digits of a lease, and refuses a misspelt target', async ({ group }) => {
  const post = async (path: string, body: string) =>
    (await fetch(`${group.url(1)}/v3/${path}`, { method: 'POST', body })).text()
  match(
    await post('lease/grant', '{"ID": 9007199254740993, "TTL": 60, "retry": null}'),
    '"ID":"9007199254740993"',
  )
  match(await post('kv/put', '{"key": "YQ==", "ignoreValue": true}'), '"error":"etcdserver: key not found"')
  match(
    await post('kv/txn', '{"compare": [{"key": "YQ==", "target": "VALUES"}]}'),
    'invalid value for target',
  )
  match(await post('auth/user/add', '{}'), 'quorate token')
})

test('unread answers cost a client its connection, and not the node its memory', async ({
  group,
  client,
}) => {
  await client.ask('KV/Put', { key, value: Buffer.alloc(1_000_000) })
  using greedy = new GrpcClient(group.url(1))
  for (let count = 0; count < 60; count++) greedy.open('KV/Range').send({ key })
  await once(greedy.session, 'close').catch(() => 'an error closes it, too')
  is((await client.ask('KV/Range', { key })).kvs[0].value.length, 1_000_000)
})

test('streams end when their node loses its majority, or shuts down', async () => {
  const { group } = await openNodes({ limits: { deadlineMs: 3_000 } })
  await using _ = group
  const clients = [
    new GrpcClient(group.url(1), { hasleader: 'true' }),
    new GrpcClient(group.url(1)),
    new GrpcClient(group.url(2)),
  ]
  const watches = clients.map((client) => client.open('Watch/Watch').send({ create_request: { key } }))
  for (const watch of watches) is((await watch.next()).created, true)
  group.network.partition([[1], [2, 3]])
  const closed = group.node(2).app.close()
  const errors = await Promise.all(watches.map(async (watch) => (await watch.next()).error))
  equal(errors, ['etcdserver: no leader', 'etcdserver: request timed out', 'etcdserver: server stopped'])
  for (const client of clients) client[Symbol.dispose]()
  await closed
})

test.run()
