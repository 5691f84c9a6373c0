// Simulates TCP between virtual processes. They all share one address, so a port alone identifies a server.
//
// A connection is a pair of sockets, called its ends. Instead of packets, one end sends callbacks that act on
// the other end. They arrive in order after a random latency, and run in the process that owns that end.

import { EventEmitter } from 'node:events'
import { Duplex } from 'node:stream'
import type { CancelTimer } from '@quorate/core/ports'
import type { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import type { EventLoop } from './event-loop.ts'

const address = '127.0.0.1'

/** The local ports of outgoing connections are above this number. */
export const ephemeralPortBase = 32_768

/** A writer blocks while its peer has this many unread bytes. */
const windowBytes = 256 * 1024

const latencyMsMin = 0.2

/** Random latency is added in tenths of a millisecond, and stays below this many. */
const jitterTenthsMax = 20

/** Minimum time between two arrivals, which keeps them in order. */
const arrivalGapMs = 0.001

const refusalDelayMs = 1
const firstSynRetryMs = 1_000
const webSocketStatusLine = 'HTTP/1.1 101'

function systemError(syscall: string, code: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { code })
}

/** One end of a connection, with the methods of `net.Socket` that HTTP needs. */
export class VirtualSocket extends Duplex {
  readonly owner: VirtualProcess
  readonly localAddress: string = address
  readonly remoteAddress: string = address
  readonly remoteFamily: string = 'IPv4'
  localPort = 0
  remotePort = 0
  connecting = false
  bytesRead = 0
  bytesWritten = 0
  timeout = 0

  /** The other end, or `null` if the connection never reached a server. */
  peer: VirtualSocket | null = null

  /** True if everything that this end sends is lost, as behind a firewall that forgot the connection. */
  isMuted = false

  /** True once this end has received the response to a WebSocket's handshake. */
  isWebSocket = false

  /** Nothing that this end sends arrives before this time. */
  arrivalMs = 0

  readonly #tcp: Tcp
  readonly #deliver: (event: () => void) => void
  #cancelIdleTimer: CancelTimer | undefined

  /** Set while the peer's write is waiting for this end to read. */
  #unblockPeer: (() => void) | undefined

  constructor(tcp: Tcp, owner: VirtualProcess, allowHalfOpen: boolean) {
    super({ allowHalfOpen, readableHighWaterMark: windowBytes })
    this.owner = owner
    this.#tcp = tcp
    this.#deliver = owner.openQueue()
    tcp.sockets.add(this)
  }

