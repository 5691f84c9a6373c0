// The server side of the direct channel. It accepts TCP connections, and authenticates each client by its
// pre-shared key (PSK, see tls.ts). Anybody who can reach the port can start a handshake, so both the number
// and the duration of pending handshakes are limited.

import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import type { Endpoint } from '../frames.ts'
import { tlsOptions } from './tls.ts'

const handshakesMax = 64
const handshakeTimeoutMs = 5000

/** A client that is allowed to connect. */
export interface Client {
  readonly psk: Buffer

  /** Takes over a socket whose other end has proved that it has the PSK. */
  accept(socket: TLSSocket): void
}

export class Acceptor {
  readonly #findClient: (identity: string) => Client | undefined
  readonly #servers: Server[] = []

  /** The TCP sockets with a pending handshake, by `connectionKey` and oldest first. */
  readonly #handshakes = new Map<string, Socket>()

  /** The client that each socket claims to be. The claim is proven only when the handshake completes. */
  readonly #claimedClients = new WeakMap<TLSSocket, Client | undefined>()

  constructor(findClient: (identity: string) => Client | undefined) {
    this.#findClient = findClient
  }

  /**
   * Starts listening on an additional endpoint, and returns it with the port that was actually bound.
   *
   * @throws {Error} if the port cannot be bound
   */
  async listen({ host, port }: Endpoint): Promise<Endpoint> {
    const server = createServer({
      ...tlsOptions,
      pskCallback: (socket, identity) => this.#recordClaim(socket, identity),
    })
    server.on('connection', (socket: Socket) => this.#trackHandshake(socket))
    server.on('secureConnection', (socket) => this.#completeHandshake(socket))

    server.listen({ host, port, exclusive: true })
    await once(server, 'listening')

    // If accept(2) fails, for example for lack of file descriptors, we lose only one connection, and its
    // client will retry.
    server.on('error', () => {})

    this.#servers.push(server)
    return { host, port: (server.address() as AddressInfo).port }
  }

  /** Frees the ports immediately and aborts all pending handshakes. Authenticated sockets stay open. */
  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#handshakes.values()) socket.destroy()
  }

  #trackHandshake(socket: Socket): void {
    if (this.#handshakes.size >= handshakesMax) this.#evictHandshake(socket.remoteAddress)

    const key = connectionKey(socket)
    const isPending = (): boolean => this.#handshakes.get(key) === socket

    const timer = setTimeout(() => {
      if (isPending()) socket.destroy()
    }, handshakeTimeoutMs)
    timer.unref()

    // Keys can collide, because a socket that has already been reset has no addresses.
    this.#handshakes.get(key)?.destroy()
    this.#handshakes.set(key, socket)

    socket.on('close', () => {
      clearTimeout(timer)
      if (isPending()) this.#handshakes.delete(key)
    })
  }

  /** Records who a socket claims to be. Returns the PSK that it must have, or `null` if it is unknown. */
  #recordClaim(socket: TLSSocket, identity: string): Buffer | null {
    const client = this.#findClient(identity)
    this.#claimedClients.set(socket, client)
    return client?.psk ?? null
  }

  #completeHandshake(socket: TLSSocket): void {
    const client = this.#claimedClients.get(socket)
    const wasPending = this.#handshakes.delete(connectionKey(socket))

    if (wasPending && client !== undefined) {
      client.accept(socket)
    } else {
      socket.destroy()
    }
  }

  /**
   * Aborts a handshake to make room for a new one from `host`. We prefer one from the same host, so that a
   * flood of connections from a single host displaces only its own.
   */
  #evictHandshake(host: string | undefined): void {
    const handshakes = [...this.#handshakes]
    const oldest = handshakes[0] as [string, Socket]
    const oldestFromHost = handshakes.find(([, socket]) => socket.remoteAddress === host)

    const [key, socket] = oldestFromHost ?? oldest
    this.#handshakes.delete(key)
    socket.destroy()
  }
}

/** Identifies a connection by its addresses, the only public way to match a TLS socket to its TCP socket. */
function connectionKey({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
