// Tests what a client does if a node is slow or does not respond, and how it closes connections.

import dns from 'node:dns'
import { createServer, type ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { createStandIn, listen } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { listNodeProblems, Nodes } from './nodes.ts'

test('the error lists every address of a host name if all connections fail', async () => {
  const { lookup } = dns
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }))

  Object.assign(dns, {
    lookup: (_host: string, _options: object, callback: LookupCallback) => callback(null, addresses),
  })
  const nodes = new Nodes(['http://node.example:1'], { responseTimeoutMs: 60_000, deadlineMs: 0 })
  const error = await nodes.ask(() => ({ method: 'GET', path: '/' })).catch((thrown) => thrown)
  Object.assign(dns, { lookup })

  match(error.message, /: connect ECONNREFUSED 127\.0\.0\.1:1, connect ECONNREFUSED 127\.0\.0\.2:1/)

  nodes.close()
})

type LookupCallback = (error: null, addresses: readonly dns.LookupAddress[]) => void

test('the error tells a node that cannot be reached from one that does not respond', async () => {
  const silentServer = createStandIn(() => {})
  const silentUrl = await listen(silentServer)
  const nodes = new Nodes(['http://127.0.0.1:1', silentUrl], { responseTimeoutMs: 1_000, deadlineMs: 0 })

  const error = await nodes.ask(() => ({ method: 'GET', path: '/' })).catch((thrown) => thrown)
  nodes.close()
  silentServer.close()

  equal(
    listNodeProblems(error).map(({ url, kind }) => [url, kind]),
    [
      ['http://127.0.0.1:1', 'unreachable'],
      [silentUrl, 'timeout'],
    ],
  )
})

test('a request other than a long poll is not aborted when the client switches nodes', async () => {
  const held: ServerResponse[] = []
  const first = createStandIn(({ method }, response) => {
    if (method === 'DELETE') held.push(response)
    else response.writeHead(503).end()
  })
  const second = createStandIn((_, response) => {
    response.end('{}')
    // The client has left the first node, which responds only now.
    for (const heldResponse of held) heldResponse.end('{}')
  })

  const urls = await Promise.all([first, second].map(listen))
  const nodes = new Nodes(urls, { responseTimeoutMs: 60_000 })

  const deleted = nodes.ask(() => ({ method: 'DELETE', path: '/keys/a' }))
  await waitUntil(() => held.length > 0)
  await nodes.ask(() => ({ method: 'GET', path: '/keys/a' }))

  is((await deleted).status, 200)

  nodes.close()
  for (const server of [first, second]) server.close()
})

test('a response may take longer than `responseTimeoutMs`, as long as data keeps arriving', async () => {
  const parts = 40
  const server = createStandIn(async (_, response) => {
    response.write('[0')
    for (let part = 1; part < parts; part++) {
      await sleep(50)
      response.write(`,${part}`)
    }
    response.end(']')
  })

  // On a slow host, a part may come too late. The client then retries, and waits up to five times
  // `responseTimeoutMs`.
  const options = { responseTimeoutMs: 300, deadlineMs: 20_000 }
  const nodes = new Nodes([await listen(server)], options)

  const { body } = await nodes.ask(() => ({ method: 'GET', path: '/' }))

  is((body as number[]).length, parts)

  nodes.close()
  server.close()
})