  /** Runs `arrive` at the other end, after everything that this end sent earlier. */
  send(arrive: (peer: VirtualSocket) => void): void {
    const { peer } = this
    if (peer === null || this.isMuted) return

    const { loop, random, distancesMs } = this.#tcp
    const nowMs = loop.monotonicMs()
    const distanceMs = distancesMs.get(this.owner) ?? distancesMs.get(peer.owner) ?? 0
    const jitterMs = random.below(jitterTenthsMax) / 10

    this.arrivalMs = Math.max(this.arrivalMs + arrivalGapMs, nowMs + distanceMs + latencyMsMin + jitterMs)
    loop.setTimer(this.arrivalMs - nowMs, () => peer.#deliver(() => arrive(peer)))
  }

  /** Sends a reset to the peer, as the kernel does for the sockets of a process that died. */
  abandon(): void {
    this.#tcp.sockets.delete(this)
    this.send((peer) => peer.destroy(systemError('read', 'ECONNRESET')))
  }

  /** Fails both ends with ECONNRESET. Any data in flight is lost. */
  reset(): void {
    for (const end of [this, this.peer]) {
      if (end !== null) end.#deliver(() => end.destroy(systemError('read', 'ECONNRESET')))
    }
  }

  override _read(): void {
    this.#unblockPeer?.()
    this.#unblockPeer = undefined
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    if (this.connecting) {
      this.once('connect', () => this._writev(chunks, done))
      return
    }

    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    this.bytesWritten += bytes.length
    this.#restartIdleTimer()
    this.send((peer) => peer.#receive(bytes))

    const { peer } = this
    if (peer === null || peer.readableLength < windowBytes) {
      done()
    } else {
      peer.#unblockPeer = () => this.#deliver(done)
    }
  }

  override _final(done: () => void): void {
    this.send((peer) => peer.push(null))
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#cancelIdleTimer?.()
    this.#tcp.sockets.delete(this)

    // As in real TCP, closing a socket with unread data resets the connection.
    if (this.readableLength > 0) {
      this.abandon()
    } else if (!this.writableFinished) {
      this.send((peer) => peer.push(null))
    }
    done(error)
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  resetAndDestroy(): this {
    this.abandon()
    return this.destroy()
  }

  setTimeout(ms: number, listener?: () => void): this {
    this.timeout = ms

    if (listener !== undefined) {
      if (ms === 0) {
        this.off('timeout', listener)
      } else {
        this.once('timeout', listener)
      }
    }

    this.#restartIdleTimer()
    return this
  }

  address(): object {
    return { address, family: 'IPv4', port: this.localPort }
  }

  // These have no effect in a simulation.
  readonly setNoDelay = (): this => this
  readonly setKeepAlive = (): this => this
  readonly ref = (): this => this
  readonly unref = (): this => this

  #receive(bytes: Buffer): void {
    if (this.destroyed) {
      this.abandon()
      return
    }

    this.bytesRead += bytes.length
    this.isWebSocket ||= bytes.toString('latin1', 0, webSocketStatusLine.length) === webSocketStatusLine
    this.#restartIdleTimer()
    this.push(bytes)
  }

  #restartIdleTimer(): void {
    this.#cancelIdleTimer?.()
    if (this.timeout > 0 && !this.destroyed) {
      this.#cancelIdleTimer = this.owner.setTimer(this.timeout, () => this.emit('timeout'))
    }
  }
}

/** A listening socket, with the methods of `net.Server` that a node needs. */
class VirtualServer extends EventEmitter {
  readonly owner: VirtualProcess
  readonly allowHalfOpen: boolean
  readonly #servers: Map<number, VirtualServer>
  #port = 0

