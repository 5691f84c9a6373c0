// A peer is another member of the group that has announced its key for the direct channel. We have at most
// one connection to each peer. Either we dial the peer, and redial whenever the connection is lost, or the
// peer dials us and we accept. direct-channel.ts decides which.

import type { TLSSocket } from 'node:tls'
import type { Member } from '@quorate/core'
import type { Endpoint } from '../frames.ts'
import type { Client } from './acceptor.ts'
import { Connection } from './connection.ts'
import { dial } from './tls.ts'

/** The first retry comes quickly, because the peer may be just about to receive our announcement. */
const redialDelayMsMin = 20
const redialDelayMsMax = 2000

/** After this many failures in a row, we move on even from an endpoint that is reachable. */
const sameEndpointFailuresMax = 6

interface PeerOptions {
  readonly member: Member
  readonly publicKey: string

  /** The pre-shared key with which we and the peer authenticate each other (tls.ts). */
  readonly psk: Buffer

  readonly messageBytesMax: number
  onMessage(bytes: Uint8Array): void

  /** Called whenever `isConnected` changes. */
  onConnectionChange(): void
}

interface DialAttempt {
  readonly endpointIndex: number

  /** Number of consecutive failures before this attempt. */
  readonly failures: number
}

const firstAttempt: DialAttempt = { endpointIndex: 0, failures: 0 }

export class Peer implements Client {
  readonly member: Member
  readonly publicKey: string
  readonly psk: Buffer

  readonly #options: PeerOptions

  /** Set as soon as we dial or accept, so it may not be authenticated yet. `#isConnected` says if it is. */
  #connection: Connection | undefined

  #redialTimer: NodeJS.Timeout | undefined
  #isConnected = false
  #isClosed = false

  constructor(options: PeerOptions) {
    this.member = options.member
    this.publicKey = options.publicKey
    this.psk = options.psk
    this.#options = options
  }

  /** True while the connection is open and authenticated. */
  get isConnected(): boolean {
    return this.#isConnected
  }

  /**
   * Connects to the peer, and keeps reconnecting with exponential backoff until `close`.
   *
   * @param endpoints the endpoints to try in turn, with the preferred one first
   * @param identity our own name, which the peer uses to look up the pre-shared key
   */
  dial(endpoints: readonly Endpoint[], identity: string): void {
    this.#dial(endpoints, identity, firstAttempt)
  }

  /** Takes over an authenticated socket. It replaces any current connection, which the peer has abandoned. */
  accept(socket: TLSSocket): void {
    if (this.#isClosed) {
      socket.destroy()
      return
    }

    this.#replaceConnection(socket)
    this.#setConnected(true)
  }

  /** Sends a message, or drops it if the peer is not connected. */
  send(bytes: Uint8Array): void {
    if (this.#isConnected) this.#connection?.send(bytes)
  }

  /** See `Connection.tick`. */
  tick(): void {
    this.#connection?.tick()
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#redialTimer)
    this.#disconnect()
  }

  #dial(endpoints: readonly Endpoint[], identity: string, { endpointIndex, failures }: DialAttempt): void {
    const socket = dial(endpoints[endpointIndex] as Endpoint, identity, this.psk)
    this.#replaceConnection(socket)

    // The next attempt depends on how far this one gets. If it cannot even connect, try the next endpoint.
    let nextAttempt = { endpointIndex: (endpointIndex + 1) % endpoints.length, failures: failures + 1 }

    socket.on('connect', () => {
      // Stay with a reachable endpoint, since the peer may reject us only because it lacks our announcement.
      if (failures < sameEndpointFailuresMax) nextAttempt = { endpointIndex, failures: failures + 1 }
    })

    socket.on('secureConnect', () => {
      nextAttempt = firstAttempt
      this.#setConnected(true)
    })

    socket.on('close', () => {
      if (this.#isClosed) return

      const delayMs = Math.min(redialDelayMsMin * 2 ** nextAttempt.failures, redialDelayMsMax)
      this.#redialTimer = setTimeout(() => this.#dial(endpoints, identity, nextAttempt), delayMs)
    })
  }

  #replaceConnection(socket: TLSSocket): void {
    // Messages in flight on the old connection are lost, so the application must learn that it has closed.
    this.#disconnect()

    this.#connection = new Connection(socket, this.#options.messageBytesMax, this.#options.onMessage)
    socket.on('close', () => {
      // A socket that was already replaced must not take its successor down with it.
      if (this.#connection?.socket === socket) this.#disconnect()
    })
  }

  #disconnect(): void {
    this.#connection?.socket.destroy()
    this.#connection = undefined
    this.#setConnected(false)
  }

  #setConnected(isConnected: boolean): void {
    if (isConnected === this.#isConnected) return

    this.#isConnected = isConnected
    this.#options.onConnectionChange()
  }
}
