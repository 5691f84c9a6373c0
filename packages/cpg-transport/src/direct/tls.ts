// Mutual authentication without certificates, which Node.js cannot create. Each member announces an X25519
// key through the group, where Corosync vouches for the sender. Two members derive a secret from their keys,
// and use it as the pre-shared key (PSK) of TLS 1.3. No third member can compute it.

import { constants, createPublicKey, diffieHellman, generateKeyPairSync, hkdfSync } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer, type Server, type TLSSocket } from 'node:tls'
import type { Endpoint } from '../frames.ts'

const tlsOptions = {
  minVersion: 'TLSv1.3',
  // The PSKs of Node.js work only with SHA-256.
  ciphers: 'TLS_AES_128_GCM_SHA256',
  // A server could ignore the PSK and present a certificate instead. No certificate is trusted.
  ca: [] as string[],
  // A resumed session would skip the PSK.
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const

const handshakesMax = 64
const handshakeTimeoutMs = 5000

/** The key pair of one membership. */
export class KeyPair {
  readonly #keys = generateKeyPairSync('x25519')
  /** In base64url. */
  readonly publicKey = this.#keys.publicKey.export({ format: 'jwk' }).x as string

  /**
   * Returns the PSK for connections from `client` to `server`, or `undefined` if `peerKey` is not a valid
   * key. The names are part of the PSK, so a member gains nothing by announcing the key of another.
   */
  derivePsk(peerKey: string, client: string, server: string): Buffer | undefined {
    let secret: Buffer
    try {
      const publicKey = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'X25519', x: peerKey } })
      secret = diffieHellman({ privateKey: this.#keys.privateKey, publicKey })
    } catch {
      return undefined
    }
    return Buffer.from(hkdfSync('sha256', secret, '', `quorate direct ${client} ${server}`, 32))
  }
}

/**
 * Connects as `identity`. The socket emits `secureConnect` when the server has proved that it has the PSK.
 */
export function dial(endpoint: Endpoint, identity: string, psk: Buffer): TLSSocket {
  return connect({
    ...tlsOptions,
    ...endpoint,
    rejectUnauthorized: true,
    pskCallback: () => ({ identity, psk }),
  })
}

/** A client that may connect. */
export interface Client {
  readonly psk: Buffer
  /** Takes over a socket whose other end has proved that it has the PSK. */
  accept(socket: TLSSocket): void
}

/** Accepts connections and authenticates them. Until then, their number and duration are limited. */
export class Acceptor {
  readonly #find: (identity: string) => Client | undefined
  readonly #servers: Server[] = []
  /** TCP sockets whose handshake is not finished, by `addressesOf`, oldest first. */
  readonly #handshakes = new Map<string, Socket>()

  constructor(find: (identity: string) => Client | undefined) {
    this.#find = find
  }

  /** @throws {Error} the port cannot be bound */
  async listen({ host, port }: Endpoint): Promise<Endpoint> {
    const claims = new WeakMap<TLSSocket, Client | undefined>()
    const pskCallback = (socket: TLSSocket, identity: string): Buffer | null => {
      const client = this.#find(identity)
      claims.set(socket, client)
      return client?.psk ?? null
    }
    const server = createServer({ ...tlsOptions, pskCallback }, (socket) => {
      const client = claims.get(socket)
      if (this.#handshakes.delete(addressesOf(socket)) && client !== undefined) client.accept(socket)
      else socket.destroy()
    })
    server.on('connection', (socket: Socket) => this.#admit(socket))
    await once(server.listen({ host, port, exclusive: true }), 'listening')
    // An error of accept(2), such as a lack of file descriptors, costs one connection. Its client tries
    // again.
    server.on('error', () => {})
    this.#servers.push(server)
    return { host, port: (server.address() as AddressInfo).port }
  }

  /** Frees the ports immediately. Accepted sockets stay open. */
  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#handshakes.values()) socket.destroy()
  }

  #admit(socket: Socket): void {
    if (this.#handshakes.size >= handshakesMax) this.#evict(socket.remoteAddress)
    const key = addressesOf(socket)
    const isPending = (): boolean => this.#handshakes.get(key) === socket
    const timer = setTimeout(() => isPending() && socket.destroy(), handshakeTimeoutMs).unref()
    // Sockets that were reset before this call have no addresses, and so share a key.
    this.#handshakes.get(key)?.destroy()
    this.#handshakes.set(key, socket)
    socket.on('close', () => {
      clearTimeout(timer)
      if (isPending()) this.#handshakes.delete(key)
    })
  }

  /**
   * Closes the oldest handshake, if possible one of `host`. So a flood from one host displaces only itself.
   */
  #evict(host: string | undefined): void {
    const all = [...this.#handshakes]
    const [key, socket] = all.find(([, each]) => each.remoteAddress === host) ?? (all[0] as [string, Socket])
    this.#handshakes.delete(key)
    socket.destroy()
  }
}

/** Identifies a TCP connection. Node.js has no other public link from a TLS socket to its TCP socket. */
function addressesOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
