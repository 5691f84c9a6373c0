// The TCP port of a node. It accepts connections, takes off their TLS, and hands them to the server of their
// protocol. That server does not listen itself. So the port can start to use TLS, or move to other addresses,
// while it is in use.

import { constants } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import type { Server as HttpServer } from 'node:http'
import { createServer, type Socket } from 'node:net'
import { createServer as createTlsServer, type Server as TlsServer } from 'node:tls'
import type { TlsPair } from '../tls/files.ts'
import { isLoopback, listen } from './listen.ts'

export interface PortLimits {
  /** A further connection replaces that of a stranger. If there is none, it is closed immediately. */
  readonly connectionsMax: number
  /**
   * Maximum number of connections whose protocol is not known yet, because they are silent or in their
   * handshake.
   */
  readonly arrivalsMax: number
  /** Time after which such a connection is closed, in milliseconds. */
  readonly arrivalMs: number
}

/**
 * If clients could use up all open files, the process would crash. With `--dev`, three nodes share the limit.
 */
export function readPortLimits(): PortLimits {
  // Only Linux has this file.
  const limits = existsSync('/proc/self/limits') ? readFileSync('/proc/self/limits', 'utf8') : ''
  const [, files = 1_024] = /^Max open files +(\d+)/m.exec(limits) ?? []
  const connectionsMax = Math.floor(Number(files) / 4)
  return { connectionsMax, arrivalsMax: Math.min(1_024, connectionsMax / 2), arrivalMs: 10_000 }
}

/** First byte of a TLS connection. No request in plain text starts with it. */
const handshakeByte = 0x16

/** A client of HTTP/2 starts with these bytes, also within TLS. No request of HTTP/1 does. */
const http2Start = Buffer.from('PRI')

/**
 * Reads the first bytes of a connection, which tell its protocol, and puts them back. The socket is then
 * paused.
 */
function peek(socket: Socket, use: (bytes: Buffer) => void, before: Buffer = Buffer.alloc(0)): void {
  socket.once('data', (more: Buffer) => {
    const bytes = before.length === 0 ? more : Buffer.concat([before, more])
    if (bytes.length < http2Start.length && http2Start.indexOf(bytes) === 0) return peek(socket, use, bytes)
    socket.pause().unshift(bytes)
    use(bytes)
  })
}

/** Hands a connection without TLS to an HTTP server, as its event `connection` or `http2`. */
export const servePlain = (http: HttpServer, socket: Socket): void =>
  peek(socket, (bytes) => hand(http, socket, isHttp2(bytes)))

const isHttp2 = (bytes: Buffer): boolean => bytes.subarray(0, http2Start.length).equals(http2Start)

function hand(http: HttpServer, socket: Socket, speaksHttp2: boolean): void {
  socket.allowHalfOpen = true
  if (!speaksHttp2) http.emit('connection', socket.resume())
  else if (!http.emit('http2', socket)) socket.destroy()
}

export interface PortListener {
  /** Called for each new connection that the HTTP server will see only later, or never. */
  arrived(): void
  /** Receives the errors that make the port lose a new connection. */
  failed(error: Error): void
  /** Returns false for the connection of a stranger. */
  isAdmitted(socket: Socket): boolean
}

interface Arrival {
  readonly socket: Socket
  readonly address: string
  readonly timer: NodeJS.Timeout
}

const exposed = new WeakSet<Socket>()

/** Returns whether a connection comes from the network without TLS. */
export const isExposed = (socket: Socket): boolean => exposed.has(socket)

export class Port {
  readonly #server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#accept(socket))
  readonly #http: HttpServer
  readonly #listener: PortListener
  readonly #limits: PortLimits
  /** Connections whose protocol is not known yet, by their ends. The oldest comes first. */
  readonly #arrivals = new Map<string, Arrival>()
  /** Served connections that may belong to strangers, with their addresses. The oldest comes first. */
  readonly #strangers = new Map<Socket, string>()
  #connections = 0
  #tls: TlsServer | null = null
  #closed: Promise<void> | undefined