  constructor(servers: Map<number, VirtualServer>, owner: VirtualProcess, allowHalfOpen: boolean) {
    super()
    this.#servers = servers
    this.owner = owner
    this.allowHalfOpen = allowHalfOpen
    owner.onKill(() => this.#unbind())
  }

  get listening(): boolean {
    return this.#servers.get(this.#port) === this
  }

  listen(portOrOptions: number | { readonly port: number }): this {
    const port = typeof portOrOptions === 'number' ? portOrOptions : portOrOptions.port
    if (this.#servers.has(port)) throw systemError('listen', 'EADDRINUSE')

    this.#port = port
    this.#servers.set(port, this)
    process.nextTick(() => this.emit('listening'))
    return this
  }

  address(): object {
    return { address, family: 'IPv4', port: this.#port }
  }

  close(done?: () => void): void {
    this.#unbind()
    if (done !== undefined) process.nextTick(done)
  }

  #unbind(): void {
    if (this.listening) this.#servers.delete(this.#port)
  }
}

type Accept = (socket: VirtualSocket) => void

/** Node.js's HTTP module attaches its parser to the socket. */
type SocketWithParser = VirtualSocket & { parser?: { remove(): void; close(): void } | null }

/** Plays the kernel's role: keeps track of ports and sockets, and establishes connections. */
export class Tcp implements Disposable {
  readonly loop: EventLoop
  readonly random: Random

  /** The open ends of all connections. */
  readonly sockets: Set<VirtualSocket> = new Set()

  /** Ports of dead hosts. A connection to such a port is neither accepted nor refused. */
  readonly deadPorts: Set<number> = new Set()

  /** Additional one-way latency for data to and from a process. */
  readonly distancesMs: WeakMap<VirtualProcess, number> = new WeakMap()

  /** The ends that have not emitted `close`. A killed process's sockets never do. */
  readonly #unclosed = new Set<SocketWithParser>()

  readonly #servers = new Map<number, VirtualServer>()

  /** The processes for which we have registered a kill listener. */
  readonly #watchedOwners = new WeakSet<VirtualProcess>()

  #lastPort = ephemeralPortBase

  constructor(loop: EventLoop, random: Random) {
    this.loop = loop
    this.random = random
  }

  /** Like `net.createServer`, in the current process. */
  createServer(
    options: Accept | { readonly allowHalfOpen?: boolean },
    accept?: Accept,
  ): { listen(port: number): unknown } {
    if (typeof options === 'function') return this.createServer({}, options)

    const server = new VirtualServer(this.#servers, this.loop.current, options.allowHalfOpen ?? false)
    if (accept !== undefined) server.on('connection', accept)
    return server
  }

  /** Like `net.connect`, in the current process. */
  connect(port: number): VirtualSocket {
    const clientEnd = this.#createSocket(this.loop.current, { allowHalfOpen: false })
    this.#lastPort += 1
    clientEnd.connecting = true
    clientEnd.localPort = this.#lastPort
    clientEnd.remotePort = port

    this.#sendSyn(clientEnd, firstSynRetryMs)
    return clientEnd
  }

  listSockets(owner: VirtualProcess): VirtualSocket[] {
    return [...this.sockets].filter((socket) => socket.owner === owner)
  }

  /** Like the kernel, repeats the request for a connection at doubling intervals while the host is dead. */
  #sendSyn(clientEnd: VirtualSocket, retryMs: number): void {
    if (clientEnd.destroyed) return

    const { owner, remotePort } = clientEnd
    const server = this.#servers.get(remotePort)

    if (this.deadPorts.has(remotePort)) {
      owner.setTimer(retryMs, () => this.#sendSyn(clientEnd, 2 * retryMs))
    } else if (server === undefined) {
      owner.setTimer(refusalDelayMs, () => clientEnd.destroy(systemError('connect', 'ECONNREFUSED')))
    } else {
      this.#startHandshake(clientEnd, server)
    }
  }

  #startHandshake(clientEnd: VirtualSocket, server: VirtualServer): void {
    const serverEnd = this.#createSocket(server.owner, { allowHalfOpen: server.allowHalfOpen })
    serverEnd.localPort = clientEnd.remotePort
    serverEnd.remotePort = clientEnd.localPort
    serverEnd.peer = clientEnd
    clientEnd.peer = serverEnd

    // Swallow errors for now, since a server never learns of a connection reset before it is accepted.
    serverEnd.on('error', () => {})
    clientEnd.send(() => {
      if (serverEnd.destroyed || !server.listening) {
        serverEnd.resetAndDestroy()
      } else {
        serverEnd.removeAllListeners('error')
        server.emit('connection', serverEnd)
      }
    })

    // Do not wait for the server, because the kernel completes the handshake even if its process is paused.
    serverEnd.send(() => {
      clientEnd.connecting = false
      if (!clientEnd.destroyed) clientEnd.emit('connect')
    })
  }

  #createSocket(owner: VirtualProcess, { allowHalfOpen }: { allowHalfOpen: boolean }): VirtualSocket {
    if (!this.#watchedOwners.has(owner)) {
      this.#watchedOwners.add(owner)
      owner.onKill(() => {
        for (const socket of this.listSockets(owner)) socket.abandon()
      })
    }

    const socket = new VirtualSocket(this, owner, allowHalfOpen)
    this.#unclosed.add(socket)
    socket.once('close', () => this.#unclosed.delete(socket))
    return socket
  }

  /**
   * Frees the remaining HTTP parsers. Node.js holds on to a parser until its socket closes, which would keep
   * the whole simulation in memory.
   */
  [Symbol.dispose](): void {
    for (const { parser } of this.#unclosed) {
      parser?.remove()
      parser?.close()
    }
  }
}
