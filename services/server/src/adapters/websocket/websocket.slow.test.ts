// Tests the protections specific to WebSockets. See dispatch/guarantees.slow.test.ts for the protections that
// all adapters share.

import { once } from 'node:events'
import { get } from 'node:http'
import { mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@quorate/client'
import { defineMachine } from '@quorate/core'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { countPolls } from '@quorate/test-support/count-polls'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup, defineService, operationsOf, query } from '../../index.ts'

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ count: 0 }),
  inputs: { add: z.void() },
  reducers: { add: (state) => ++state.count },
})
const define = operationsOf<typeof machine>()
const defaults = { role: 'reader', input: z.void(), result: z.unknown() } as const

/** Each running `gated` query adds a function here, and returns when that function is called. */
const gates: (() => void)[] = []

const seen = { items: 0, streams: 0 }

function openGates(): void {
  for (const open of gates.splice(0)) open()
}

const service = defineService({
  machine,
  commands: { add: 'client' },
  queries: {
    text: query(z.int(), (_, length) => 'x'.repeat(length)),
    gated: define.query({ ...defaults, run: () => new Promise<void>((open) => gates.push(open)) }),
    never: define.query({ ...defaults, waits: true, run: (_, call) => call.until(() => false, Boolean) }),
    neverFor: define.query({
      ...defaults,
      input: z.string(),
      waits: true,
      run: (_, call) => call.until(() => false, Boolean),
    }),
  },
  watches: {
    endless: define.watch({
      ...defaults,
      open(_, call) {
        seen.streams += 1
        call.defer(() => seen.streams--)
        return () => [`${seen.items++}`.padEnd(10_000, '€')]
      },
    }),
  },
})

const test = suite('WebSocket')

/** Gives one client room for about 2,000 short calls, regardless of heap size. */
const callMemoryBytesMax = 512 * 2 ** 20
const openGroup = (options = {}) =>
  DevGroup.open(service, { log: null, limits: patientLimits, callMemoryBytesMax, ...options })
const longTimeouts = { responseTimeoutMs: 60_000, deadlineMs: 60_000 }
const longPoll = { options: { holdMs: 50_000 } }
let group: DevGroup<typeof machine>

test.before(async () => {
  group = await openGroup({ allowedHosts: ['app.example'] })
})

test.after.each(openGates)
test.after(() => group.close())

// Access and protocol errors

test('a foreign page cannot connect, and a foreign host name requires a token', async () => {
  for (const origin of ['http://evil.example', 'null', 'http://127.0.0.1:1']) {
    match(await RawSocket.open(group.url(1), { origin }).then(String, String), '403')
  }

  for (const origin of [group.url(1), group.url(2), 'https://app.example']) {
    using socket = await RawSocket.open(group.url(1), { origin })
    is((await socket.call('/commands/add'))[0], 200)
  }

  using rebound = await RawSocket.open(group.url(1), {
    origin: 'http://evil.example',
    headers: { host: 'evil.example' },
  })
  is(
    (await rebound.call('/commands/add', { token: await group.createToken('ann', { role: 'client' }) }))[0],
    200,
  )
  is((await rebound.call('/commands/add'))[0], 403)
})

test('a request that offers another upgrade is served as HTTP', async () => {
  const headers = { connection: 'upgrade', upgrade: 'h2c' }

  const [response] = await once(
    get(`${group.url(1)}/queries/admin/time`, { headers, agent: false }),
    'response',
  )

  is(response.destroy().statusCode, 200)
})

test('a revoked or expired token loses its long polls and streams, and other tokens keep theirs', async () => {
  await using secure = await openGroup({ insecure: false })
  using socket = await RawSocket.open(secure.url(1))
  const other = await secure.createToken('bob', { role: 'client' })
  const kept = await socket.begin('/watches/admin/status', { token: other })

  for (const expiresAtMs of [null, Date.now() + 3_000]) {
    const token = await secure.createToken('ann', { role: 'client', expiresAtMs })
    const waiting = socket.call('/queries/never', { token, ...longPoll })
    const { body } = await socket.begin('/watches/endless', { token })
    const ended = once(body.resume(), 'end')

    if (expiresAtMs === null) await secure.node(2).service.identities.revoke('ann')
    await ended

    // Status 0 means that the call was closed without a response. On a slow host, the token may expire before
    // the call arrives, which gives 401.
    ok([0, 401].includes((await waiting)[0]))
    is((await socket.call('/commands/add', { token }))[0], 401)
  }

  // Bob's stream is still open, and none of Ann's streams or long polls is left.
  equal([kept.body.writable, seen.streams, await countPolls(secure.node(1))], [true, 0, 0])
})

