// A node's TCP port. It accepts connections, terminates TLS, and hands each connection to the HTTP/1 or
// HTTP/2 server. Because those servers never listen themselves, the port can enable TLS or move to another
// address while it is in use.
//
// A connection is an arrival until its protocol is known, which means that it is still silent or in its TLS
// handshake. After that, it is an outsider until one of its requests is authenticated. When the port reaches
// a limit, it evicts only these two kinds.

import { constants } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import type { Server as HttpServer } from 'node:http'
import { createServer, type Socket } from 'node:net'
import { createServer as createTlsServer, type Server as TlsServer } from 'node:tls'
import type { TlsPair } from '../tls/files.ts'
import { isLoopback, listen } from './listen.ts'

export interface PortLimits {
  /** Beyond this number, a new connection evicts outsiders, or is closed immediately if there are none. */
  readonly connectionsMax: number

  /** Maximum number of connections whose protocol is not known yet. */
  readonly arrivalsMax: number

  /** Time after which such a connection is closed, in milliseconds. */
  readonly arrivalMs: number
}

/** The assumed limit on open files where the real one cannot be read. */
const defaultOpenFilesMax = 1_024

/** One in this many candidates is evicted at a time, which amortizes the cost of ranking them all. */
const candidatesPerEviction = 64

/**
 * Derives the limits from the limit on open files, because the process would crash if clients used them all.
 * A port gets only a quarter, since three nodes share one process with `--dev`.
 */
export function readPortLimits(): PortLimits {
  const connectionsMax = Math.floor(readOpenFilesMax() / 4)
  return { connectionsMax, arrivalsMax: Math.min(1_024, connectionsMax / 2), arrivalMs: 10_000 }
}

function readOpenFilesMax(): number {
  // Only Linux has this file.
  if (!existsSync('/proc/self/limits')) return defaultOpenFilesMax

  const match = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))
  return match === null ? defaultOpenFilesMax : Number(match[1])
}

/** First byte of a TLS connection. No request in plain text starts with it. */
const handshakeByte = 0x16

/** The start of the HTTP/2 connection preface. No HTTP/1 request starts with these bytes. */
const http2Start = Buffer.from('PRI')

type Protocol = 'http1' | 'http2'

/** Reads enough bytes to identify a connection's protocol, puts them back, and leaves the socket paused. */
function peek(socket: Socket, onBytes: (bytes: Buffer) => void, received: Buffer = Buffer.alloc(0)): void {
  socket.once('data', (chunk: Buffer) => {
    const bytes = received.length === 0 ? chunk : Buffer.concat([received, chunk])
    const isAmbiguous = bytes.length < http2Start.length && http2Start.indexOf(bytes) === 0
    if (isAmbiguous) return peek(socket, onBytes, bytes)

    socket.pause().unshift(bytes)
    onBytes(bytes)
  })
}

/** Hands a plain connection to an HTTP server through its `connection` or `http2` event. */
export function servePlain(http: HttpServer, socket: Socket): void {
  peek(socket, (bytes) => handOver(http, socket, detectProtocol(bytes)))
}

function detectProtocol(bytes: Buffer): Protocol {
  return bytes.subarray(0, http2Start.length).equals(http2Start) ? 'http2' : 'http1'
}

function handOver(http: HttpServer, socket: Socket, protocol: Protocol): void {
  socket.allowHalfOpen = true

  if (protocol === 'http1') {
    http.emit('connection', socket.resume())
  } else {
    const hasListener = http.emit('http2', socket)
    if (!hasListener) socket.destroy()
  }
}

export interface PortListener {
  /** Called for each new connection, which the HTTP server will see only later, if at all. */
  onArrival(): void

  onAcceptError(error: Error): void

  /** Whether a request on this connection has been authenticated. */
  isAdmitted(socket: Socket): boolean
}

interface Arrival {
  readonly socket: Socket
  readonly address: string
  readonly timer: NodeJS.Timeout
}

const exposedSockets = new WeakSet<Socket>()

/** Returns whether a connection comes from the network without TLS. */
export const isExposed = (socket: Socket): boolean => exposedSockets.has(socket)

export class Port {
  readonly #server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#accept(socket))
  readonly #http: HttpServer
  readonly #listener: PortListener
  readonly #limits: PortLimits

  /** Arrivals by `connectionKey`, oldest first. */
  readonly #arrivals = new Map<string, Arrival>()

  /** Each outsider's remote address, oldest first. Those that have since authenticated are removed lazily. */
  readonly #outsiders = new Map<Socket, string>()

  #connectionCount = 0
  #tls: TlsServer | null = null
  #closed: Promise<void> | undefined

