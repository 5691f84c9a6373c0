// Tests our WebSocket client against the server from the `ws` package, which rejects frames that violate
// RFC 6455. Its close codes are 1000 (normal), 1001 (going away), 1002 (protocol error), 1003 (unsupported
// data), 1007 (invalid payload) and 1009 (message too big).

import { EventEmitter, on, once } from 'node:events'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { listen } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { type WebSocket, WebSocketServer } from 'ws'
import { Nodes } from '../nodes.ts'
import type { NodeResponse } from '../request.ts'
import { Node } from './node.ts'
import { openTransport } from './node-transport.ts'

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
    next: async (): Promise<string> => (await frames.next()).value?.[0],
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

test('messages with all three length encodings arrive in both directions', async () => {
  using connection = await connect()
  connection.peer.on('message', (bytes, binary) => connection.peer.send(bytes, { binary }))

  // A length is encoded in 7 bits up to 125, in 16 bits up to 65,535, and otherwise in 64 bits.
  const messages = [0, 1, 125, 126, 127, 65_535, 65_536, 3_000_001].map(
    (bytes) => 'ä'.repeat(bytes / 2) + 'x'.repeat(bytes % 2),
  )

  for (const message of messages) connection.client.send(message)

  for (const message of messages) {
    is((await connection.next()) === message, true, `${message.length} characters`)
  }
})

test('fragments may split a character, and have control frames between them', async () => {
  using connection = await connect()
  const bytes = Buffer.from('aä')

  connection.peer.send(bytes.subarray(0, 2), { binary: false, fin: false })
  connection.peer.ping('are you there')
  connection.peer.pong('nobody asked')
  connection.peer.send('', { fin: false })
  connection.peer.send(bytes.subarray(2))

  is(`${(await once(connection.peer, 'pong'))[0]}`, 'are you there')
  is(await connection.next(), 'aä')
})

test('a frame may arrive byte by byte', async () => {
  using connection = await connect()
  const lengthEncodings = { 1: [1], 256: [126, 1, 0], 65536: [127, 0, 0, 0, 0, 0, 1, 0, 0] }

  for (const [length, encoding] of Object.entries(lengthEncodings)) {
    // A ping (0x89) with the payload "ab", followed by the header of a text frame (0x81) and its first "x".
    for (const byte of [0x89, 2, 0x61, 0x62, 0x81, ...encoding, 0x78]) {
      connection.socket.write(Uint8Array.of(byte))
      await nextTurn().then(nextTurn)
    }
    connection.socket.write('x'.repeat(Number(length) - 1))
    is(await connection.next(), 'x'.repeat(Number(length)))
  }
})

test('the last message arrives before a close frame, whose reason is reported', async () => {
  using connection = await connect()

  connection.peer.send('last')
  connection.peer.close(1001, 'the node stops')

  is(await connection.next(), 'last')
  match(await connection.closed, 'the node stops')
  is((await once(connection.peer, 'close'))[0], 1001)
})

test('the client sends a close frame when it closes', async () => {
  using connection = await connect()

  connection.client.close()

  is((await once(connection.peer, 'close'))[0], 1000)
})

/**
 * Frames in hexadecimal, and the code with which the client must close. A frame's first digit holds FIN (8)
 * and the reserved bits, and its second is the opcode: 0 continuation, 1 text, 2 binary, 8 close, 9 ping. The
 * next byte holds the mask bit and the length, where 7e and 7f announce a length of two and eight bytes.
 */
const closingFrames: Record<string, readonly [frames: string, code: number]> = {
  'a close frame': ['88 02 03e8', 1000],
  'an empty close frame': ['88 00', 1000],
  ...Object.fromEntries(
    ['c1', 'a1', '91', 'c9'].map((first) => [`the reserved bit of ${first}`, [`${first} 00`, 1002]]),
  ),
  ...Object.fromEntries([...'34567bcdef'].map((opcode) => [`the opcode ${opcode}`, [`8${opcode} 00`, 1002]])),
  'a masked frame': ['81 81 00000000 78', 1002],
  'an unexpected continuation frame': ['80 01 78', 1002],
  'a message within another': ['01 00 81 01 78', 1002],
  'a fragmented ping': ['09 00', 1002],
  'a long ping': [`89 7e 007e ${'00'.repeat(126)}`, 1002],
  'a short length in two bytes': ['81 7e 0001 78', 1002],
  'a short length in eight bytes': ['81 7f 0000000000000001 78', 1002],
  'half of a close code': ['88 01 03', 1002],
  ...Object.fromEntries(
    [999, 1004, 1005, 1006, 1015, 2999, 5000].map((code) => [
      `the close code ${code}`,
      [`88 02 ${code.toString(16).padStart(4, '0')}`, 1002],
    ]),
  ),
  'a binary message': ['82 01 78', 1003],
  'a message that is not UTF-8': ['81 01 ff', 1007],
  'a message that ends within a character': ['01 01 c3 80 00', 1007],
  'a close reason that is not UTF-8': ['88 03 03e8 ff', 1007],
  'the header of a 1 TiB frame': ['81 7f 0000010000000000', 1009],
  'a length with the highest bit set': ['81 7f 8000000000000001 78', 1009],
  'fragments whose total length is too large': ['01 01 78 80 7f 0000000006400000', 1009],
}

