// If a node dies or hangs, the client continues with another one, and each command takes effect once.

import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http'
import { LockClient } from '@quorate/client'
import { listen } from '@quorate/server/internal'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { Relay } from '../../../../test/support/relay.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { Nodes } from '../server/service.test-support.ts'
import { timeouts } from './client-suite.test-support.ts'

interface Context {
  nodes: Nodes
  urls: readonly string[]
  relay: Relay
  client: LockClient
}

const test = suite<Context>('client fail-over')
/** Long enough that a session survives if a busy host stalls for 7 s. */
const ttlMs = 12_000

test.before(async (context) => {
  context.nodes = await Nodes.open()
  context.urls = context.nodes.urls
})
test.after(({ nodes }) => nodes.close())

/** Puts a relay in front of the node that the client asks first. */
test.before.each(async (context) => {
  const [first = '', ...others] = context.urls
  context.relay = await Relay.open(first)
  context.client = new LockClient({
    urls: [context.relay.url, ...others],
    responseTimeoutMs: 1_000,
    deadlineMs: 60_000,
  })
})
test.after.each(async ({ client, relay }) => {
  await client.close()
  await relay.close()
})

/** For tests that need a late copy to run. On a WebSocket, its cancellation would arrive with it. */
const connectOverHttp = ({ relay, urls }: Context): LockClient =>
  new LockClient({
    urls: urls.with(0, relay.url),
    responseTimeoutMs: 1_000,
    deadlineMs: 60_000,
    webSocket: false,
  })

/** Returns the time at which the group will end a session. */
const expiry = async ({ nodes }: Context, id: string): Promise<number> =>
  (await nodes.query('session', { session: id })).body.expiresAtMs

const lockOf = async ({ nodes }: Pick<Context, 'nodes'>, lock: string) =>
  (await nodes.query('get', { lock })).body

test('a session survives the death of its node', async (context) => {
  const { client, relay } = context
  const session = await client.openSession({ ttlMs })
  const lock = await session.acquire('kept')
  const before = await expiry(context, session.id)
  await relay.close()
  await waitUntil(async () => (await expiry(context, session.id)) !== before)
  is(lock.signal.aborted, false)
  equal(
    (await lockOf(context, 'kept')).holders.map(({ token }: { token: number }) => token),
    [lock.token],
  )
})

test('a session is opened once, even if the first node answers late', async (context) => {
  const { relay, nodes } = context
  await using client = connectOverHttp(context)
  const before = nodes.replica().state.sessions
  relay.hang()
  const late = new Promise((resolve) => {
    nodes
      .node(1)
      .app.server.on(
        'request',
        ({ method }, response) => method === 'POST' && response.once('finish', resolve),
      )
  })
  const { id } = await client.openSession({ ttlMs: 120_000, graceMs: 60_000 })
  relay.goOn()
  await late
  const opened = [...nodes.replica().state.sessions].filter(([session]) => !before.has(session))
  equal(
    opened.map(([session]) => session),
    [id],
  )
})

test('if the first node does not answer, a session with a long grace still gets its whole lease', async (context) => {
  const { client, relay } = context
  relay.hang()
  const startMs = performance.now()
  const session = await client.openSession({ ttlMs: 60_000, graceMs: 58_000 })
  // The second attempt begins after 1 s (`responseTimeoutMs`). From then on, the lease lasts 2 s (`ttlMs` - `graceMs`).
  ok(session.safeUntilMs > startMs + 2_900)
})

test('a delayed command is refused if another node has already executed it', async (context) => {
  const { relay, nodes } = context
  await using client = connectOverHttp(context)
  const session = await client.openSession({ ttlMs })
  relay.hang()
  const lock = await session.acquire('once')
  await lock.release()
  const late = new Promise((resolve) => {
    nodes.node(1).app.server.on('request', ({ method }, response) => {
      if (method === 'POST') response.once('finish', () => resolve(response.statusCode))
    })
  })
  relay.goOn()
  is(await late, 409)
  equal((await lockOf(context, 'once')).holders, [])
})

test('if its node hangs, a client learns from another node that an operator took its lock', async (context) => {
  const { client, relay, nodes } = context
  const session = await client.openSession({ ttlMs })
  const { signal } = await session.acquire('taken away')
  const lost = new Promise((resolve) => signal.addEventListener('abort', resolve))
  relay.hang()
  await nodes.submit('forceRelease', { lock: 'taken away' }, { node: 2 })
  // The first node does not answer, so the client switches to the next one.
  await session.acquire('other')
  await lost
  is(signal.reason.code, 'released-by-operator')
})

test('a session survives if its only node answers later than `responseTimeoutMs`', async ({ relay }) => {
  await using client = new LockClient({ urls: [relay.url], responseTimeoutMs: 1_000, deadlineMs: 60_000 })
  const session = await client.openSession({ ttlMs })
  relay.delayMs = 1_500
  const { safeUntilMs } = session
  await waitUntil(() => session.safeUntilMs !== safeUntilMs || session.signal.aborted)
  is(session.signal.aborted, false)
})

/** Forwards all requests that `answer` does not handle. */
function proxyOf(
  url: string,
  respond: (asked: IncomingMessage, response: ServerResponse) => boolean,
): Server {
  return createServer((asked, response) => {
    if (respond(asked, response)) return
    const { method = '', headers } = asked
    asked.pipe(
      request(`${url}${asked.url}`, { method, headers }, (responded) => {
        response.writeHead(responded.statusCode ?? 0, responded.headers)
        responded.pipe(response)
      }),
    )
  })
}

