// Wraps a socket so that an HTTP/2 or WebSocket parser receives only a few frames at a time, and only in the
// client's turn of the `FairScheduler`. Left alone, these parsers process everything that has arrived on all
// connections, which can be millions of frames.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { CallMemory, Holder } from './call-memory.ts'
import { nameOutsider } from './clients.ts'
import type { FairScheduler } from './fair-scheduler.ts'

/** Returns how many of the next bytes the parser receives in one step. */
type Splitter = (bytes: Buffer) => number

const emptyBuffer = Buffer.alloc(0)

export class PacedSocket extends Duplex implements Holder {
  /** The client of the last call that was admitted. Until then, the connection belongs to an outsider. */
  client: string

  readonly #socket: Socket
  readonly #scheduler: FairScheduler
  readonly #memory: CallMemory
  readonly #splitter: Splitter
  #unparsed: Buffer = emptyBuffer
  #parserWantsData = false

  constructor(socket: Socket, scheduler: FairScheduler, memory: CallMemory, splitter: Splitter) {
    super({ readableHighWaterMark: 0 })
    this.client = nameOutsider(socket.remoteAddress)
    this.#socket = socket
    this.#scheduler = scheduler
    this.#memory = memory
    this.#splitter = splitter

    socket.on('readable', () => this.#pump())
    socket.once('close', () => this.destroy())
  }

  disconnect(): void {
    this.destroy()
  }

  override _read(): void {
    this.#parserWantsData = true
    this.#pump()
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.#socket.cork()
    for (const write of chunks) {
      // Errors are not passed on, because they close the socket and with it this stream.
      const isLast = write === chunks.at(-1)
      this.#socket.write(write.chunk, isLast ? () => done() : undefined)
    }
    this.#socket.uncork()
  }

  override _final(done: () => void): void {
    this.#socket.end(() => done())
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#unparsed = emptyBuffer
    this.#memory.delete(this)
    this.#socket.destroy()
    done(error)
  }

  /** Refills the buffer from the socket, and schedules the next step if the parser is ready for it. */
  #pump(): void {
    if (this.destroyed) return

    if (this.#unparsed.length === 0) this.#unparsed = this.#socket.read() ?? emptyBuffer
    this.#memory.set(this, this.#unparsed.length + this.#socket.readableLength)
    if (!this.#parserWantsData || this.#unparsed.length === 0) return

    this.#parserWantsData = false
    this.#scheduler.run(this.client, 'begin', () => this.#feedParser())
  }

  #feedParser(): void {
    if (this.destroyed) return

    const bytes = this.#unparsed
    const end = this.#splitter(bytes)
    if (end < bytes.length) {
      this.#unparsed = bytes.subarray(end)
      this.push(bytes.subarray(0, end))
    } else {
      this.#unparsed = emptyBuffer
      this.push(bytes)
    }
  }
}

const framesPerStep = 16

// An HTTP/2 connection starts with a preface. Each frame then has a header that begins with the length of its
// payload, in big-endian order.
const prefaceBytes = 24
const lengthFieldBytes = 3
const restOfHeaderBytes = 6

/**
 * Returns the splitter for a new HTTP/2 connection. It is stateful, because frames and even their length
 * fields can span buffers.
 */
export function cutHttp2Frames(): Splitter {
  let bytesUntilNextFrame = prefaceBytes
  let payloadLength = 0
  let lengthBytesRead = 0

  return (bytes) => {
    let offset = bytesUntilNextFrame
    let frames = 0

    while (offset < bytes.length && frames < framesPerStep) {
      payloadLength = (payloadLength << 8) | (bytes[offset] as number)
      offset += 1
      lengthBytesRead += 1
      if (lengthBytesRead < lengthFieldBytes) continue

      offset += restOfHeaderBytes + payloadLength
      frames += 1
      payloadLength = 0
      lengthBytesRead = 0
    }

    bytesUntilNextFrame = Math.max(0, offset - bytes.length)
    return offset
  }
}
