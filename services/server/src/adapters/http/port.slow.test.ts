// Tests `Port` in isolation, in front of an HTTP server that only reports whether a request used TLS.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import { test } from 'uvu'
import { equal, is, unreachable } from 'uvu/assert'
import { certifyNode, createCa } from '../tls/certificates.ts'
import { Port, type PortLimits, readPortLimits } from './port.ts'

const ca = await createCa()
const pair = await certifyNode(ca, 1, ['127.0.0.1', '127.0.0.2'])

async function openPort(limits: Partial<PortLimits> = {}, onArrival = (): void => {}) {
  const admitted = new Set<Socket>()
  const http = createServer(({ socket, url }, response) => {
    if (url === '/admit') admitted.add(socket)
    response.end('encrypted' in socket ? 'secure' : 'plain')
  })
  http.keepAliveTimeout = 0

  const portLimits = { ...readPortLimits(), arrivalMs: 600_000, ...limits }
  const port = new Port(
    http,
    {
      onArrival,
      onAcceptError: (error) => unreachable(error.message),
      isAdmitted: (socket) => admitted.has(socket),
    },
    portLimits,
  )

  port.secure(pair)
  const number = await port.listen(0, '127.0.0.1')

  return {
    port,
    number,
    async connect(localAddress = '127.0.0.1', host = '127.0.0.1'): Promise<Socket> {
      const socket = connect({ port: number, host, localAddress })
      await once(socket, 'connect')
      return socket.on('error', () => {})
    },
    async [Symbol.asyncDispose]() {
      port.closeArrivals()
      http.close().closeAllConnections()
      await port.close()
    },
  }
}

async function shakeHands(socket: Socket): Promise<Socket> {
  const secure = connectTls({ socket, host: '127.0.0.1', ca: ca.cert })
  await once(secure, 'secureConnect')
  return secure
}

async function request(socket: Socket): Promise<string | undefined> {
  socket.write('GET / HTTP/1.0\r\n\r\n')
  return (await text(socket)).split('\r\n\r\n')[1]
}

/** Sends a request, and keeps the connection open. */
async function requestKeepAlive(socket: Socket, path: string): Promise<Socket> {
  socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`)
  await once(socket, 'data')
  return socket.pause()
}

const untilClosed = (socket: Socket): Promise<unknown> =>
  new Promise((resolve) => socket.resume().once('close', resolve))

/** The first bytes of a TLS handshake that never completes. */
const halfHello = Buffer.from([0x16, 3, 1, 0x10, 0, 1])

test('one port serves TLS and plain text, even after clients send garbage or vanish', async () => {
  await using server = await openPort()

  // A TLS handshake starts with the byte 0x16.
  for (const bytes of ['', '\x16', '\x16\x03\x01\x00\x04junk', '\0\0\0']) {
    for (const closeMethod of ['end', 'resetAndDestroy'] as const) {
      const socket = await server.connect()
      await new Promise((resolve) => socket.write(bytes, resolve))
      await untilClosed(socket[closeMethod]())
    }
  }

  equal(
    [await request(await shakeHands(await server.connect())), await request(await server.connect())],
    ['secure', 'plain'],
  )
})

test('only silent connections and unfinished handshakes time out', async () => {
  await using server = await openPort({ arrivalMs: 2_000 })
  const secure = await shakeHands(await server.connect())
  const plain = await server.connect()
  plain.write('GET / HTTP/1.0\r\n')

  const silent = await server.connect()
  const slow = await server.connect()
  slow.write(halfHello)
  const trickle = setInterval(() => slow.write('x'), 50)

  await Promise.all([silent, slow].map(untilClosed))
  clearInterval(trickle)
  plain.write('\r\n')

  equal([await request(secure), (await text(plain)).slice(-5)], ['secure', 'plain'])
})

test('a host with many unfinished connections loses its oldest, and other hosts are unaffected', async () => {
  let arrivals = 0
  await using server = await openPort({ arrivalsMax: 4 }, () => void arrivals++)
  const bystander = await server.connect()
  const flood: Socket[] = []
  const closed: Promise<unknown>[] = []

  for (let count = 0; count < 10; count++) {
    const socket = await server.connect('127.0.0.3')
    if (count % 2 === 0) socket.write(halfHello)
    flood.push(socket)
    closed.push(untilClosed(socket))
  }

  // There are 11 connections and room for 4, which leaves the bystander and the 3 newest of the flood.
  await Promise.all(closed.slice(0, 7))

  is(await request(await shakeHands(bystander)), 'secure')
  equal([arrivals, flood.filter(({ destroyed }) => !destroyed).length], [11, 3])
})

test("connections cannot exhaust the process's file descriptors", async () => {
  // With `--dev`, three nodes share the descriptors of one process.
  is(3 * readPortLimits().connectionsMax < Number(execFileSync('sh', ['-c', 'ulimit -n'])), true)

  await using server = await openPort({ connectionsMax: 2 })
  const secure = await requestKeepAlive(await shakeHands(await server.connect()), '/admit')
  const silent = await server.connect()

  // The third connection exceeds the limit.
  await untilClosed(await server.connect())
  equal([await request(secure), await request(silent)], ['secure', 'plain'])
})

test('a full port closes unauthenticated connections, starting with the host that has the most', async () => {
  await using server = await openPort({ connectionsMax: 5 })
  const known = await requestKeepAlive(await shakeHands(await server.connect('127.0.0.3')), '/admit')
  const probe = await requestKeepAlive(await server.connect(), '/')
  const flood: Socket[] = []
  for (let count = 0; count < 3; count++) {
    flood.push(await requestKeepAlive(await server.connect('127.0.0.3'), '/'))
  }

  const closed = untilClosed(flood[0] as Socket)
  is(await request(await server.connect('127.0.0.4')), 'plain')

  await closed
  equal([await request(known), await request(probe)], ['secure', 'plain'])
})

test('connections stay open when the port changes its address or certificate', async () => {
  await using server = await openPort()
  const early = await shakeHands(await server.connect())

  await server.port.listen(server.number, '127.0.0.2')
  server.port.secure(await certifyNode(ca, 1, ['127.0.0.1']))
  is(await server.connect().catch(({ code }) => code), 'ECONNREFUSED')

  const late = await shakeHands(await server.connect('127.0.0.1', '127.0.0.2'))
  equal([await request(early), await request(late)], ['secure', 'secure'])
})

test.run()
