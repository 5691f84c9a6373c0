// The client behind a proxy that rejects or holds back single requests. services/quorate/simulation tests its
// fail-over.

import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http'
import { LockClient } from '@quorate/client'
import { listen } from '@quorate/server/internal'
import { waitUntil } from '@quorate/test-support/wait-until'
import { equal, is } from 'uvu/assert'
import { type ClientContext, clientSuite, timeouts } from './client-suite.test-support.ts'

const test = clientSuite('behind a proxy')

const lockOf = async ({ nodes }: Pick<ClientContext, 'nodes'>, lock: string) =>
  (await nodes.query('get', { lock })).body

/** Forwards all requests that `respond` does not handle. */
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
    // After `holdMs`, the service answers that the client must still wait for the lock. The client then asks
    // again.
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

  await waitUntil(async () => (await lockOf({ nodes }, 'x')).holders.length === 0, 'the withdrawal')
  is(session.signal.aborted, false)

  await client.close()
  proxy.closeAllConnections()
  proxy.close()
})

/**
 * Refuses the first `max` releases or closes, and adds their paths to `refused`. Forwards all other requests.
 */
function refusingProxy(url: string, max: number, refused: string[] = []): Server {
  return proxyOf(url, (incoming, response) => {
    const { url: path = '' } = incoming
    if (!/\/(release|closeSession)$/.test(path) || refused.length === max) return false
    refused.push(path)
    response.writeHead(401, { 'quorate-node': 1 }).end('{"error": {"code": "unauthorized", "message": ""}}')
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

  await waitUntil(() => nodes.replica().state.waiting === 0)
  is(refused.length, 2)

  await client.close()
  proxy.closeAllConnections()
  proxy.close()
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

for (const [name, respond] of Object.entries(proxies)) {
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

    // With these short limits, the client soon gives up requests for events, and checks its locks instead.
    // Other calls succeed at the first attempt, so the limits do not affect them.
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
