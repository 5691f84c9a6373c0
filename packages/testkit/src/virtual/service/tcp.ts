// TCP between simulated processes. All share one host, so a port names a server.

import { EventEmitter } from 'node:events'
import { Duplex } from 'node:stream'
import type { CancelTimer } from '@quorate/core/ports'
import type { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import type { EventLoop } from './event-loop.ts'

const address = '127.0.0.1'

/** A writer waits while its peer has this many unread bytes. */
const windowBytes = 256 * 1024

const failure = (call: string, code: string): Error => Object.assign(new Error(`${call} ${code}`), { code })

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
  peer: VirtualSocket | null = null
  /** True if all that this end sends is lost, as behind a firewall that has forgotten the connection. */
  isMuted = false
  /** True once this end has received the response to a WebSocket's handshake. */
  isWebSocket = false
  /** Nothing that this end sends arrives before this time. */
  arrivalMs = 0
  readonly #tcp: Tcp
  readonly #deliver: (event: () => void) => void
  #cancelTimeout: CancelTimer | undefined
  /** Lets the peer write again. */
  #openWindow: (() => void) | undefined

  constructor(tcp: Tcp, owner: VirtualProcess, allowHalfOpen: boolean) {
    super({ allowHalfOpen, readableHighWaterMark: windowBytes })
    this.owner = owner
    this.#tcp = tcp
    this.#deliver = owner.openQueue()
    tcp.sockets.add(this)
  }

  /** Lets something happen at the other end, after all that this end has sent before. */
  send(arrive: (peer: VirtualSocket) => void): void {
    const { peer } = this
    if (peer === null || this.isMuted) return
    const { loop, random, distancesMs } = this.#tcp
    const nowMs = loop.monotonicMs()
    const distanceMs = distancesMs.get(this.owner) ?? distancesMs.get(peer.owner) ?? 0
    this.arrivalMs = Math.max(this.arrivalMs + 0.001, nowMs + distanceMs + 0.2 + random.below(20) / 10)
    loop.setTimer(this.arrivalMs - nowMs, () => peer.#deliver(() => arrive(peer)))
  }

  /** Closes this end as the kernel does for a process that has died. */
  abandon(): void {
    this.#tcp.sockets.delete(this)
    this.send((peer) => peer.destroy(failure('read', 'ECONNRESET')))
  }

  /** Lets both ends fail, and loses what is in flight. */
  reset(): void {
    for (const end of [this, this.peer]) {
      if (end !== null) end.#deliver(() => end.destroy(failure('read', 'ECONNRESET')))
    }
  }

  override _read(): void {
    this.#openWindow?.()
    this.#openWindow = undefined
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    if (this.connecting) return void this.once('connect', () => this._writev(chunks, done))
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    this.bytesWritten += bytes.length
    this.#noteActivity()
    this.send((peer) => peer.#receive(bytes))
    const { peer } = this
    if (peer === null || peer.readableLength < windowBytes) done()
    else peer.#openWindow = () => this.#deliver(done)
  }

  override _final(done: () => void): void {
    this.send((peer) => peer.push(null))
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#cancelTimeout?.()
    this.#tcp.sockets.delete(this)
    if (this.readableLength > 0) this.abandon()
    else if (!this.writableFinished) this.send((peer) => peer.push(null))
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
    if (listener !== undefined) this[ms === 0 ? 'off' : 'once']('timeout', listener)
    this.#noteActivity()
    return this
  }

  address(): object {
    return { address, family: 'IPv4', port: this.localPort }
  }

  readonly setNoDelay = (): this => this
  readonly setKeepAlive = (): this => this
  readonly ref = (): this => this
  readonly unref = (): this => this

  #receive(bytes: Buffer): void {
    if (this.destroyed) return void this.abandon()
    this.bytesRead += bytes.length
    this.isWebSocket ||= bytes.toString('latin1', 0, 12) === 'HTTP/1.1 101'
    this.#noteActivity()
    this.push(bytes)
  }

  #noteActivity(): void {
    this.#cancelTimeout?.()
    if (this.timeout > 0 && !this.destroyed) {
      this.#cancelTimeout = this.owner.setTimer(this.timeout, () => this.emit('timeout'))
    }
  }
}

/** Has the methods of `net.Server` that a node needs. */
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

  listen(given: number | { readonly port: number }): this {
    const port = typeof given === 'number' ? given : given.port
    if (this.#servers.has(port)) throw failure('listen', 'EADDRINUSE')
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

export class Tcp implements Disposable {
  readonly loop: EventLoop
  readonly random: Random
  /** The open ends of all connections. */
  readonly sockets: Set<VirtualSocket> = new Set()
  /** Ports of dead hosts. A connection to one is neither accepted nor refused. */
  readonly deadPorts: Set<number> = new Set()
  /** Additional time that data takes from and to a process. */
  readonly distancesMs: WeakMap<VirtualProcess, number> = new WeakMap()
  /** The ends that have not reported their close. Those of a killed process never do. */
  readonly #unclosed = new Set<VirtualSocket & { parser?: { remove(): void; close(): void } | null }>()
  readonly #servers = new Map<number, VirtualServer>()
  readonly #owners = new WeakSet<VirtualProcess>()
  #lastPort = 32_768

  constructor(loop: EventLoop, random: Random) {
    this.loop = loop
    this.random = random
  }

  /** Like `net.createServer`, in the current process. */
  createServer(
    options: Accept | { readonly allowHalfOpen?: boolean },
    accept?: Accept,
  ): { listen(port: number): unknown } {
    const [given, listener] = typeof options === 'function' ? [{}, options] : [options, accept]
    const server = new VirtualServer(this.#servers, this.loop.current, given.allowHalfOpen ?? false)
    return listener === undefined ? server : server.on('connection', listener)
  }

  /** Like `net.connect`, in the current process. */
  connect(port: number): VirtualSocket {
    const near = this.#open(this.loop.current, false)
    Object.assign(near, { connecting: true, localPort: ++this.#lastPort, remotePort: port })
    if (this.deadPorts.has(port)) return near
    const server = this.#servers.get(port)
    if (server === undefined) {
      near.owner.setTimer(1, () => near.destroy(failure('connect', 'ECONNREFUSED')))
      return near
    }
    const far = this.#open(server.owner, server.allowHalfOpen)
    Object.assign(far, { peer: near, localPort: port, remotePort: near.localPort })
    near.peer = far
    // The server never learns of a connection that is reset before it has accepted it.
    far.on('error', () => {})
    near.send(() => {
      if (far.destroyed || !server.listening) far.resetAndDestroy()
      else server.emit('connection', far.removeAllListeners('error'))
    })
    // The kernel accepts a connection even if the server's process is paused.
    far.send(() => {
      near.connecting = false
      if (!near.destroyed) near.emit('connect')
    })
    return near
  }

  listSockets(owner: VirtualProcess): VirtualSocket[] {
    return [...this.sockets].filter((socket) => socket.owner === owner)
  }

  #open(owner: VirtualProcess, allowHalfOpen: boolean): VirtualSocket {
    if (!this.#owners.has(owner)) {
      owner.onKill(() => {
        for (const socket of this.listSockets(owner)) socket.abandon()
      })
    }
    this.#owners.add(owner)
    const socket = new VirtualSocket(this, owner, allowHalfOpen)
    this.#unclosed.add(socket)
    return socket.once('close', () => this.#unclosed.delete(socket))
  }

  /** Node.js keeps the HTTP parser of a socket until that closes, and with it the whole simulation. */
  [Symbol.dispose](): void {
    for (const { parser } of this.#unclosed) {
      parser?.remove()
      parser?.close()
    }
  }
}