test('if a client cannot find out whether it was granted a lock, it gives the lock back', async ({
  nodes,
  urls,
}) => {
  await using other = new LockClient({ urls, ...timeouts })
  const held = await (await other.openSession({ ttlMs: 60_000 })).acquire('x')
  const proxy = proxyOf(urls[0] ?? '', (asked, response) => {
    // After `holdMs`, the service answers that the client must still wait for the lock. The client then asks again.
    asked.url = asked.url?.replace(/holdMs=\d+/, 'holdMs=1')
    if (!asked.url?.startsWith('/queries/locks/request')) return false
    void held.release()
    response.writeHead(503).end()
    return true
  })
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], deadlineMs: 100 })
  const session = await client.openSession({ ttlMs: 60_000 })
  const error = await session.acquire('x', { waitMs: 1_000 }).catch((error) => error)
  is(error.code, 'unavailable')
  equal((await lockOf({ nodes }, 'x')).holders, [])
  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

/** Refuses the first `max` releases or closes, and adds their paths to `refused`. Forwards all other requests. */
function refusingProxy(url: string, max: number, refused: string[] = []): Server {
  return proxyOf(url, (incoming, response) => {
    const { url: path = '' } = incoming
    if (!/\/(release|closeSession)$/.test(path) || refused.length === max) return false
    refused.push(path)
    response.writeHead(401).end('{"error": {"code": "unauthorized", "message": ""}}')
    return true
  })
}

test('a failed release is never ignored, and can be repeated', async ({ nodes, urls }) => {
  const proxy = refusingProxy(urls[0] ?? '', 1)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  const lock = await (await client.openSession({ ttlMs: 60_000 })).acquire('refused')
  const unhandled = once(process, 'unhandledRejection')
  void lock.release()
  is((await unhandled)[0].code, 'unauthorized')
  await lock.release()
  equal((await lockOf({ nodes }, 'refused')).holders, [])
  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

test('a release that fails at the end of a `using` block is repeated', async ({ urls }) => {
  const proxy = refusingProxy(urls[0] ?? '', 2)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  const session = await client.openSession({ ttlMs: 60_000 })
  {
    using _ = await session.acquire('block')
  }
  await session.acquire('block')
  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

test('a failed withdrawal from a lock queue is repeated', async ({ nodes, urls }) => {
  const refused: string[] = []
  const proxy = refusingProxy(urls[0] ?? '', 2, refused)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  const session = await client.openSession({ ttlMs: 60_000 })
  await session.acquire('queue')
  const controller = new AbortController()
  const { signal } = controller
  const calls = [session.acquire('queue', { signal }), session.acquire('queue', { signal })]
  const failures = calls.map((call) => call.catch((error) => error))
  await waitUntil(() => nodes.replica().state.waiting >= 2)
  controller.abort('enough')
  equal(await Promise.all(failures), ['enough', 'enough'])
  is(refused.length, 2)
  await waitUntil(() => nodes.replica().state.waiting === 0)
  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

test('an aborted call does not wait for nodes that hang', async ({ nodes, relay }) => {
  const options = { urls: [relay.url], responseTimeoutMs: 1_000, deadlineMs: 0 }
  await using client = new LockClient(options)
  const session = await client.openSession({ ttlMs: 60_000 })
  const held = await session.acquire('hung')
  const controller = new AbortController()
  const waits = session.acquire('hung', { signal: controller.signal }).catch((error) => error)
  await waitUntil(() => nodes.replica().state.waiting > 0)
  relay.hang()
  controller.abort('enough')
  is(await waits, 'enough')
  is(session.signal.aborted, false)
  relay.goOn()
  await waitUntil(() => nodes.replica().state.waiting === 0)
  await held.release()
})

test('`close` with a signal that has fired does not wait for nodes that hang', async ({ relay }) => {
  const client = new LockClient({ urls: [relay.url], ...timeouts })
  const session = await client.openSession({ ttlMs })
  relay.hang()
  // Without the signal, the client would try for a minute.
  await client.close(AbortSignal.abort())
  is(session.signal.aborted, true)
})

test('a client closes all sessions even if one of them cannot be closed', async ({ nodes, urls }) => {
  const proxy = refusingProxy(urls[0] ?? '', 1)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  for (const name of ['first', 'second']) await (await client.openSession({ ttlMs: 60_000 })).acquire(name)
  is((await client.close().catch((error) => error)).code, 'unauthorized')
  equal((await lockOf({ nodes }, 'second')).holders, [])
  proxy.closeAllConnections()
  proxy.close()
})

/** How a proxy answers requests for events. */
const proxies: Readonly<Record<string, (response: ServerResponse) => void>> = {
  'buffers events': (response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
  },
  'answers requests for events with 504': (response) => {
    response.writeHead(504).end()
  },
}

for (const [name, respond] of Object.entries(proxies))
  test(`a holder learns that an operator took its lock, even if a proxy ${name}`, async ({
    nodes,
    urls: [url = ''],
  }) => {
    const proxy = proxyOf(url, (asked, response) => {
      if (!asked.url?.startsWith('/watches/')) return false
      respond(response)
      return true
    })
    const urls = [`http://127.0.0.1:${await listen(proxy, 0)}`]
    // With these short limits, the client soon gives up requests for events, and checks its locks instead. Other calls
    // succeed at the first attempt, so the limits do not affect them.
    const client = new LockClient({ urls, ...timeouts, deadlineMs: 100, silenceMs: 100 })
    const session = await client.openSession({ ttlMs: 60_000 })
    const { signal } = await session.acquire('taken')
    await nodes.submit('forceRelease', { lock: 'taken' })
    if (!signal.aborted) await once(signal, 'abort')
    is(signal.reason.code, 'released-by-operator')
    await client.close()
    proxy.closeAllConnections()
    proxy.close()
  })

test.run()
