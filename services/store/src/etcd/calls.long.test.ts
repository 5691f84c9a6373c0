// Cases that the differential test against a real etcd cannot cover: calls that wait, nodes that fail and
// clients that misbehave.
//
// Each test gets an empty store at revision 1, so its first write has revision 2. A `GrpcClient` reads a
// stream only during `next()`, so a test makes a client slow simply by not calling it.

import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { oneKey, withPrefix } from '../machine/state.ts'
import { KeyValueStore } from '../server/key-value-store.ts'
import { type Context, openNodes } from '../server/three-nodes.test-support.ts'
import { GrpcClient } from './client.test-support.ts'

const test = suite<Context & { client: GrpcClient }>('etcd client calls')

const bytes = (text: string): Buffer => Buffer.from(text)

/** The JSON gateway takes keys in base64, where this one is `YQ==`. */
const key = bytes('a')

/** etcd's notation for the range of all keys. */
const allKeys = { key: bytes('\0'), range_end: bytes('\0') }

/** The `watch_id` in the response to a progress request, which concerns all watches of the stream. */
const progressWatchId = -1

/** A node's memory for calls in progress. A single response may use a quarter of it. */
const callMemoryBytesMax = 32 * 2 ** 20

test.before.each(async (context) => {
  Object.assign(context, await openNodes({ callMemoryBytesMax }))
  context.client = new GrpcClient(context.group.url(1))
})

test.after.each(async ({ group, client }) => {
  client[Symbol.dispose]()
  await group.close()
})

// Watches

test('a slow watcher is throttled, and gets its progress notification only after all its events', async ({
  group,
  client,
}) => {
  using slow = new GrpcClient(group.url(2))
  const watch = slow.open('Watch/Watch').send({ create_request: { key } })
  await watch.next()

  // These puts produce 4 MB of events, of which the node may buffer only a small part.
  for (let count = 0; count < 20; count++) await client.ask('KV/Put', { key, value: Buffer.alloc(200_000) })
  await group.node(2).replica.barrier()
  const [, bufferedBytes] =
    /call_memory_bytes (\d+)/.exec(await group.node(2).service.metrics.metrics()) ?? []
  ok(Number(bufferedBytes) < 500_000, bufferedBytes)

  watch.send({ progress_request: {} })
  for (let revision = 2; revision <= 21; revision++) {
    is((await watch.next()).events[0].kv.mod_revision, revision)
  }

  const { header, watch_id } = await watch.next()
  equal([header.revision, watch_id], [21, progressWatchId])
})

test('a watcher that is overtaken by a compaction is cancelled, and misses no events until then', async ({
  group,
  client,
}) => {
  using slow = new GrpcClient(group.url(1))
  const watch = slow.open('Watch/Watch').send({ create_request: { key } })
  await watch.next()

  for (let count = 0; count < 10; count++) await client.ask('KV/Put', { key, value: Buffer.alloc(200_000) })
  await client.ask('KV/Compact', { revision: 11 })

  // Old changes are dropped in the background. `intact` is the revision from which the history is complete.
  await waitUntil(() => group.node(1).replica.state.intact === 11)

  let response = await watch.next()
  for (let revision = 2; !response.canceled; response = await watch.next()) {
    is(response.events[0].kv.mod_revision, revision++)
  }
  is(response.compact_revision, 11)
})

/**
 * Opens watches 1 and 2 on one stream of `watcher`, deletes 3,000 keys in revision 3, and puts `a` in
 * revision 4. The deletions take many fragments, none of which `watcher` has read yet.
 */
async function startFragments({ group, client }: Context & { client: GrpcClient }, watcher: GrpcClient) {
  const keys = Array.from({ length: 3_000 }, (_, index) => `key${1_000 + index}`)
  const success = keys.map(
    (name) => ({ type: 'put', key: name, value: Buffer.alloc(1_000), lease: null }) as const,
  )
  const caller = { name: 'root', hasShare: false }
  const { submit } = group.node(1).replica

  // As in etcd, the size limit for requests is also the size of a fragment.
  await submit.$settings({ requestBytesMax: 100_000 })
  await submit.transact({ comparisons: [], success, failure: [], caller })

  const watch = watcher.open('Watch/Watch')
  for (const watch_id of [1, 2]) {
    await watch.send({ create_request: { ...allKeys, watch_id, fragment: true, prev_kv: true } }).next()
  }

  await client.ask('KV/DeleteRange', allKeys)
  await client.ask('KV/Put', { key })
  return { watch, keys }
}

