// Sends a node's messages on one WebSocket. Those of one turn of the event loop share a frame.
//
// Short messages go first. Long responses and streams take turns with their parts, and only a small window of
// these is on the way. Otherwise, the renewal of a lock would wait behind the megabytes that kernels and
// proxies buffer.

import { messageSeparator } from '@quorate/client/internal'
import type { WebSocket } from 'ws'
import type { FairScheduler } from '../../overload/fair-scheduler.ts'
import type { PacedSocket } from '../../overload/paced-socket.ts'

/** A long response, or a stream. */
export interface PartSource {
  /** Returns the next message; `null` if there is none at present. */
  nextPart(): string | null
}

/**
 * Characters of parts in one frame, and those on the way. The pong to a ping after them confirms their
 * arrival.
 */
const partLengths = { frame: 64 * 1024, window: 256 * 1024 }

export class Outbox {
  /**
   * True while the node does not read this connection, and so sees no pongs. Only TCP then limits the parts.
   */
  ignoresWindow = false
  readonly #webSocket: WebSocket
  readonly #socket: PacedSocket
  readonly #scheduler: FairScheduler
  readonly #onChange: () => void
  readonly #sources = new Set<PartSource>()
  #frame = ''
  #isFlushDue = false
  /**
   * Total length of the parts so far, at the last ping, and at the last ping that the client has received.
   */
  readonly #parts = { sent: 0, pinged: 0, confirmed: 0 }

  /** @param onChange called after each attempt to send a frame */
  constructor(webSocket: WebSocket, socket: PacedSocket, scheduler: FairScheduler, onChange: () => void) {
    this.#webSocket = webSocket
    this.#socket = socket
    this.#scheduler = scheduler
    this.#onChange = onChange
    socket.on('drain', () => this.#flushSoon())
    webSocket.on('ping', (data) => socket.writableNeedDrain || webSocket.pong(data))
    webSocket.on('pong', (data) => {
      this.#parts.confirmed = Math.max(this.#parts.confirmed, Number(`${data}`) || 0)
      this.#flushSoon()
    })
  }

  /** Characters of the short messages that wait. */
  get length(): number {
    return this.#frame.length
  }

  send(message: string): void {
    this.#append(message)
    this.#flushSoon()
  }

  /** Sends the parts that a source has. Call it again when the source has new ones. */
  add(source: PartSource): void {
    this.#sources.add(source)
    this.#flushSoon()
  }

  delete(source: PartSource): void {
    this.#sources.delete(source)
  }

  ping(): void {
    this.#parts.pinged = this.#parts.sent
    this.#webSocket.ping(`${this.#parts.sent}`)
  }

  #append(message: string): void {
    this.#frame = this.#frame === '' ? message : this.#frame + messageSeparator + message
  }

  get #hasParts(): boolean {
    const { sent, confirmed } = this.#parts
    return this.#sources.size > 0 && (this.ignoresWindow || sent - confirmed < partLengths.window)
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    setImmediate(this.#awaitTurn)
  }

  readonly #awaitTurn = (): void =>
    this.#hasParts ? this.#scheduler.run(this.#socket.client, 'send', this.#flush) : this.#flush()

  readonly #flush = (): void => {
    const isWritable = !this.#socket.writableNeedDrain && !this.#socket.destroyed
    if (isWritable) this.#sendFrame()
    this.#isFlushDue = false
    if (isWritable && this.#hasParts) this.#flushSoon()
    this.#onChange()
  }

  #sendFrame(): void {
    const parts = this.#parts
    for (const source of this.#sources) {
      if (!this.#hasParts || parts.sent - parts.pinged >= partLengths.frame) break
      this.#sources.delete(source)
      const part = source.nextPart()
      if (part === null) continue
      this.#sources.add(source)
      this.#append(part)
      parts.sent += part.length
    }
    if (this.#frame !== '') this.#webSocket.send(this.#frame)
    this.#frame = ''
    if (parts.sent - parts.pinged >= partLengths.frame) this.ping()
  }
}
