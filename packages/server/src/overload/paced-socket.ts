// Decides when the bytes of a connection reach the parser of HTTP/2 or WebSocket: a few frames at a time, and
// only in the client's turn. By default, these parse all that has arrived on all connections, which can be
// millions of frames.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { CallMemory, Holder } from './call-memory.ts'
import { nameStranger } from './clients.ts'
import type { FairScheduler } from './fair-scheduler.ts'

/** Returns how many of the next bytes the parser receives in one step. */
type Cut = (bytes: Buffer) => number

const none = Buffer.alloc(0)

export class PacedSocket extends Duplex implements Holder {
  /** The client of the last call that was admitted, and otherwise a stranger. */
  client: string
  readonly #socket: Socket
  readonly #scheduler: FairScheduler
  readonly #memory: CallMemory
  readonly #cut: Cut
  #unparsed: Buffer = none
  #isWanted = false

  constructor(socket: Socket, scheduler: FairScheduler, memory: CallMemory, cut: Cut) {
    super({ readableHighWaterMark: 0 })
    this.client = nameStranger(socket.remoteAddress)
    this.#socket = socket
    this.#scheduler = scheduler
    this.#memory = memory
    this.#cut = cut
    socket.on('readable', () => this.#continue()).once('close', () => this.destroy())
  }

  disconnect(): void {
    this.destroy()
  }

  override _read(): void {
    this.#isWanted = true
    this.#continue()
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.#socket.cork()
    // An error closes the socket.
    for (const each of chunks) {
      this.#socket.write(each.chunk, each === chunks.at(-1) ? () => done() : undefined)
    }
    this.#socket.uncork()
  }

  override _final(done: () => void): void {
    this.#socket.end(() => done())
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#unparsed = none
    this.#memory.delete(this)
    this.#socket.destroy()
    done(error)
  }

  #continue(): void {
    if (this.destroyed) return
    if (this.#unparsed.length === 0) this.#unparsed = this.#socket.read() ?? this.#unparsed
    this.#memory.set(this, this.#unparsed.length + this.#socket.readableLength)
    if (!this.#isWanted || this.#unparsed.length === 0) return
    this.#isWanted = false
    this.#scheduler.run(this.client, 'begin', () => this.destroyed || this.push(this.#takePiece()))
  }

  #takePiece(): Buffer {
    const bytes = this.#unparsed
    const end = this.#cut(bytes)
    this.#unparsed = end < bytes.length ? bytes.subarray(end) : none
    return end < bytes.length ? bytes.subarray(0, end) : bytes
  }
}

/** Frames of HTTP/2 that the parser receives in one step. */
const framesMax = 16

/**
 * A connection starts with a preface. The head of each frame has its length in three bytes, and then six
 * more.
 */
const bytesOf = { preface: 24, length: 3, restOfHead: 6 }

/** Returns the `Cut` for a new connection of HTTP/2. */
export function cutHttp2Frames(): Cut {
  /** Bytes until the next frame starts. */
  let restBytes = bytesOf.preface
  /** The length of the next frame, as far as its bytes have arrived. */
  const length = { value: 0, bytes: 0 }
  return (bytes) => {
    let end = restBytes
    for (let frames = 0; end < bytes.length && frames < framesMax; ) {
      length.value = length.value * 256 + (bytes[end++] as number)
      if (++length.bytes < bytesOf.length) continue
      end += bytesOf.restOfHead + length.value
      length.value = length.bytes = 0
      frames += 1
    }
    restBytes = Math.max(0, end - bytes.length)
    return end
  }
}