test('the fragments of a revision arrive consecutively, without gaps', async (context) => {
  using slow = new GrpcClient(context.group.url(1))
  const { watch, keys } = await startFragments(context, slow)

  // The response to this request comes after all events, and so marks their end.
  watch.send({ progress_request: {} })
  const eventsByWatch: Record<number, string[]> = { 1: [], 2: [] }
  let unfinishedWatchId: number | null = null
  for (
    let response = await watch.next();
    response.watch_id !== progressWatchId;
    response = await watch.next()
  ) {
    // After a fragment, the next response must continue the same watch.
    is(response.watch_id, unfinishedWatchId ?? response.watch_id)
    unfinishedWatchId = response.fragment ? response.watch_id : null
    for (const { kv, prev_kv } of response.events) {
      eventsByWatch[response.watch_id]?.push(`${kv.key} ${prev_kv?.value.length}`)
    }
  }

  // Each line has a key and the size of its previous value. The key `a` is new, so it has no such value.
  const expected = [...keys.map((name) => `${name} 1000`), 'a undefined']
  equal([unfinishedWatchId, eventsByWatch], [null, { 1: expected, 2: expected }])
})

test('a compaction between two fragments cancels the watch', async (context) => {
  const { group, client } = context
  using slow = new GrpcClient(group.url(1))
  const { watch } = await startFragments(context, slow)

  await client.ask('KV/Compact', { revision: 4 })
  await waitUntil(() => group.node(1).replica.state.intact === 4)
  let response = await watch.next()
  while (response.fragment) response = await watch.next()

  equal([response.canceled, response.compact_revision], [true, 4])
})

test("the node's memory limits a response, and cuts a page short", async ({ client }) => {
  for (const name of 'abcdefghij') {
    await client.ask('KV/Put', { key: bytes(name), value: Buffer.alloc(1_000_000) })
  }

  // The limit is 8 MiB, a quarter of `callMemoryBytesMax`, so eight of the ten values fit.
  match((await client.ask('KV/Range', allKeys)).error, 'more than 8388608 bytes')

  const { kvs, more } = await client.ask('KV/Range', { ...allKeys, limit: 100 })
  equal([kvs.length, more], [8, true])
})

// Locks and elections. Each contender has the key `<name>/<lease id in hex>`.

