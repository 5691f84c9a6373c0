// Message framing and heartbeats for one socket of the direct channel. Each frame starts with a little-endian
// uint32, which is either the length of the message that follows, or 0xffffffff for a heartbeat.
//
// We send our own heartbeats because TCP keepalive is suspended while there is unacknowledged data.

import type { Socket } from 'node:net'

const headerBytes = 4
const heartbeatMarker = 0xffff_ffff
const heartbeatFrame = encodeHeader(heartbeatMarker)

/** Room in the send queue beyond one message of the maximum size. A state transfer keeps 1 MiB in flight. */
const queueHeadroomBytes = 4 * 1024 * 1024

/** The number of queued messages is limited as well, because each costs memory beyond its own bytes. */
const queueMessagesMax = 16_384

/** Silence is measured in ticks rather than time, so that pausing this process closes no connections. */
const silentTicksMax = 4

/** Exchanges messages on a socket, and destroys it if the peer falls silent or exceeds `messageBytesMax`. */
export class Connection {
  readonly socket: Socket

  readonly #messageBytesMax: number
  readonly #onMessage: (bytes: Uint8Array) => void
  #queuedMessages = 0
  #silentTicks = 0

  readonly #headerBuffer = Buffer.alloc(headerBytes)

  /** The buffer that incoming data goes into: either `#headerBuffer` or the body of a message. */
  #receiveBuffer = this.#headerBuffer

  /** How much of `#receiveBuffer` has been filled. */
  #receivedBytes = 0

  constructor(socket: Socket, messageBytesMax: number, onMessage: (bytes: Uint8Array) => void) {
    this.socket = socket
    this.#messageBytesMax = messageBytesMax
    this.#onMessage = onMessage

    socket.setNoDelay()
    socket.on('data', (data: Buffer) => this.#receive(data))

    // Do not wait for queued data to drain, because a peer that has closed its side may never read it.
    socket.on('end', () => socket.destroy())

    // Every error is followed by a `close` event, which the owner of the connection handles.
    socket.on('error', () => {})
  }

  /** Sends a message, or silently drops it if the send queue is full. */
  send(bytes: Uint8Array): void {
    if (!this.#hasRoomFor(bytes)) return

    const { socket } = this
    this.#queuedMessages += 1

    socket.cork()
    socket.write(encodeHeader(bytes.length))
    socket.write(bytes, () => {
      this.#queuedMessages -= 1
    })
    socket.uncork()
  }

  /** Checks that the peer is alive, and sends a heartbeat if nothing is queued. Call it at a fixed rate. */
  tick(): void {
    this.#silentTicks += 1

    if (this.#silentTicks > silentTicksMax) {
      this.socket.destroy()
    } else if (this.socket.writableLength === 0) {
      this.socket.write(heartbeatFrame)
    }
  }

  #hasRoomFor(bytes: Uint8Array): boolean {
    if (this.#queuedMessages >= queueMessagesMax) return false
    return this.socket.writableLength + bytes.length <= this.#messageBytesMax + queueHeadroomBytes
  }

  /** Consumes a chunk of the stream, which may hold several frames and may end in the middle of one. */
  #receive(data: Buffer): void {
    this.#silentTicks = 0
    let offset = 0

    while (!this.socket.destroyed) {
      const copiedBytes = data.copy(this.#receiveBuffer, this.#receivedBytes, offset)
      offset += copiedBytes
      this.#receivedBytes += copiedBytes

      if (this.#receivedBytes < this.#receiveBuffer.length) return
      this.#handleFullBuffer()
    }
  }

  #handleFullBuffer(): void {
    const buffer = this.#receiveBuffer
    this.#receiveBuffer = this.#headerBuffer
    this.#receivedBytes = 0

    if (buffer === this.#headerBuffer) {
      this.#handleHeader(buffer.readUInt32LE())
    } else {
      this.#onMessage(buffer)
    }
  }

  #handleHeader(length: number): void {
    if (length === heartbeatMarker) return

    if (length > this.#messageBytesMax) {
      this.socket.destroy()
    } else {
      this.#receiveBuffer = Buffer.allocUnsafe(length)
    }
  }
}

function encodeHeader(length: number): Buffer {
  const header = Buffer.allocUnsafe(headerBytes)
  header.writeUInt32LE(length)
  return header
}