  constructor(http: HttpServer, listener: PortListener, limits: PortLimits = readPortLimits()) {
    this.#listener = listener
    this.#http = http
    this.#limits = limits

    this.#server.on('error', (error: NodeJS.ErrnoException) => {
      // All other errors are thrown by `listen`.
      if (error.syscall === 'accept') listener.onAcceptError(error)
    })

    // An HTTP server only starts tracking connections and enforcing request timeouts after this event.
    http.emit('listening')
  }

  /**
   * Listens on this address instead of the last one, without affecting open connections. Returns the port.
   *
   * @param host `null` for all addresses
   * @throws {Error} if the address cannot be bound, in which case the port no longer listens at all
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
   *   browsers ask their user only if they have one from this CA
   */
  secure(pair: TlsPair | null, clientsCa?: string): void {
    if (pair === null) {
      this.#tls = null
      return
    }

    const options = {
      ...pair,
      ...(clientsCa !== undefined && { ca: clientsCa, requestCert: true, rejectUnauthorized: false }),
      // With this order, browsers and curl get HTTP/1.1, while gRPC clients offer only HTTP/2.
      ALPNProtocols: this.#http.listenerCount('http2') > 0 ? ['http/1.1', 'h2'] : ['http/1.1'],
      // A connection must keep the client certificate that it started with.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    }
    this.#tls = createTlsServer(options, (socket) => {
      this.#serve(socket, socket.alpnProtocol === 'h2' ? 'http2' : 'http1')
    })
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
    if (address === undefined) {
      // The client has already reset the connection.
      socket.destroy()
      return
    }

    if (this.#connectionCount >= this.#limits.connectionsMax) {
      const evictedCount = this.#evictOutsiders()
      if (evictedCount === 0) {
        socket.destroy()
        return
      }
    }

    this.#connectionCount += 1
    socket.once('close', () => {
      this.#connectionCount -= 1
    })

    if (!isLoopback(address)) exposedSockets.add(socket)
    this.#listener.onArrival()
    this.#addArrival(socket, address)

    peek(socket, (bytes) => {
      if (bytes[0] === handshakeByte && this.#tls !== null) {
        this.#tls.emit('connection', socket)
      } else {
        this.#serve(socket, detectProtocol(bytes))
      }
    })
  }

  #serve(socket: Socket, protocol: Protocol): void {
    this.#removeArrival(connectionKey(socket))
    this.#outsiders.set(socket, socket.remoteAddress ?? '')
    socket.once('close', () => this.#outsiders.delete(socket))

    handOver(this.#http, socket, protocol)
  }

  /** Limits the time and the memory that a connection takes until a server is responsible for it. */
  #addArrival(socket: Socket, address: string): void {
    const key = connectionKey(socket)
    const timer = setTimeout(() => socket.destroy(), this.#limits.arrivalMs)
    this.#removeArrival(key)
    this.#arrivals.set(key, { socket, address, timer })
    socket.allowHalfOpen = false

    // Ignore errors, which close the socket and affect only its client.
    socket.on('error', () => {})
    socket.once('close', () => {
      // A newer connection may have reused the key.
      if (this.#arrivals.get(key)?.socket === socket) this.#removeArrival(key)
    })

    if (this.#arrivals.size > this.#limits.arrivalsMax) this.#evictArrivals()
  }

  #removeArrival(key: string): void {
    clearTimeout(this.#arrivals.get(key)?.timer)
    this.#arrivals.delete(key)
  }

  #evictArrivals(): void {
    const victims = chooseVictims([...this.#arrivals], ([, { address }]) => address)
    for (const [key, { socket }] of victims) {
      this.#removeArrival(key)
      socket.destroy()
    }
  }

  /** Returns the number of connections that it closed. */
  #evictOutsiders(): number {
    for (const socket of this.#outsiders.keys()) {
      if (this.#listener.isAdmitted(socket)) this.#outsiders.delete(socket)
    }

    const victims = chooseVictims([...this.#outsiders], ([, address]) => address)
    for (const [socket] of victims) {
      this.#outsiders.delete(socket)
      socket.destroy()
    }
    return victims.length
  }
}

/**
 * Chooses the oldest connections from the addresses with the most, so that one host cannot lock out others.
 *
 * @param connections the candidates, oldest first
 */
function chooseVictims<T>(connections: readonly T[], findAddress: (connection: T) => string): T[] {
  // Number each address's connections from newest to oldest, and evict the highest numbers.
  const countsByAddress = new Map<string, number>()
  const ranked: { connection: T; rank: number }[] = []

  for (const connection of connections.toReversed()) {
    const address = findAddress(connection)
    const rank = (countsByAddress.get(address) ?? 0) + 1
    countsByAddress.set(address, rank)
    ranked.push({ connection, rank })
  }
  ranked.sort((a, b) => a.rank - b.rank)

  const victimCount = Math.ceil(ranked.length / candidatesPerEviction)
  return ranked.slice(-victimCount).map(({ connection }) => connection)
}

/**
 * Identifies a connection by its addresses. This lets us match a TLS socket to the underlying TCP socket, to
 * which it has no public reference.
 */
const connectionKey = ({ remoteAddress, remotePort, localAddress }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`