test('a lock waits for earlier contenders, and a client that disconnects leaves the queue', async ({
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

  // The contender with lease 3 gets the lock in the very revision that removes the holder.
  equal([`${granted.key}`, granted.header.revision], ['a/3', header.revision])
})

test('an import does not disturb lock waiters, observers or puts', async ({ group, client }) => {
  const { replica } = group.node(1)
  for (const ID of [1, 2]) await client.ask('Lease/LeaseGrant', { ID, TTL: 600 })
  await client.ask('Lock/Lock', { name: key, lease: 1 })
  const observer = client.open('Election/Observe').send({ name: key })
  await observer.next()
  const waiting = client.ask('Lock/Lock', { name: key, lease: 2 })
  await waitUntil(() => replica.state.keys.size === 2)
  const emptyImport = {
    revision: 1,
    leaseOwner: 'a',
    leases: [],
    keys: [],
    caller: { name: 'a', hasShare: false },
  }

  // Even an empty import makes the revision jump, and compacts the history before it.
  for (let count = 0; count < 10; count++) {
    const puts = Array.from({ length: 5 }, () => client.ask('KV/Put', { key }))
    await Promise.all([replica.submit.import(emptyImport), replica.submit.import(emptyImport)])
    for (const { error } of await Promise.all(puts)) is(error, undefined)
  }

  await client.ask('Lease/LeaseRevoke', { ID: 1 })

  // The waiter gets the lock, and the observer sees it as the new leader.
  equal([`${(await waiting).key}`, `${(await observer.next()).kv?.key}`], ['a/2', 'a/2'])
})

test('an observer sees each leader, and each value that it proclaims', async ({ client }) => {
  const observer = client.open('Election/Observe').send({ name: key })
  const nextValue = async (): Promise<string> => `${(await observer.next()).kv.value}`

  const { leader } = await client.ask('Election/Campaign', { name: key, value: bytes('first') })
  is(await nextValue(), 'first')

  const secondCampaign = client.ask('Election/Campaign', { name: key, value: bytes('second') })

  // The test client rounds 64-bit integers, so the exact lease id has to come from the key, after `a/`.
  const exactLeader = { ...leader, lease: `${BigInt(`0x${`${leader.key}`.slice(2)}`)}` }
  await client.ask('Election/Proclaim', { leader: exactLeader, value: bytes('again') })
  is(await nextValue(), 'again')

  await client.ask('Election/Resign', { leader: exactLeader })
  is(await nextValue(), 'second')
  ok((await secondCampaign).leader)
})

// Large and malformed calls

test('a large page is cut short, and a large range without a limit is rejected', async ({
  group,
  client,
}) => {
  await group.node(1).replica.submit.$settings({ responseBytesMax: 25_000 })
  for (const name of 'abc') await client.ask('KV/Put', { key: bytes(name), value: Buffer.alloc(10_000) })

  const { kvs, more, count } = await client.ask('KV/Range', { ...allKeys, limit: 100 })

  equal([kvs.length, more, count], [2, true, 3])
  match((await client.ask('KV/Range', allKeys)).error, /more than 25000 bytes/)
  is((await client.ask('KV/Range', { ...allKeys, keys_only: true })).kvs.length, 3)
})

test('oversized and malformed requests are rejected, and the connection stays usable', async ({ client }) => {
  const put = (size: number) => client.ask('KV/Put', { key, value: Buffer.alloc(size) })

  // The limit is 1.5 MiB. Requests up to 512 KiB above it get etcd's error, and larger ones get gRPC's.
  is((await put(1_600_000)).error, 'etcdserver: request is too large')
  match((await put(3_000_000)).error, /larger than max/)

  // A gRPC frame has a compression flag, a four-byte length, and then the protobuf message.
  for (const [frame, expected] of [
    // The message ends within the length of its first field.
    [[0, 0, 0, 0, 2, 10, 200], /cannot be decoded/],
    // The compression flag is set.
    [[1, 0, 0, 0, 0], /no compressed requests/],
    // The stream ends within the frame's header.
    [[0, 0], /without a request/],
  ] as const) {
    const call = client.open('KV/Put')
    call.stream.end(Buffer.from(frame))
    match((await call.next()).error, expected)
  }

  // Revision 2 shows that this is the first put that was applied.
  is((await put(1_500_000)).header.revision, 2)
})

test('a transaction may have 1,800 nested puts, but not with as many deletions, and not 500,000 operations', async ({
  client,
}) => {
  const nestOperations = (make: (key: Buffer) => object): object[] =>
    Array.from({ length: 30 }, (_, outer) => ({
      request_txn: { success: Array.from({ length: 60 }, (_, inner) => make(bytes(`${outer}/${inner}`))) },
    }))
  const puts = nestOperations((name) => ({ request_put: { key: name, value: name } }))
  const deletes = nestOperations((name) => ({ request_delete_range: { key: Buffer.concat([key, name]) } }))

  // The check for duplicate keys compares each put with each deletion, which would take too long.
  match((await client.ask('KV/Txn', { success: [...deletes, ...puts] })).error, /too many operations/)
  match((await client.ask('KV/Txn', { success: Array(500_000).fill({}) })).error, /too many operations/)
  is((await client.ask('KV/Txn', { success: puts })).header.revision, 2)
})

test('the gateway accepts 64-bit ids and camelCase fields, and explains a misspelt target or unsupported call', async ({
  group,
}) => {
  const post = async (path: string, body: string) =>
    (await fetch(`${group.url(1)}/v3/${path}`, { method: 'POST', body })).text()

  // The id is 2^53 + 1, which a JavaScript number cannot hold.
  match(
    await post('lease/grant', '{"ID": 9007199254740993, "TTL": 60, "retry": null}'),
    '"ID":"9007199254740993"',
  )

  // A put needs an existing key only with `ignore_value`, so this error shows that the field was understood.
  match(await post('kv/put', '{"key": "YQ==", "ignoreValue": true}'), '"error":"etcdserver: key not found"')
  match(
    await post('kv/txn', '{"compare": [{"key": "YQ==", "target": "VALUES"}]}'),
    'invalid value for target',
  )
  match(await post('auth/user/add', '{}'), 'quorate token')
})

// Memory and quotas

test("a client that does not read its responses is disconnected before it exhausts the node's memory", async ({
  group,
  client,
}) => {
  await client.ask('KV/Put', { key, value: Buffer.alloc(1_000_000) })
  using greedy = new GrpcClient(group.url(1))

  // The responses add up to 60 MB, which is more than `callMemoryBytesMax`.
  for (let count = 0; count < 60; count++) greedy.open('KV/Range').send({ key })
  await once(greedy.session, 'close').catch(() => 'an error closes it, too')

  is((await client.ask('KV/Range', { key })).kvs[0].value.length, 1_000_000)
})

test('open calls keep their metadata on the heap, where other calls can reuse the freed memory', async ({
  group,
}) => {
  const measureNativeStrings = (): number => {
    collectGarbage()
    collectGarbage()
    const { external, arrayBuffers } = process.memoryUsage()
    return external - arrayBuffers
  }

  using padded = new GrpcClient(group.url(1), { padding: 'x'.repeat(15_000) })
  await padded.ask('KV/Range', { key })
  const before = measureNativeStrings()

  // These calls stay open, because they never send a request. The read waits until they reach the node.
  for (let count = 0; count < 90; count++) padded.open('KV/Put')
  await padded.ask('KV/Range', { key })

  // If the metadata stayed outside the heap, all 90 paddings would show up here.
  const growth = measureNativeStrings() - before
  ok(growth < 10 * 15_000, `${growth} bytes`)
})

test('a client that keeps reading gets all its large responses, and keeps its watch', async ({ client }) => {
  for (const name of 'abcd') await client.ask('KV/Put', { key: bytes(name), value: Buffer.alloc(1_000_000) })
  const watch = client.open('Watch/Watch').send({ create_request: { key: bytes('e') } })
  await watch.next()

  const reads = Array.from({ length: 20 }, () => client.ask('KV/Range', allKeys))
  for (const { kvs, error } of await Promise.all(reads)) is(kvs?.length, 4, error)

  await client.ask('KV/Put', { key: bytes('e') })
  is((await watch.next()).events.length, 1)
})

for (const [path, request] of [
  ['/v3/kv/range', { key: 'YQ==' }],
  ['/queries/store/get', { key: 'a' }],
] as const) {
  test(`a client that keeps reading gets all its large responses from ${path}`, async ({ group, client }) => {
    // The value must be this large, or the kernel would buffer the whole response in place of the node.
    await group.node(1).replica.submit.$settings({ requestBytesMax: 8 * 2 ** 20 })
    await client.ask('KV/Put', { key, value: Buffer.alloc(6_000_000, 'x') })

    const options = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const read = async (): Promise<number> => {
      const response = await fetch(group.url(1) + path, { ...options, body: JSON.stringify(request) })
      return (await response.text()).length
    }

    for (const length of await Promise.all(Array.from({ length: 20 }, read))) ok(length > 6_000_000)
  })
}

test('the watch limit rejects only the new watch', async () => {
  const { group } = await openNodes({ limits: { deadlineMs: 60_000, pollsPerClientMax: 1 } })
  await using _ = group
  using client = new GrpcClient(group.url(1))
  const watch = client.open('Watch/Watch').send({ create_request: { key } })
  await watch.next()

  // In etcd's protocol, a rejected watch is reported as both created and cancelled.
  const { created, canceled, cancel_reason } = await watch.send({ create_request: { key } }).next()
  equal([created, canceled], [true, true])
  match(cancel_reason, 'too many requests')

  await client.ask('KV/Put', { key })
  is((await watch.next()).events.length, 1)
})

// Partitions, overload and connections

test('all nodes report the same leader, and a node without a majority reports none and fails fast', async ({
  group,
}) => {
  const findLeader = async (nodeid: number): Promise<number | undefined> => {
    using client = new GrpcClient(group.url(nodeid))
    return (await client.ask('Maintenance/Status')).leader
  }
  equal(await Promise.all([1, 2, 3].map(findLeader)), [1, 1, 1])

  group.network.partition([[1], [2, 3]])
  const { replica } = group.node(1)

  // Waits until node 1 knows that it has no majority, and nodes 2 and 3 work without it.
  await waitUntil(() => replica.status.obstacle !== null)
  await Promise.all([2, 3].map((nodeid) => group.node(nodeid).replica.admin.probe()))
  equal(await Promise.all([1, 2, 3].map(findLeader)), [undefined, 2, 2])

  // `hasleader` is etcd's "require leader" option: the call fails instead of waiting for a majority.
  using leaderRequired = new GrpcClient(group.url(1), { hasleader: 'true' })
  const options = { method: 'POST', headers: { 'grpc-metadata-hasleader': 'true' }, body: '{"key": "YQ=="}' }
  const responses = await Promise.all([
    leaderRequired.ask('KV/Put', { key }),
    leaderRequired.ask('Watch/Watch', { create_request: { key } }),
    fetch(`${group.url(1)}/v3/kv/put`, options).then((response) => response.json()),
  ])
  for (const { error } of responses) is(error, 'etcdserver: no leader')
  is(replica.status.pending.commands, 0)

  // The first three probes need a majority. The last two only check the node itself.
  const probes = ['health', 'readyz', 'readyz/linearizable_read', 'health?serializable=true', 'livez']
  const statuses = probes.map(async (path) => (await fetch(`${group.url(1)}/${path}`)).status)
  equal(await Promise.all(statuses), [503, 503, 503, 200, 200])
})

test('a client can send more concurrent large requests than fit in the call memory', async ({ client }) => {
  // A value together with `ignore_value` is invalid, so the node reads each request but stores nothing.
  const request = { key, value: Buffer.alloc(1_000_000), ignore_value: true }

  const responses = await Promise.all(Array.from({ length: 60 }, () => client.ask('KV/Put', request)))

  equal([...new Set(responses.map(({ error }) => error))], ['etcdserver: value is provided'])
})

test('a connection that only asks for the members stays open', async ({ client }) => {
  // A connection is closed after 100 calls without credentials, but calls to this public method do not count.
  for (let count = 0; count < 150; count++) is((await client.ask('Cluster/MemberList')).members.length, 3)
})

test('an unauthenticated connection is closed, even if its client leaves it half-open', async () => {
  const { group } = await openNodes({ unreadMs: 200 })
  await using _ = group
  const socket = connect({ port: Number(new URL(group.url(1)).port), host: '127.0.0.1', allowHalfOpen: true })

  // Two HTTP/2 frames follow the connection preface: an empty SETTINGS (type 04), and a GOAWAY (type 07) with
  // eight bytes of payload.
  const frames = Buffer.from(`000000040000000000000008070000000000${'00'.repeat(8)}`, 'hex')
  socket
    .on('error', () => {})
    .resume()
    .write(Buffer.concat([bytes('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frames]))

  // Only a write shows that the node has closed its socket. This empty frame has the unknown type ff, which
  // HTTP/2 ignores, so it cannot be the cause.
  await waitUntil(() => {
    socket.write(Buffer.from('000000ff0000000000', 'hex'))
    return socket.destroyed
  })

  ok(socket.destroyed)
})

test('a large command waits for the one before it, but not beyond its deadline', async () => {
  // The deadline also applies to the first command, so it leaves room for a pause on a busy host.
  const deadlineMs = 2_000
  const { group } = await openNodes({ limits: { deadlineMs } })
  await using _ = group
  const store = new KeyValueStore(group.node(1).service)
  const identity = { name: 'root', role: 'operator', prefixes: null, isProven: true } as const

  // Each command that reaches this stub waits past the deadline, and then fails with the marker `submitted`.
  const failLate = () => sleep(deadlineMs + 100).then(() => Promise.reject({ code: 'submitted' }))
  const submit = { transact: failLate } as never
  const deleteRanges = (ranges: readonly { from: string }[]) => {
    const success = ranges.map((range) => ({ type: 'delete', range }) as const)
    return store
      .transact({ identity, submit }, { comparisons: [], success, failure: [] })
      .catch(({ code }) => code)
  }

  // A command is large if it may change more than 256 keys, which is true of all but the last one here.
  const manyKeys = Array.from({ length: 1_000 }, (_, index) => oneKey(`${index}`))
  const codes = await Promise.all(
    [[withPrefix('a')], [withPrefix('b')], manyKeys, [oneKey('a')]].map(deleteRanges),
  )

  // The second and third commands time out behind the first. The small one is submitted without waiting.
  equal(codes, ['submitted', 'Overloaded', 'Overloaded', 'submitted'])
})

test('streams fail when their node loses the majority or shuts down', async () => {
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

  // Node 1 is cut off: the client that requires a leader fails fast, and the other one at the deadline. The
  // third client's node has shut down.
  equal(errors, ['etcdserver: no leader', 'etcdserver: request timed out', 'etcdserver: server stopped'])

  for (const client of clients) client[Symbol.dispose]()
  await closed
})

test.run()
