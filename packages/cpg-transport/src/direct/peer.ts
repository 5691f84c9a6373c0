import type { TLSSocket } from 'node:tls'
import type { Member } from '@quorate/core'
import type { Endpoint } from '../frames.ts'
import { Connection } from './connection.ts'
import { type Client, dial } from './tls.ts'

/** The first retry comes soon, because the peer may be about to receive our announcement. */
const redialMsMin = 20
const redialMsMax = 2000
/** Number of failed handshakes after which the next link is tried. */
const rejectionsMax = 6

interface PeerOptions {
  readonly member: Member
  readonly publicKey: string
  readonly psk: Buffer
  readonly messageBytesMax: number
  deliver(bytes: Uint8Array): void
  /** Called when `connected` has changed. */
  changed(): void
}

/** Another member that has announced its key, and the one connection to it. */
export class Peer implements Client {
  readonly member: Member
  readonly publicKey: string
  readonly psk: Buffer
  /** True while the connection is open and authenticated. */
  connected = false
  readonly #options: PeerOptions
  #connection: Connection | undefined
  #redial: NodeJS.Timeout | undefined
  #closed = false

  constructor(options: PeerOptions) {
    this.member = options.member
    this.publicKey = options.publicKey
    this.psk = options.psk
    this.#options = options
  }

  /**
   * Keeps a connection open until `close`. Tries the endpoints in turn, starting with the preferred first
   * one.
   */
  dial(endpoints: readonly Endpoint[], identity: string, failures = 0, place = 0): void {
    const socket = dial(endpoints[place % endpoints.length] as Endpoint, identity, this.psk)
    let next = { failures: failures + 1, place: place + 1 }
    this.#use(socket)
    socket.on('connect', () => {
      // This link works, even if the peer rejects us because it does not have our announcement yet.
      if (failures < rejectionsMax) next.place = place
    })
    socket.on('secureConnect', () => {
      next = { failures: 0, place: 0 }
      this.#setConnected(true)
    })
    socket.on('close', () => {
      if (this.#closed) return
      const delayMs = Math.min(redialMsMin * 2 ** next.failures, redialMsMax)
      this.#redial = setTimeout(() => this.dial(endpoints, identity, next.failures, next.place), delayMs)
    })
  }

  /** Replaces the current connection, which the peer has given up. */
  accept(socket: TLSSocket): void {
    if (this.#closed) return void socket.destroy()
    this.#use(socket)
    this.#setConnected(true)
  }

  send(bytes: Uint8Array): void {
    if (this.connected) this.#connection?.send(bytes)
  }

  tick(): void {
    this.#connection?.tick()
  }

  close(): void {
    this.#closed = true
    clearTimeout(this.#redial)
    this.#drop()
  }

  #use(socket: TLSSocket): void {
    // Messages in the old connection are lost, so the user must learn that it has closed.
    this.#drop()
    this.#connection = new Connection(socket, this.#options.messageBytesMax, this.#options.deliver)
    socket.on('close', () => {
      if (this.#connection?.socket === socket) this.#drop()
    })
  }

  #drop(): void {
    this.#connection?.socket.destroy()
    this.#connection = undefined
    this.#setConnected(false)
  }

  #setConnected(connected: boolean): void {
    if (connected === this.connected) return
    this.connected = connected
    this.#options.changed()
  }
}
