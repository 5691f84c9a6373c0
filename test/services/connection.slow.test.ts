// Tests the client's connection guarantees, over a WebSocket and over plain HTTP.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ConnectOptions, connect } from '@quorate/client'
import { declareEvents, defineMachine, Table } from '@quorate/core'
import { DevGroup, defineService, operationsOf, query, RequestError } from '@quorate/server'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { z } from 'zod'
import { Relay } from '../support/relay.ts'
import { createStandIn, listen } from '../support/stand-in.ts'
import { waitUntil } from '../support/wait-until.ts'

const machine = defineMachine({
  name: 'bank',
  version: 1,
  initial: () => ({ count: 0, accounts: new Table<number>() }),
  limits: { idempotencyBytesMax: 20_000 },
  events: declareEvents<number>(),
  inputs: { count: z.void(), split: z.int() },
  reducers: {
    count(state, _, ctx) {
      ctx.emit(++state.count)
      return state.count
    },
    split({ accounts }, share) {
      accounts.set('a', share)
      accounts.set('b', 100 - share)
    },
  },
})

const define = operationsOf<typeof machine>()

/** Releases the calls that have started and are waiting for the test. */
const gates: (() => void)[] = []
const awaitGate = (): Promise<void> => new Promise((open) => gates.push(open))
const gated = { role: 'client', input: z.void(), result: z.int() } as const

/** Releases all waiting calls, and returns their number. */
function openGates(): number {
  return gates.splice(0).map((open) => open()).length
}

const service = defineService({
  machine,
  // A token is a name, optionally followed by its expiry time.
  authenticate(token) {
    const [name = '', expiry = '9e15'] = token.split('/')
    return Number(expiry) > Date.now() ? { name, expiresAtMs: Number(expiry) } : null
  },
  commands: {
    count: 'client',
    split: 'client',
    slow: define.command({ ...gated, run: (_, call) => awaitGate().then(() => call.submit.count()) }),
  },
  queries: {
    total: query(z.void(), ({ count }) => count, { role: 'reader' }),
    text: query(z.int(), (_, length) => `x${'😀'.repeat(length / 2)}`, { role: 'reader' }),
    length: query(z.string(), (_, text) => text.length, { role: 'reader' }),
    slowRead: define.query({ ...gated, run: () => awaitGate().then(() => 7) }),
  },
  watches: {
    accounts: query(z.void(), ({ accounts }) => accounts, { role: 'reader' }),
    count: query(z.void(), ({ count }) => count, { role: 'reader' }),
    failing: define.watch({
      role: 'client',
      input: z.string(),
      result: z.int(),
      open(code) {
        throw new RequestError(410, code, 'No')
      },
    }),
  },
  events: 'client',
  userEvents: () => true,
})

