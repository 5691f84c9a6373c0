// Clients that send many concurrent requests, or never read. The sweep in services/quorate tries all routes.

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { setImmediate as turn } from 'node:timers/promises'
import { MemoryNetwork } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { counter, patientLimits } from '../../counter.test-support.ts'
import type { RouteHost, Routes } from '../../http.ts'
import { type OpenNode, openNode } from '../../node/node.ts'
import { turnMs } from '../../overload/fair-scheduler.ts'
import { partLength } from '../../overload/parts.ts'
import { defineService } from '../../service/define-service.ts'
import { allow } from './access.ts'

const test = suite('bounds for clients')
let node: OpenNode<typeof counter>
let port: number

/** Number of `/echo` handlers that are currently running. */
let running = 0
let eventLoopTurns = 0
let costlyReads = 0
const callMemoryBytesMax = 32 * 1024 * 1024

/** Large enough to overflow the socket buffers. */
const longBytes = callMemoryBytesMax / 4

/** Splitting this at `partLength` would cut a character in half. */
const longText = `a${'😀'.repeat(partLength)}`

const routes = (app: Routes, { node }: RouteHost<typeof counter>): void => {
  // Responds with the URL, the body, and the number of other `/echo` handlers that were running.
  app.all('/echo', allow(null), async ({ body = '', url }) => {
    const others = running++
    await turn()
    running -= 1
    return `[${url} ${body} ${others}]`
  })

  // Blocks for longer than a turn's budget, and responds with the number of the turn in which it ran.
  app.get('/costly', allow(null), () =>
    node.read(() => {
      costlyReads += 1
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, turnMs + 1)
      return `${eventLoopTurns}`
    }),
  )

  app.get('/text', allow(null), () => longText)
  app.get('/long', allow(null), (_, reply) => reply.send(Buffer.alloc(longBytes)))
}

test.before(async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const options = { group: 'g', transport, voters: [1], insecure: true, log: null, limits: patientLimits }
  node = await openNode(defineService({ machine: counter, routes }), { ...options, callMemoryBytesMax })
  port = Number(new URL(await node.listen(0)).port)
})

test.after(async () => {
  node.app.server.closeAllConnections()
  await node.close()
})

const formatGet = (path: string, headers = ''): string =>
  `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`
const closeHeader = 'connection: close\r\n'

function send(requests: string, localAddress = '127.0.0.1'): Socket {
  const socket = connect({ port, host: '127.0.0.1', localAddress }).on('error', () => {})
  socket.write(requests)
  return socket
}

async function readCallMemory(): Promise<number> {
  return Number(/^quorate_call_memory_bytes (\d+)/m.exec(await node.service.metrics.metrics())?.[1])
}

test('pipelined requests are all handled, in order and one at a time', async () => {
  const post = 'POST /echo HTTP/1.1\r\nhost: localhost\r\ncontent-type: text/plain\r\n'
  const round = `${post}content-length: 2\r\n\r\nab${formatGet('/echo?a')}${post}transfer-encoding: chunked\r\n\r\n1\r\nc\r\n0\r\n\r\n`

  const responses = await text(send(round.repeat(30) + formatGet('/echo?z', closeHeader)))

  equal(
    responses.match(/\[.*?\]/g)?.join(''),
    `${'[/echo ab 0][/echo?a  0][/echo c 0]'.repeat(30)}[/echo?z  0]`,
  )
})

test('a long string arrives unchanged', async () => {
  ok((await text(send(formatGet('/text', closeHeader)))).endsWith(`\r\n\r\n${longText}`))
})

test('requests behind an unread response are not even parsed', async () => {
  let parsed = 0
  const count = (): number => parsed++

  node.app.server.on('request', count)
  const client = send(formatGet('/long').repeat(1_000))
  await once(client, 'readable')
  node.app.server.off('request', count)
  client.destroy()

  is(parsed, 1)
})

test('a connection stays usable after many responses that Node.js generates itself', async () => {
  // Node.js responds to an unknown `Expect` header with 417, without calling a route.
  const responses = await text(
    send(formatGet('/echo', 'expect: more\r\n').repeat(500) + formatGet('/echo', closeHeader)),
  )
  equal([responses.match(/HTTP\/1.1 417/g)?.length, responses.endsWith('[/echo  0]')], [500, true])
})

test('costly reads that are confirmed together run in separate event loop turns', async () => {
  let isOver = false
  const counting = (async () => {
    for (; !isOver; eventLoopTurns++) await turn()
  })()

  const responses = await Promise.all(Array.from({ length: 10 }, () => node.app.inject('/costly')))
  isOver = true
  await counting

  is(new Set(responses.map(({ payload }) => payload)).size, 10)
})

test('the node skips the reads of a disconnected client', async () => {
  const before = costlyReads
  const disconnect = ({ socket }: IncomingMessage): void => void socket.destroy()

  node.app.server.prependOnceListener('request', disconnect)
  await once(send(formatGet('/costly')).resume(), 'close')
  await text(send(formatGet('/costly', closeHeader)))

  is(costlyReads, before + 1)
})

test('a plugin can take over a connection, and receives each subsequent byte once', async () => {
  node.app.server.once('upgrade', (_, socket) => socket.pipe(socket))
  const client = send(`${formatGet('/echo', 'connection: upgrade\r\nupgrade: echo\r\n')}early `)
  await once(client, 'readable')

  is(await text(client.end(formatGet('/late'))), `early ${formatGet('/late')}`)
})

test('a client with too many unread responses loses connections, but other clients do not', async () => {
  const other = send(formatGet('/long', closeHeader), '127.0.0.2')
  await once(other, 'readable')

  for (let count = 0; count < 8; count++) {
    await once(send(formatGet('/long')), 'readable')
    ok((await readCallMemory()) <= callMemoryBytesMax)
  }

  ok((await readCallMemory()) > longBytes)
  ok((await text(other)).length > longBytes)

  node.app.server.closeAllConnections()
  await waitUntil(async () => (await readCallMemory()) === 0)
})

test.run()