for (const [name, [frames, code]] of Object.entries(closingFrames)) {
  test(`after ${name}, the client closes with ${code}, and delivers nothing`, async () => {
    using connection = await connect()
    const peerClosed = once(connection.peer, 'close')

    // The appended frame is the valid message "x". The connection must close without delivering it.
    connection.socket.write(Buffer.from(`${frames} 81 01 78`.replaceAll(' ', ''), 'hex'))

    is(await Promise.race([connection.next(), connection.closed.then(() => null)]), null)
    is((await peerClosed)[0], code)
  })
}

test('a client that cannot send keeps only the last pong', async () => {
  using connection = await connect()
  const pongs: string[] = []
  connection.peer.on('pong', (data) => pongs.push(`${data}`)).pause()

  // The peer has stopped reading, so this message fills the socket buffers and the pongs have to wait.
  connection.client.send('x'.repeat(16 * 2 ** 20))
  for (const data of ['1', '2', '3']) connection.peer.ping(data)
  connection.peer.send('pinged')
  await connection.next()

  connection.peer.resume()
  await waitUntil(() => pongs.includes('3'), 'the last pong arrives')

  equal(pongs, ['3'])
})

for (const header of [
  'Upgrade: h2c',
  'Sec-WebSocket-Extensions: permessage-deflate',
  'Sec-WebSocket-Protocol: chat',
]) {
  test(`an upgrade with ${header} is rejected`, async () => {
    const server = createServer()
    new WebSocketServer({ server })
      .on('headers', (headers) => headers.push(header))
      .on('connection', (peer) => peer.send('hello'))
    using connection = await open(server)

    match(await Promise.race([connection.closed, connection.next()]), `${header.split(':')[0]}`)
  })
}

test('a connection that breaks within a frame is reported', async () => {
  using connection = await connect()

  // The text frame announces five bytes, but has only one.
  connection.socket.end(Uint8Array.of(0x81, 5, 0x78))

  match(await connection.closed, 'closed')
})

test('an upgrade without the right accept key is rejected', async () => {
  const head =
    'HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: old'

  using connection = await open(
    createServer().on('upgrade', (_, socket) => socket.end(`${head}\r\n\r\n\x81\x01x`, 'latin1')),
  )

  match(await Promise.race([connection.closed, connection.next()]), 'Sec-WebSocket-Accept')
})

// A load balancer also responds with 502 if one of its nodes is down, so a single 502 causes no warning.
for (const status of [403, 502]) {
  test(`if handshakes fail with status ${status}, calls use HTTP and the client warns once`, async () => {
    let handshakes = 0
    const server = createServer(({ headers }, response) => {
      if (headers.upgrade) handshakes += 1
      response.writeHead(headers.upgrade ? status : 200, { 'quorate-node': 1 }).end('{"result":1}')
    })

    const warnings: string[] = []
    const nodes = new Nodes([await listen(server)], { warn: (line) => warnings.push(line) })
    const query = () => nodes.ask({ method: 'POST', path: '/queries/a', body: '', call: {} })

    const { now } = performance
    let minutes = 0
    const queryEveryMinute = (isDone: () => boolean) =>
      waitUntil(
        async () => {
          minutes += 1
          await query()
          return isDone()
        },
        '',
        1_000 * 61_000,
      )

    // The client retries the upgrade after at most 60 s, so each simulated minute allows another handshake.
    performance.now = () => now.call(performance) + minutes * 61_000

    try {
      for (const response of await Promise.all([query(), query(), query()])) {
        equal(response.body, { result: 1 })
      }
      is(warnings.length, status === 502 ? 0 : 1)

      await queryEveryMinute(() => warnings.length > 0)
      handshakes = 0
      await queryEveryMinute(() => handshakes >= 10)
      is(warnings.length, 1)
      match(`${warnings}`, `status ${status}`)
    } finally {
      performance.now = now
      nodes.close()
      server.close().closeAllConnections()
    }
  })
}

for (const fault of ['stalls', 'resets a connection']) {
  test(`if a node ${fault} during handshakes, the client does not blame a proxy`, async () => {
    const resumed = new EventEmitter()
    let isStalling = fault === 'stalls'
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
      // A client reconnects when a call is slow, and later abandons that call.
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
}

test.run()