test('a protocol violation closes the connection, but an invalid call does not', async () => {
  const call = '["call",1,"/queries/never"]'
  const frames = [
    '',
    '{}',
    '["call",0,"/"]',
    '["call",1,7]',
    `${call}\x1e${call}`,
    '["read",1,-1]',
    '["token",5]',
  ]

  // The last three exceed the limits of 256 messages per frame, 16 KiB per message head and 128 KiB per
  // frame. The byte 0x1e separates messages.
  for (const frame of [
    ...frames,
    Array(257).fill('["ping"]').join('\x1e'),
    `["token","${'x'.repeat(17_000)}"]`,
    'x'.repeat(140_000),
  ]) {
    using socket = await RawSocket.open(group.url(1))
    socket.webSocket.send(frame)

    // The close codes are 1009 (message too big) and 1008 (policy violation).
    is(await socket.closed, frame.length > 128 * 1024 ? 1009 : 1008, frame.slice(0, 50))
  }

  using socket = await RawSocket.open(group.url(1))

  for (const options of [
    { other: 1 },
    { stale: true },
    { holdMs: 5 },
    { client: 'a' },
    { deadline: 1 },
    [],
  ]) {
    is((await socket.call('/commands/add', { options }))[0], 400)
  }
  for (const body of ['{', '{"__proto__":1}']) is((await socket.call('/queries/text', { body }))[0], 400)
  is((await socket.call('/queries/text', { body: '1'.padEnd(70_000) }))[0], 413)
  is((await socket.call('/metrics'))[0], 404)
})

// Flow control and budgets

test('a short response overtakes a long one, which has only one window in flight', async () => {
  using socket = await RawSocket.open(group.url(1), { autoPong: false })
  const pings: Buffer[] = []
  socket.webSocket.on('ping', (data) => pings.push(data))

  // The node pings after every 64 KiB. Without a pong, it stops when the window of 256 KiB is full, which
  // takes 4 pings and about 16 parts.
  const long = socket.call('/queries/text', { body: '5000000' })
  await waitUntil(() => pings.length >= 4)
  for (let round = 0; round < 20; round++) is((await socket.call('/commands/add'))[0], 200)
  ok(socket.heads.filter(([type]) => type === 'part').length <= 17)

  socket.webSocket.on('ping', (data) => socket.webSocket.pong(data)).pong(pings.at(-1))
  is(JSON.parse((await long)[1]).result.length, 5_000_000)
})

test('an unread watch pauses, delays no call, and resumes without a gap', async () => {
  await using client = connect<typeof service>(group.url(1), longTimeouts)

  seen.items = 0
  const watch = client.watch.endless()
  await watch.start()

  for (let round = 0; round < 50; round++) is((await client.query.text(50_000)).length, 50_000)
  ok(seen.items < 20, `${seen.items}`)
  for (let item = 0; item < 100; item++) ok((await watch.next()).value === `${item}`.padEnd(10_000, '€'))

  await watch.return()
  await waitUntil(() => seen.streams === 0)
})

test('calls made in the same turn share a connection and an entry, and an abort cancels a long poll', async () => {
  const { app, replica } = group.node(1)
  await using client = connect<typeof service>(group.url(1), longTimeouts)
  await client.submit.add()

  const requests: unknown[] = []
  app.server.on('request', ({ url }) => requests.push(url))
  const stop = new AbortController()
  const before = replica.status.applied

  const waiting = client.query.never(undefined, { holdMs: 50_000, signal: stop.signal }).catch(String)
  is(new Set(await Promise.all(Array.from({ length: 100 }, () => client.submit.add()))).size, 100)
  ok(replica.status.applied - before < 50)
  equal([requests, await countPolls(group.node(1))], [[], 1])

  stop.abort('enough')
  is(await waiting, 'enough')

  await waitUntil(async () => (await countPolls(group.node(1))) === 0)
})

test('calls over the budget wait, even after cancellations, while another client is served', async () => {
  const token = await group.createToken('greedy', { role: 'client' })
  await using greedy = connect<typeof service>(group.url(1), { ...longTimeouts, token })
  await using other = connect<typeof service>(group.url(1), longTimeouts)
  await greedy.submit.add()

  const stop = new AbortController()
  const startCalls = (signal?: AbortSignal) =>
    Array.from({ length: 1_500 }, () => greedy.query.gated(undefined, { signal }))
  const cancelled = Promise.allSettled(startCalls(stop.signal))
  await waitUntil(() => gates.length === 1_500)
  stop.abort()
  await cancelled

  const calls = Promise.all(startCalls())
  await waitUntil(() => gates.length > 1_900)
  await Promise.all([other.submit.add(), other.submit.add(), sleep(200)])

  // The cancelled handlers are still running, so they count toward the budget (see `callMemoryBytesMax`).
  const running = gates.length
  ok(running <= 2_048, `${running}`)

  openGates()
  await waitUntil(() => gates.length === 3_000 - running)
  openGates()
  await calls
})