test('a stall and its handshake extend the deadline, but a node that hangs or has no majority does not', async () => {
  /** Counts the requests to a fake node that sends these responses in order. `null` means no response. */
  const countRequests = async (
    ...responses: (readonly [status: number, code: string] | null)[]
  ): Promise<number> => {
    let count = 0
    const server = createStandIn((_, response) => {
      const result = responses[Math.min(count++, responses.length - 1)]
      if (result) {
        response
          .writeHead(result[0], { 'quorate-node': 1 })
          .end(JSON.stringify({ error: { code: result[1], message: '' } }))
      }
    })

    // The default deadline is 0 ms, so the client retries only if the deadline is extended.
    const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 1_000 }, 0)
    await nodes.ask(() => ({ method: 'GET', path: '/' })).catch(() => {})

    nodes.close()
    server.close()
    return count
  }

  const noQuorum = [503, 'no-quorum'] as const
  const [countInMinority, ...counts] = await Promise.all([
    // The node loses its majority in a stall, so the client gives up before the success.
    countRequests([503, 'deadline-exceeded'], ...Array(20).fill(noQuorum), [200, '']),
    // A stall is followed by a short handshake, so the client gets to the fifth response.
    countRequests(null, [504, 'deadline-exceeded'], [503, 'deadline-exceeded'], noQuorum, [200, '']),
    // The node has no majority from the start, and gets one request.
    countRequests(noQuorum),
    // The node hangs, and gets two requests.
    countRequests(null),
  ])

  equal(counts, [5, 1, 2])
  ok(countInMinority < 20, 'The client has waited for a node that lost its majority in the stall')
})

test('the client closes an idle connection before the server does', async () => {
  const server = createServer(
    { keepAliveTimeout: 2_000 },
    (_, response) => void response.setHeader('quorate-node', 1).end('{}'),
  )
  const closed = new Promise((resolve) => {
    server.on('connection', (socket) => {
      socket.once('end', () => resolve('by the client'))
      socket.once('close', () => resolve('by the server'))
    })
  })

  const nodes = new Nodes([await listen(server)], {})
  await nodes.ask(() => ({ method: 'GET', path: '/' }))

  is(await closed, 'by the client')

  nodes.close()
  server.close()
})

test('closing the client fails a pending request with an error that says so', async () => {
  const server = createStandIn(() => nodes.close())
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000 })
  const request = { method: 'DELETE', path: '/keys/a' } as const

  const error = await nodes.ask(() => request).catch((thrown) => thrown)

  match(error.message, /^The client was closed$/)

  server.close()
})

test("only a node's own 503 proves that a request was not applied", async () => {
  const bodies = { unknown: 'upstream reset', unapplied: '{"error": {"code": "no-quorum", "message": ""}}' }
  for (const [outcome, body] of Object.entries(bodies)) {
    const headers = outcome === 'unapplied' ? { 'quorate-node': 1 } : {}
    const server = createServer((_, response) => response.writeHead(503, headers).end(body))
    const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000, deadlineMs: 0 })

    is(await nodes.ask(() => ({ method: 'POST', path: '/' })).catch((error) => error.outcome), outcome)

    nodes.close()
    server.close()
  }
})

test("a gateway's error leaves a command in doubt, even if it has the shape of a node's", async () => {
  const body = '{"error": {"code": "500", "message": "A server error has occurred"}}'
  const server = createServer((_, response) => response.writeHead(500).end(body))
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000, deadlineMs: 0 })

  const { outcome } = await nodes.ask({ method: 'POST', path: '/' }).catch((error) => error)
  nodes.close()
  server.close()

  is(outcome, 'unknown')
})

test('a client retries with new credentials, and gives up if there are none', async () => {
  let validToken = 'old'
  let storedToken = 'old'
  const server = createStandIn(({ headers }, response) =>
    response.writeHead(headers.authorization === `Bearer ${validToken}` ? 200 : 401).end('{}'),
  )
  const options = {
    token: () => storedToken,
    responseTimeoutMs: 60_000,
    deadlineMs: 0,
  }

  const nodes = new Nodes([await listen(server)], options)
  const fetchStatus = async (): Promise<number> =>
    (await nodes.ask(() => ({ method: 'GET', path: '/' }))).status
  is(await fetchStatus(), 200)

  validToken = 'new'
  storedToken = 'new'
  is(await fetchStatus(), 200)

  validToken = 'newer'
  storedToken = 'wrong'
  is(await fetchStatus(), 401)

  nodes.close()
  server.close()
})

test("the URLs must not mix the operator's socket with HTTP, because these are two identities", () => {
  throws(() => new Nodes(['unix:/run/quorate/operator', 'http://127.0.0.1:8090'], {}), /must not mix/)
})

test.run()