for (const webSocket of [true, false]) {
  const test = suite(webSocket ? 'over a WebSocket' : 'over HTTP')
  let group: DevGroup<typeof machine>
  let users = 0
  const open = (options: ConnectOptions = {}, urls = [group.url(1)]) =>
    connect<typeof service>(urls, { webSocket, token: `${users++}`, responseTimeoutMs: 60_000, ...options })

  test.before(async () => {
    group = await DevGroup.open(service, { log: null, insecure: false })
  })

  test.after.each(() => void openGates())
  test.after(() => group.close())

  test('a slow call does not block other calls', async () => {
    await using client = open()

    const slow = client.query.slowRead()
    is(await client.query.total(undefined, { signal: AbortSignal.timeout(10_000) }), 0)

    await waitUntil(() => openGates() === 1)
    is(await slow, 7)
  })

  test('a slow call runs once, although it takes longer than `responseTimeoutMs`', async () => {
    await using client = open({ responseTimeoutMs: 1_500 })

    await client.submit.count()
    const slow = Promise.allSettled([client.query.slowRead(), client.submit.slow()])
    await sleep(2_500)

    // A retry of either call would have added a third gate.
    is(openGates(), 2)
    equal(
      (await slow).map(({ status }) => status),
      ['fulfilled', 'fulfilled'],
    )
  })

  test("a call fails over from a hung node, but still accepts that node's late response", async () => {
    const relay = await Relay.open(group.url(1))
    await using client = open({ responseTimeoutMs: 1_000 }, [relay.url, group.url(2)])
    const slow = client.query.slowRead()

    await waitUntil(() => gates.length === 1)
    relay.hang()
    await waitUntil(() => gates.length === 2)
    relay.goOn()
    // Release only the call at node 1.
    gates[0]?.()

    is(await Promise.race([slow, sleep(10_000, 'discarded', { ref: false })]).finally(() => relay.close()), 7)
  })

  test('a call that never completes fails at its deadline', async () => {
    await using client = open({ responseTimeoutMs: 200, deadlineMs: 500 })
    is(await client.query.slowRead().catch(({ code }) => code), 'unavailable')
  })

  test('outcomes do not pile up, even while a command waits and another was abandoned', async () => {
    await using client = open()
    const before = await client.query.total()
    const stop = new AbortController()
    const slow = Promise.allSettled([
      client.submit.slow(),
      client.submit.slow(undefined, { signal: stop.signal }),
    ])

    await waitUntil(() => gates.length === 2)
    stop.abort()
    // These 200 commands and the slow one that was not abandoned each add 1.
    for (let round = 0; round < 20; round++) {
      await Promise.all(Array.from({ length: 10 }, () => client.submit.count()))
    }

    openGates()

    equal(
      (await slow).map(({ status }) => status),
      ['fulfilled', 'rejected'],
    )
    is(await client.query.total(), before + 201, 'The abandoned call has stopped before its command')
  })

  test('a token that changes on every call neither breaks failover nor causes endless retries', async () => {
    let issued = 0
    await using valid = open({ token: async () => `ann/${9e15 + issued++}` }, [
      'http://127.0.0.1:1',
      group.url(2),
    ])

    await Promise.all([valid.submit.count(), valid.query.total()])
    is(issued, 1)

    // These tokens expired long ago. The client tries two of them, and then gives up.
    await using expired = open({ token: async () => `ann/${issued++}` })
    is(await expired.query.total().catch(({ code }) => code), 'unauthorized')
    is(issued, 3)
  })

  test('a token function that fails is called again, and one that hangs does not exceed the deadline', async () => {
    let calls = 0
    await using flaky = open({ token: async () => (calls++ < 2 ? Promise.reject(new Error('down')) : 'bob') })
    await flaky.submit.count()

    await using hung = open({ token: () => new Promise(() => {}), responseTimeoutMs: 100, deadlineMs: 200 })
    const error = await hung.submit.count().catch((error) => error)

    equal([error.code, error.outcome], ['unavailable', 'unapplied'])
    match(error.message, 'token')
  })

  test('a watch survives the expiry of its token', async () => {
    let issued = 0
    await using watcher = open({ token: () => (issued++ === 0 ? `cat/${Date.now() + 500}` : 'cat') })
    await using writer = open()
    const watch = watcher.watch.count()

    await watch.next()
    const next = watch.next()
    await waitUntil(() => issued === 2)

    is(await writer.submit.count(), (await next).value)
  })

  test("a table watch yields the initial rows, and then each command's changes together", async () => {
    await using client = open()
    const watch = client.watch.accounts()
    const rows = (share: number) => [
      { key: 'a', after: share },
      { key: 'b', after: 100 - share },
    ]

    equal((await Promise.race([watch.next(), sleep(10_000, null, { ref: false })]))?.value, [])

    for (const share of [50, 70]) {
      await client.submit.split(share)
      equal((await watch.next()).value, rows(share))
    }

    equal((await client.watch.accounts().next()).value, rows(70))
  })

  test('a stream that has started misses no event', async () => {
    await using client = open()

    for (let round = 0; round < 40; round++) {
      const events = client.events()
      await events.start()

      is(await client.submit.count(), (await events.next()).value)

      await events.return()
    }
  })

  test('an idle stream can be closed while a reader is waiting', async () => {
    await using client = open()
    const events = client.events()
    await events.start()

    const results = Promise.all([events.next(), sleep(50).then(() => events.return())])
    const done = { done: true, value: undefined }
    equal(await Promise.race([results, sleep(10_000, 'open', { ref: false })]), [done, done])
  })

  test('a watch that is rejected at its start fails, whatever the code is', async () => {
    await using client = open()

    for (const code of ['superseded', 'too-old']) {
      const watch = client.watch.failing(code, { signal: AbortSignal.timeout(10_000) })
      is(await watch.next().catch((error) => error.code), code)
    }
  })

  test('long inputs and results arrive intact', async () => {
    await using client = open()

    for (const length of [0, 1_000, 32_000, 60_000]) is(await client.query.length('x'.repeat(length)), length)
    for (const length of [1_000, 16_384, 1_000_000]) {
      ok((await client.query.text(length)) === `x${'😀'.repeat(length / 2)}`)
    }
  })

  test.run()
}

const behindProxy = suite('behind a proxy without upgrades')

/** Fakes a proxy and its node. It responds to a probe after `probeMs`, or never if that is `null`. */
async function openProxy(probeMs: number | null) {
  const counts = { handshakes: 0, openProbes: 0 }
  const server = createStandIn((request, response) => {
    if (request.method === 'POST') return void response.end('{"result":0}')

    counts.openProbes += 1
    response.once('close', () => counts.openProbes--)
    if (probeMs !== null) setTimeout(() => response.end('{}'), probeMs)
  }).on('upgrade', (_, socket) => {
    counts.handshakes += 1
    socket.on('error', () => {}).end('HTTP/1.1 400 Bad Request\r\n\r\n')
  })

  const url = await listen(server)
  return { url, counts, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

behindProxy('a client settles on HTTP, even if new calls keep arriving during its probe', async () => {
  using proxy = await openProxy(100)
  await using client = connect<typeof service>(proxy.url, { responseTimeoutMs: 60_000 })
  let responses = 0
  const calls: Promise<unknown>[] = []
  const callUntil = async (isDone: () => boolean): Promise<number> => {
    await waitUntil(() => {
      calls.push(client.query.total().then(() => responses++))
      return isDone()
    })
    return proxy.counts.handshakes
  }

  const handshakesBefore = await callUntil(() => responses >= 50)

  // Another 100 calls cause no further WebSocket handshake.
  is(await callUntil(() => responses >= 150), handshakesBefore)

  await Promise.all(calls)
})

behindProxy('a probe without a response is abandoned, so that it cannot keep the process alive', async () => {
  using proxy = await openProxy(null)
  await using client = connect<typeof service>(proxy.url, { responseTimeoutMs: 1_000, deadlineMs: 1 })

  is(await client.query.total().catch(({ code }) => code), 'unavailable')

  await waitUntil(() => proxy.counts.openProbes === 0, 'the probe is given up', 30_000)
  equal(proxy.counts, { handshakes: 1, openProbes: 0 })
})

behindProxy.run()