test("unauthenticated clients that acknowledge no responses do not reduce an identity's budget", async () => {
  await using secure = await openGroup({ insecure: false })
  const token = await secure.createToken('ann', { role: 'client' })

  // The error quotes the path, and so is sent in parts.
  const path = JSON.stringify('\u0001'.repeat(200))
  const outsiders: RawSocket[] = []
  for (let host = 2; host < 10; host++) {
    const socket = await RawSocket.open(secure.url(1), { autoPong: false, localAddress: `127.0.0.${host}` })
    for (let id = 1; id <= 1_000; id++) socket.webSocket.send(`["call",${id},${path}]`)
    outsiders.push(socket)
  }

  // A node sends pongs to signal that it has stopped reading a connection.
  await waitUntil(() => outsiders.some(({ heads }) => heads.filter(([type]) => type === 'pong').length > 1))

  // After a slow handshake, our own client would use HTTP, where this budget does not apply.
  using ann = await RawSocket.open(secure.url(1))
  const calls = Promise.all(Array.from({ length: 1_900 }, () => ann.call('/queries/gated', { token })))

  try {
    await waitUntil(
      () => gates.length === 1_900,
      () => `${gates.length} calls run`,
    )
  } finally {
    for (const socket of outsiders) socket.webSocket.terminate()
    openGates()
  }

  await calls
})

test('health checks and unknown tokens cannot exhaust the pending reads', async () => {
  await using secure = await openGroup({ insecure: false })
  const { app, replica } = secure.node(1)
  const requests = [
    { url: '/healthz' },
    { url: '/queries/admin/time', headers: { authorization: 'Bearer x' } },
  ]

  for (const request of requests) {
    let readsMax = 0
    const countReads = (name: string) =>
      function (this: object, ...options: []) {
        readsMax = Math.max(readsMax, replica.status.pending.reads)
        return Object.getPrototypeOf(this)[name].apply(this, options)
      }

    mock.method(replica.admin, 'probe', countReads('probe'))
    mock.method(replica, 'barrier', countReads('barrier'))
    const responses = await Promise.all(Array.from({ length: 200 }, () => app.inject(request)))
    mock.restoreAll()

    equal(new Set(responses.map(({ statusCode }) => statusCode)), new Set([request.headers ? 401 : 200]))

    // At most 16 shared reads are in flight, however many requests wait for them.
    ok(readsMax > 0 && readsMax <= 20, `${request.url}: ${readsMax}`)
  }
})

test('a waiting call retains only its own message, not the whole frame', async () => {
  const measureHeap = (): number => {
    collectGarbage()
    return process.memoryUsage().heapUsed
  }
  using socket = await RawSocket.open(group.url(1))
  const before = measureHeap()

  // Each frame has a short call, followed by a ping with 120 kB of padding.
  for (let id = 1; id <= 400; id++) {
    socket.webSocket.send(
      `["call",${id},"/queries/neverFor",{"holdMs":50000}]\n"${'x'.repeat(20)}"\x1e["ping"]\n${'x'.repeat(120_000)}`,
    )
  }

  await waitUntil(async () => (await countPolls(group.node(1))) === 400)

  const bytesPerCall = (measureHeap() - before) / 400
  ok(bytesPerCall < 40_000, `${bytesPerCall} bytes`)
})

test('a client that keeps reading gets many long responses without a retry', async () => {
  using socket = await RawSocket.open(group.url(1))

  const calls = Array.from(
    { length: 2_500 },
    async () => (await socket.call('/queries/text', { body: '20000' }))[0],
  )

  equal(new Set(await Promise.all(calls)), new Set([200]))
})

// Closing connections

test('on shutdown, a node notifies its clients, completes their calls, and then closes', async () => {
  await using stopping = await openGroup()
  using socket = await RawSocket.open(stopping.url(1))
  const calls = Promise.all([socket.call('/queries/gated'), socket.call('/queries/never', longPoll)])
  await socket.begin('/watches/admin/status')

  const closed = stopping.node(1).app.close()
  await waitUntil(() => socket.heads.some(([type]) => type === 'closing'))
  await sleep(300)
  openGates()

  equal(await calls, [
    [200, '{}'],
    [200, '{"result":false}'],
  ])

  // Close code 1001 means "going away".
  is(await socket.closed, 1001)

  await closed
})

test('a node closes a connection that is idle, or whose client has died', async () => {
  await using strict = await openGroup({ unreadMs: 1_500 })
  using idle = await RawSocket.open(strict.url(1))
  using dead = await RawSocket.open(strict.url(1), { autoPong: false })
  await dead.begin('/watches/endless')

  await Promise.all([idle.closed, dead.closed])
  await waitUntil(() => seen.streams === 0)
})

test.run()
