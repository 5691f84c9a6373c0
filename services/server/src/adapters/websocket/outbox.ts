// Sends the node's messages on one WebSocket, batching those from one turn of the event loop into a frame.
//
// Short messages go first. Long responses and streams are split into parts and served round-robin, and only a
// small window of parts may be in flight. Otherwise, a lock renewal would wait behind the megabytes that
// kernels and proxies buffer.
//
// To learn what has arrived, the outbox sends pings that carry the total length of all parts so far. The
// client echoes that number in its pong, which advances the window.

import { messageSeparator } from '@quorate/client/internal'
import type { WebSocket } from 'ws'
import type { FairScheduler } from '../../overload/fair-scheduler.ts'
import type { PacedSocket } from '../../overload/paced-socket.ts'
import { WriteLimit } from '../../overload/write-limit.ts'

/** A long response, or a stream. */
export interface PartSource {
  /** Returns the next message; `null` if there is none right now. */
  nextPart(): string | null
}

/** Once this many characters of parts have been added since the last ping, the frame is sent, then a ping. */
const lengthPerPing = 64 * 1024

/** No more parts are sent while this many characters of them are unconfirmed. */
const windowLength = 256 * 1024

export class Outbox {
  /** True while the node cannot see pongs because it is not reading. Only TCP then limits the parts. */
  ignoresWindow = false

  readonly #webSocket: WebSocket
  readonly #socket: PacedSocket
  readonly #scheduler: FairScheduler
  readonly #writeLimit: WriteLimit
  readonly #onChange: () => void
  readonly #sources = new Set<PartSource>()

  #frame = ''
  #isFlushScheduled = false
  #isPingRequested = false

  /**
   * Payload of the client's latest ping; `null` once its pong is sent. Earlier pings need no pong of their
   * own (RFC 6455, section 5.5.3).
   */
  #pendingPong: Uint8Array | null = null

  /** Total length of all parts sent so far. */
  #sentLength = 0

  /** The value of `#sentLength` at the last ping. */
  #pingedLength = 0

  /** The highest length that the client has echoed. */
  #confirmedLength = 0

  /** @param onChange called after each attempt to send a frame */
  constructor(webSocket: WebSocket, socket: PacedSocket, scheduler: FairScheduler, onChange: () => void) {
    this.#webSocket = webSocket
    this.#socket = socket
    this.#scheduler = scheduler
    this.#writeLimit = new WriteLimit(socket, () => this.#flushSoon())
    this.#onChange = onChange

    socket.on('drain', () => this.#flushSoon())
    webSocket.on('ping', (data) => {
      // Copy the payload, which would otherwise retain all the bytes that arrived with it.
      this.#pendingPong = new Uint8Array(data)
      this.#flushSoon()
    })
    webSocket.on('pong', (data) => {
      const echoedLength = Number(data.toString()) || 0
      this.#confirmedLength = Math.max(this.#confirmedLength, echoedLength)
      this.#flushSoon()
    })
  }

  /** Total length of the short messages that are waiting to be sent. */
  get length(): number {
    return this.#frame.length
  }

  /** False while the socket has not been able to send the earlier frames. */
  get isWritable(): boolean {
    const socket = this.#socket
    return !socket.destroyed && !socket.writableNeedDrain && !this.#writeLimit.isReached
  }

  send(message: string): void {
    this.#append(message)
    this.#flushSoon()
  }

  /** Sends a source's parts until it runs out. Add the source again when it has more. */
  add(source: PartSource): void {
    this.#sources.add(source)
    this.#flushSoon()
  }

  delete(source: PartSource): void {
    this.#sources.delete(source)
  }

  /** Sends a ping as soon as the socket is writable. */
  ping(): void {
    this.#isPingRequested = true
    this.#flushSoon()
  }

  #append(message: string): void {
    this.#frame = this.#frame === '' ? message : this.#frame + messageSeparator + message
  }

  get #canSendParts(): boolean {
    const inFlightLength = this.#sentLength - this.#confirmedLength
    return this.#sources.size > 0 && (this.ignoresWindow || inFlightLength < windowLength)
  }

  get #isPingDue(): boolean {
    return this.#isPingRequested || this.#sentLength - this.#pingedLength >= lengthPerPing
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return

    this.#isFlushScheduled = true
    setImmediate(this.#startFlush)
  }

  /** Only a frame with parts has to wait for the client's turn in the scheduler. */
  readonly #startFlush = (): void => {
    if (this.#canSendParts) {
      this.#scheduler.run(this.#socket.client, 'send', this.#flush)
    } else {
      this.#flush()
    }
  }

  readonly #flush = (): void => {
    const { isWritable } = this
    if (isWritable) {
      this.#appendParts()
      this.#writeFrames()
    }

    this.#isFlushScheduled = false
    if (isWritable && this.#canSendParts) this.#flushSoon()
    this.#onChange()
  }

  #appendParts(): void {
    // Deleting and re-adding a source moves it to the end of the set, where this loop visits it again.
    for (const source of this.#sources) {
      if (!this.#canSendParts || this.#isPingDue) break

      this.#sources.delete(source)
      const part = source.nextPart()
      if (part === null) continue

      this.#sources.add(source)
      this.#append(part)
      this.#sentLength += part.length
    }
  }

  /** All frames but the close frame are written here, so that none of them bypasses the write limit. */
  #writeFrames(): void {
    const hasOutput = this.#pendingPong !== null || this.#frame !== '' || this.#isPingDue
    if (!hasOutput) return

    this.#writeLimit.recordMessage()

    if (this.#pendingPong !== null) {
      this.#webSocket.pong(this.#pendingPong)
      this.#pendingPong = null
    }

    if (this.#frame !== '') {
      this.#webSocket.send(this.#frame)
      this.#frame = ''
    }

    if (this.#isPingDue) {
      this.#webSocket.ping(`${this.#sentLength}`)
      this.#pingedLength = this.#sentLength
      this.#isPingRequested = false
    }
  }
}
