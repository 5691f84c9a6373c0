// Tests the client behind a proxy that rejects or delays individual requests. Failover is tested in
// test/service-simulation.

import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http'
import { LockClient } from '@quorate/client'
import { listen } from '@quorate/server/internal'
import { waitUntil } from '@quorate/test-support/wait-until'
import { equal, is } from 'uvu/assert'
import { type ClientContext, clientSuite, timeouts } from './client-suite.test-support.ts'

const test = clientSuite('behind a proxy')

const getLock = async ({ nodes }: Pick<ClientContext, 'nodes'>, lock: string) =>
  (await nodes.query('get', { lock })).body

/** Forwards all requests that `respond` does not handle. */
function createProxy(
  url: string,
  respond: (incoming: IncomingMessage, response: ServerResponse) => boolean,
): Server {
  return createServer((incoming, response) => {
    if (respond(incoming, response)) return

    const { method = '', headers } = incoming
    incoming.pipe(
      request(`${url}${incoming.url}`, { method, headers }, (upstream) => {
        response.writeHead(upstream.statusCode ?? 0, upstream.headers)
        upstream.pipe(response)
      }),
    )
  })
}

test('a client releases a lock if it cannot tell whether the lock was granted', async ({ nodes, urls }) => {
  await using other = new LockClient({ urls, ...timeouts })
  const held = await (await other.openSession({ ttlMs: 60_000 })).acquire('x')
  const proxy = createProxy(urls[0] ?? '', (incoming, response) => {
    // After `holdMs`, the service responds that the request is still waiting, and the client polls again.
    incoming.url = incoming.url?.replace(/holdMs=\d+/, 'holdMs=1')
    if (!incoming.url?.startsWith('/queries/locks/request')) return false

    void held.release()
    response.writeHead(503).end()
    return true
  })

  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], deadlineMs: 100 })
  const session = await client.openSession({ ttlMs: 60_000 })

  const error = await session.acquire('x', { waitMs: 1_000 }).catch((error) => error)
  is(error.code, 'unavailable')

  await waitUntil(async () => (await getLock({ nodes }, 'x')).holders.length === 0, 'the withdrawal')
  is(session.signal.aborted, false)

  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

/** Rejects the first `max` releases or closes, recording their paths in `rejected`. Forwards all else. */
function createRejectingProxy(url: string, max: number, rejected: string[] = []): Server {
  return createProxy(url, (incoming, response) => {
    const { url: path = '' } = incoming
    if (!/\/(release|closeSession)$/.test(path) || rejected.length === max) return false

    rejected.push(path)
    response.writeHead(401, { 'quorate-node': 1 }).end('{"error": {"code": "unauthorized", "message": ""}}')
    return true
  })
}

test('a failed release is never ignored, and can be retried', async ({ nodes, urls }) => {
  const proxy = createRejectingProxy(urls[0] ?? '', 1)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  const lock = await (await client.openSession({ ttlMs: 60_000 })).acquire('refused')
  const unhandled = once(process, 'unhandledRejection')

  void lock.release()
  is((await unhandled)[0].code, 'unauthorized')

  await lock.release()
  equal((await getLock({ nodes }, 'refused')).holders, [])

  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

test('a release that fails at the end of a `using` block is retried', async ({ urls }) => {
  const proxy = createRejectingProxy(urls[0] ?? '', 2)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  const session = await client.openSession({ ttlMs: 60_000 })

  {
    using _ = await session.acquire('block')
  }

  // This waits until the release has succeeded, on its third attempt.
  await session.acquire('block')

  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

test('a failed withdrawal from a lock queue is retried', async ({ nodes, urls }) => {
  const rejected: string[] = []
  const proxy = createRejectingProxy(urls[0] ?? '', 2, rejected)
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

  await waitUntil(() => nodes.replica().state.waiting === 0)
  is(rejected.length, 2)

  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

test('a client closes all sessions even if one of them cannot be closed', async ({ nodes, urls }) => {
  const proxy = createRejectingProxy(urls[0] ?? '', 1)
  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(proxy, 0)}`], ...timeouts })
  for (const name of ['first', 'second']) await (await client.openSession({ ttlMs: 60_000 })).acquire(name)

  is((await client.close().catch((error) => error)).code, 'unauthorized')
  equal((await getLock({ nodes }, 'second')).holders, [])

  proxy.closeAllConnections()
  proxy.close()
})

/** Ways in which a proxy can break an event stream. */
const proxies: Readonly<Record<string, (response: ServerResponse) => void>> = {
  'buffers events': (response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
  },
  'responds to event stream requests with 504': (response) => {
    response.writeHead(504).end()
  },
}

for (const [name, respond] of Object.entries(proxies)) {
  test(`a holder learns that an operator took its lock, even if a proxy ${name}`, async ({
    nodes,
    urls: [url = ''],
  }) => {
    const proxy = createProxy(url, (incoming, response) => {
      if (!incoming.url?.startsWith('/watches/')) return false
      respond(response)
      return true
    })

    const urls = [`http://127.0.0.1:${await listen(proxy, 0)}`]

    // With these short timeouts, the client soon gives up on the event stream and polls its locks instead.
    // Other calls succeed on the first attempt, so the timeouts do not affect them.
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
}

test.run()
