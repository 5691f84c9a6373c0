// The port by itself, in front of an HTTP server that only says whether a request had TLS.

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
  const patient = { ...readPortLimits(), arrivalMs: 600_000, ...limits }
  const port = new Port(
    http,
    {
      onArrival,
      onAcceptError: (error) => unreachable(error.message),
      isAdmitted: (socket) => admitted.has(socket),
    },
    patient,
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

async function ask(socket: Socket): Promise<string | undefined> {
  socket.write('GET / HTTP/1.0\r\n\r\n')
  return (await text(socket)).split('\r\n\r\n')[1]
}

/** Sends a request, and keeps the connection. */
async function use(socket: Socket, path: string): Promise<Socket> {
  socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`)
  await once(socket, 'data')
  return socket.pause()
}

const untilClosed = (socket: Socket): Promise<unknown> =>
  new Promise((resolve) => socket.resume().once('close', resolve))

/** The beginning of a TLS handshake whose rest never arrives. */
const halfHello = Buffer.from([0x16, 3, 1, 0x10, 0, 1])

test('one port speaks TLS and plain text, also after clients that send nonsense or vanish', async () => {
  await using open = await openPort()

  for (const bytes of ['', '\x16', '\x16\x03\x01\x00\x04junk', '\0\0\0']) {
    for (const end of ['end', 'resetAndDestroy'] as const) {
      const socket = await open.connect()
      await new Promise((resolve) => socket.write(bytes, resolve))
      await untilClosed(socket[end]())
    }
  }

  equal(
    [await ask(await shakeHands(await open.connect())), await ask(await open.connect())],
    ['secure', 'plain'],
  )
})

test('silent connections and endless handshakes are closed after a time, but no others', async () => {
  await using open = await openPort({ arrivalMs: 2_000 })
  const secure = await shakeHands(await open.connect())
  const plain = await open.connect()

  plain.write('GET / HTTP/1.0\r\n')
  const silent = await open.connect()
  const slow = await open.connect()
  slow.write(halfHello)
  const trickle = setInterval(() => slow.write('x'), 50)
  await Promise.all([silent, slow].map(untilClosed))
  clearInterval(trickle)
  plain.write('\r\n')

  equal([await ask(secure), (await text(plain)).slice(-5)], ['secure', 'plain'])
})

test('a host with many unfinished connections loses its own oldest, and not those of other hosts', async () => {
  let arrivals = 0
  await using open = await openPort({ arrivalsMax: 4 }, () => void arrivals++)
  const patient = await open.connect()
  const flood: Socket[] = []
  const closed: Promise<unknown>[] = []

  for (let count = 0; count < 10; count++) {
    const socket = await open.connect('127.0.0.3')
    if (count % 2 === 0) socket.write(halfHello)
    flood.push(socket)
    closed.push(untilClosed(socket))
  }

  await Promise.all(closed.slice(0, 7))

  is(await ask(await shakeHands(patient)), 'secure')
  equal([arrivals, flood.filter(({ destroyed }) => !destroyed).length], [11, 3])
})

test('connections cannot use up the open files of the process', async () => {
  is(3 * readPortLimits().connectionsMax < Number(execFileSync('sh', ['-c', 'ulimit -n'])), true)

  await using open = await openPort({ connectionsMax: 2 })
  const secure = await use(await shakeHands(await open.connect()), '/admit')
  const silent = await open.connect()
  await untilClosed(await open.connect())
  equal([await ask(secure), await ask(silent)], ['secure', 'plain'])
})

test('a full port closes the connections of strangers, first those of the host with the most', async () => {
  await using open = await openPort({ connectionsMax: 5 })
  const known = await use(await shakeHands(await open.connect('127.0.0.3')), '/admit')
  const probe = await use(await open.connect(), '/')
  const flood: Socket[] = []

  for (let count = 0; count < 3; count++) flood.push(await use(await open.connect('127.0.0.3'), '/'))
  const closed = untilClosed(flood[0] as Socket)
  is(await ask(await open.connect('127.0.0.4')), 'plain')

  await closed
  equal([await ask(known), await ask(probe)], ['secure', 'plain'])
})

test('connections continue when the port moves to other addresses, or gets another certificate', async () => {
  await using open = await openPort()
  const early = await shakeHands(await open.connect())

  await open.port.listen(open.number, '127.0.0.2')
  open.port.secure(await certifyNode(ca, 1, ['127.0.0.1']))
  is(await open.connect().catch(({ code }) => code), 'ECONNREFUSED')

  const late = await shakeHands(await open.connect('127.0.0.1', '127.0.0.2'))
  equal([await ask(early), await ask(late)], ['secure', 'secure'])
})

test.run()