  constructor(http: HttpServer, listener: PortListener, limits: PortLimits = readPortLimits()) {
    this.#listener = listener
    this.#http = http
    this.#limits = limits
    this.#server.on('error', (error: NodeJS.ErrnoException) => {
      // `listen` throws the others.
      if (error.syscall === 'accept') listener.failed(error)
    })
    // Only after this event does an HTTP server keep a list of its connections, and limit the time of their
    // requests.
    http.emit('listening')
  }

  /**
   * Listens at this address instead of the former one. Open connections continue. Returns the port's number.
   *
   * @param host `null` stands for all addresses
   * @throws {Error} as `listen`. The port then listens nowhere
   */
  listen(port: number, host: string | null): Promise<number> {
    if (this.#closed !== undefined) throw new Error('This node is closed, and cannot listen again')
    if (this.#server.listening) this.#server.close()
    return listen(this.#server, port, host)
  }

  /**
   * Sets the certificate for new connections. `null` switches TLS off.
   *
   * @param clientsCa the CA whose client certificates the port asks for. Clients need not send one, and
   *   browsers ask their user only if they have one of this CA
   */
  secure(pair: TlsPair | null, clientsCa?: string): void {
    this.#tls =
      pair &&
      createTlsServer(
        {
          ...pair,
          ...(clientsCa !== undefined && { ca: clientsCa, requestCert: true, rejectUnauthorized: false }),
          // In this order, browsers and curl get HTTP/1.1. Clients of gRPC offer only HTTP/2.
          ALPNProtocols: this.#http.listenerCount('http2') > 0 ? ['http/1.1', 'h2'] : ['http/1.1'],
          // A connection keeps the client certificate with which it started.
          secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
        },
        (socket) => this.#serve(socket, socket.alpnProtocol === 'h2'),
      )
  }

  /** Closes the connections whose protocol is not known yet. */
  closeArrivals(): void {
    for (const { socket } of this.#arrivals.values()) socket.destroy()
  }

  /** Stops listening immediately. Resolves when all connections have closed. */
  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => this.#server.close(() => resolve()))
    return this.#closed
  }

  #accept(socket: Socket): void {
    const address = socket.remoteAddress
    // The client has already reset the connection.
    if (address === undefined) return void socket.destroy()
    if (this.#connections >= this.#limits.connectionsMax && !this.#closeStrangers()) {
      return void socket.destroy()
    }
    this.#connections += 1
    socket.once('close', () => this.#connections--)
    if (!isLoopback(address)) exposed.add(socket)
    this.#listener.arrived()
    this.#watch(socket, address)
    peek(socket, (bytes) => {
      if (bytes[0] === handshakeByte && this.#tls !== null) this.#tls.emit('connection', socket)
      else this.#serve(socket, isHttp2(bytes))
    })
  }

  #serve(socket: Socket, speaksHttp2: boolean): void {
    this.#forget(describeEnds(socket))
    this.#strangers.set(socket, socket.remoteAddress ?? '')
    socket.once('close', () => this.#strangers.delete(socket))
    hand(this.#http, socket, speaksHttp2)
  }

  /** Limits the time and the memory that a connection takes until a server is responsible for it. */
  #watch(socket: Socket, address: string): void {
    const ends = describeEnds(socket)
    const timer = setTimeout(() => socket.destroy(), this.#limits.arrivalMs)
    this.#forget(ends)
    this.#arrivals.set(ends, { socket, address, timer })
    socket.allowHalfOpen = false
    // An error closes the socket, and concerns only its client.
    socket.on('error', () => {})
    socket.once('close', () => {
      if (this.#arrivals.get(ends)?.socket === socket) this.#forget(ends)
    })
    if (this.#arrivals.size > this.#limits.arrivalsMax) this.#closeSomeArrivals()
  }

  #forget(ends: string): void {
    clearTimeout(this.#arrivals.get(ends)?.timer)
    this.#arrivals.delete(ends)
  }

  #closeSomeArrivals(): void {
    for (const [ends, { socket }] of chooseToClose([...this.#arrivals], ([, { address }]) => address)) {
      this.#forget(ends)
      socket.destroy()
    }
  }

  /** Returns false if no stranger has a connection. */
  #closeStrangers(): boolean {
    for (const socket of this.#strangers.keys()) {
      if (this.#listener.isAdmitted(socket)) this.#strangers.delete(socket)
    }
    const chosen = chooseToClose([...this.#strangers], ([, address]) => address)
    for (const [socket] of chosen) {
      this.#strangers.delete(socket)
      socket.destroy()
    }
    return chosen.length > 0
  }
}

/**
 * Returns the oldest connections of the addresses that have the most, so that one host cannot keep the others
 * out. It returns one in 64, because it looks at all of them.
 *
 * @param connections the oldest comes first
 */
function chooseToClose<T>(connections: readonly T[], findAddress: (connection: T) => string): T[] {
  const counts = new Map<string, number>()
  const ranked = connections.toReversed().map((connection) => {
    const count = (counts.get(findAddress(connection)) ?? 0) + 1
    counts.set(findAddress(connection), count)
    return { connection, count }
  })
  ranked.sort((a, b) => a.count - b.count)
  return ranked.slice(-Math.ceil(ranked.length / 64)).map(({ connection }) => connection)
}

/**
 * Names a connection. A TLS socket has the same name as the socket below it, to which it has no public
 * reference.
 */
const describeEnds = ({ remoteAddress, remotePort, localAddress }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`
