// One connection of the direct channel. Each frame starts with a little-endian uint32: the length of the
// message that follows, or 0xffffffff for a heartbeat.

import type { Socket } from 'node:net'

const headerBytes = 4
const heartbeat = 0xffff_ffff
const heartbeatFrame = Buffer.alloc(headerBytes, 0xff)

/**
 * The send queue holds the largest message and this many bytes more. A state transfer has 1 MiB in flight.
 */
const spareQueueBytes = 4 * 1024 * 1024
/** The number is limited too, because a queued message costs memory beyond its bytes. */
const queueMessagesMax = 16_384
/** Counting ticks instead of time keeps a pause of this process from closing its connections. */
const silentTicksMax = 4

/**
 * Sends and receives messages on a socket. Destroys the socket if the peer is silent or exceeds
 * `messageBytesMax`.
 */
export class Connection {
  readonly socket: Socket
  readonly #messageBytesMax: number
  readonly #deliver: (bytes: Uint8Array) => void
  readonly #header = Buffer.alloc(headerBytes)
  /** The header or message that is being received. */
  #incoming = this.#header
  #receivedBytes = 0
  #queuedMessages = 0
  #silentTicks = 0

  constructor(socket: Socket, messageBytesMax: number, deliver: (bytes: Uint8Array) => void) {
    this.socket = socket
    this.#messageBytesMax = messageBytesMax
    this.#deliver = deliver
    socket.setNoDelay()
    socket.on('data', (data: Buffer) => this.#receive(data))
    // A peer that has closed its side may never read what is still queued.
    socket.on('end', () => socket.destroy())
    // Every error closes the socket. The owner then reports the connection as missing.
    socket.on('error', () => {})
  }

  /** Drops the message if the queue is full. */
  send(bytes: Uint8Array): void {
    const { socket } = this
    const isFull =
      this.#queuedMessages >= queueMessagesMax ||
      socket.writableLength + bytes.length > this.#messageBytesMax + spareQueueBytes
    if (isFull) return
    const header = Buffer.allocUnsafe(headerBytes)
    header.writeUInt32LE(bytes.length)
    this.#queuedMessages++
    socket.cork()
    socket.write(header)
    socket.write(bytes, () => this.#queuedMessages--)
    socket.uncork()
  }

  /**
   * Call it at a fixed interval. TCP's keepalive is no substitute: it pauses while data is unacknowledged.
   */
  tick(): void {
    if (++this.#silentTicks > silentTicksMax) this.socket.destroy()
    else if (this.socket.writableLength === 0) this.socket.write(heartbeatFrame)
  }

  #receive(data: Buffer): void {
    this.#silentTicks = 0
    let offset = 0
    while (!this.socket.destroyed) {
      const incoming = this.#incoming
      const copied = data.copy(incoming, this.#receivedBytes, offset)
      offset += copied
      this.#receivedBytes += copied
      if (this.#receivedBytes < incoming.length) return
      this.#receivedBytes = 0
      this.#incoming = this.#header
      if (incoming === this.#header) this.#expect(incoming.readUInt32LE())
      else this.#deliver(incoming)
    }
  }

  #expect(length: number): void {
    if (length === heartbeat) return
    if (length > this.#messageBytesMax) this.socket.destroy()
    else this.#incoming = Buffer.allocUnsafe(length)
  }
}
