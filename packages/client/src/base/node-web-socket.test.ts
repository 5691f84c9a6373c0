// Tests our end of a WebSocket against the server of the package ws, which rejects frames that break RFC 6455.

import { EventEmitter, on, once } from 'node:events'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { type WebSocket, WebSocketServer } from 'ws'
import { unlessSample } from '../../../../test/support/sample.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { Node } from './node.ts'
import { openTransport } from './node-transport.ts'
import { Nodes } from './nodes.ts'
import type { NodeResponse } from './request.ts'
import { listen } from './stand-in.test-support.ts'

async function open(server: Server) {
  const events = new EventEmitter()
  const frames = on(events, 'frame')
  const closed = once(events, 'closed').then(String)
  const client = openTransport(await listen(server), {}).openWebSocket({
    received: (frame) => events.emit('frame', frame),
    closed: (reason) => events.emit('closed', reason),
  })
  return {
    client,
    closed,
    next: async (): Promise<string> => (await frames.next()).value[0],
    [Symbol.dispose]() {
      client.close()
      server.close()
    },
  }
}

async function connect() {
  const server = createServer()
  const accepted = once(new WebSocketServer({ server }), 'connection')
  const opened = await open(server)
  const [peer, { socket }] = (await accepted) as [WebSocket, IncomingMessage]
  peer.send('hello')
  is(await opened.next(), 'hello')
  return { ...opened, peer, socket }
}

test('messages of all three forms of length arrive in both directions', async () => {
  using ends = await connect()
  ends.peer.on('message', (bytes, binary) => ends.peer.send(bytes, { binary }))
  const messages = [0, 1, 125, 126, 127, 65_535, 65_536, 3_000_001].map(
    (bytes) => 'ä'.repeat(bytes / 2) + 'x'.repeat(bytes % 2),
  )
  for (const message of messages) ends.client.send(message)
  for (const message of messages) is((await ends.next()) === message, true, `${message.length} characters`)
})

test('fragments may split a character, and have control frames between them', async () => {
  using ends = await connect()
  const bytes = Buffer.from('aä')
  ends.peer.send(bytes.subarray(0, 2), { binary: false, fin: false })
  ends.peer.ping('are you there')
  ends.peer.pong('nobody asked')
  ends.peer.send('', { fin: false })
  ends.peer.send(bytes.subarray(2))
  is(`${(await once(ends.peer, 'pong'))[0]}`, 'are you there')
  is(await ends.next(), 'aä')
})

test('a frame may arrive byte by byte', async () => {
  using ends = await connect()
  for (const head of [[1], [126, 0, 1], [127, 0, 0, 0, 0, 0, 0, 0, 1]]) {
    for (const byte of [0x81, ...head, 0x78]) {
      ends.socket.write(Uint8Array.of(byte))
      await nextTurn().then(nextTurn)
    }
    is(await ends.next(), 'x')
  }
})

test('the last message arrives before a close frame, whose reason is reported', async () => {
  using ends = await connect()
  ends.peer.send('last')
  ends.peer.close(1001, 'the node stops')
  is(await ends.next(), 'last')
  match(await ends.closed, 'the node stops')
  await once(ends.peer, 'close')
})

test('a connection that breaks within a frame is reported', async () => {
  using ends = await connect()
  ends.socket.end(Uint8Array.of(0x81, 5, 0x78))
  match(await ends.closed, 'closed')
})

test('an upgrade without the right accept key is rejected', async () => {
  const head =
    'HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: old'
  using ends = await open(
    createServer().on('upgrade', (_, socket) => socket.end(`${head}\r\n\r\n\x81\x01x`, 'latin1')),
  )
  match(await Promise.race([ends.closed, ends.next()]), 'Sec-WebSocket-Accept')
})

// A balancer also responds with 502 if one of its nodes is down. So a single one is no reason for a warning.
for (const status of [403, 502])
  unlessSample(test)(
    `if handshakes have the status ${status}, calls use HTTP, and the client warns once`,
    async () => {
      let handshakes = 0
      const server = createServer(({ headers }, response) => {
        if (headers.upgrade) handshakes += 1
        response.writeHead(headers.upgrade ? status : 200, { 'quorate-node': 1 }).end('{"result":1}')
      })
      const warnings: string[] = []
      const nodes = new Nodes([await listen(server)], { warn: (line) => warnings.push(line) })
      const ask = () => nodes.ask({ method: 'POST', path: '/queries/a', body: '', call: {} })
      const { now } = performance
      let minutes = 0
      const askEachMinute = (isDone: () => boolean) =>
        waitUntil(
          async () => {
            minutes += 1
            await ask()
            return isDone()
          },
          '',
          1_000 * 61_000,
        )
      performance.now = () => now.call(performance) + minutes * 61_000
      try {
        for (const response of await Promise.all([ask(), ask(), ask()])) equal(response.body, { result: 1 })
        is(warnings.length, status === 502 ? 0 : 1)
        await askEachMinute(() => warnings.length > 0)
        handshakes = 0
        await askEachMinute(() => handshakes >= 10)
        is(warnings.length, 1)
        match(`${warnings}`, `status ${status}`)
      } finally {
        performance.now = now
        nodes.close()
        server.close().closeAllConnections()
      }
    },
  )

for (const trouble of ['stalls', 'resets a connection'])
  test(`if a node ${trouble} during handshakes, the client blames no proxy`, async () => {
    const resumed = new EventEmitter()
    let isStalling = trouble === 'stalls'
    const server = createServer(async ({ headers, socket }, response) => {
      if (headers.upgrade) return void (isStalling || socket.destroy())
      if (isStalling) await once(resumed, 'resumed')
      response.writeHead(200, { 'quorate-node': 1 }).end('{"result":1}')
    })
    const warnings: string[] = []
    const node = new Node(await listen(server), { warn: (line) => warnings.push(line) })
    const timeouts = { responseTimeoutMs: 60_000, limitMs: 60_000, silenceMs: 60_000 }
    const send = () => node.send({ method: 'POST', path: '/queries/a', body: '', call: {} }, timeouts)
    try {
      // A client reconnects when a call is slow, and later gives that call up.
      const abandoned = Array.from({ length: isStalling ? 8 : 0 }, () => {
        const slow = send()
        node.reconnect()
        return slow
      })
      const attempt = send()
      if (isStalling) {
        await waitUntil(() => resumed.listenerCount('resumed') > 0)
        for (const slow of abandoned) slow.abort('timed out')
        isStalling = false
        setTimeout(() => resumed.emit('resumed'), 50)
      }
      equal(((await attempt.outcome) as NodeResponse).body, { result: 1 })
      equal(warnings, [])
    } finally {
      node.close()
      server.close().closeAllConnections()
    }
  })

test.run()
