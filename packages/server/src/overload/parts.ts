// Sends a long response or a stream in short parts, each in a turn of the client.

import { finished, Readable } from 'node:stream'
import type { Connection } from './connection.ts'
import type { FairScheduler } from './fair-scheduler.ts'

/**
 * Length of a part, in bytes or characters. Over TLS, the node notices that a client reads only when it has
 * read a whole part. With longer parts, slow clients would be disconnected as if they read nothing.
 */
export const partLength = 64 * 1024

/**
 * A string is encoded part by part. A copy of all its bytes would stay in memory long after its client has
 * gone.
 */
type Piece = Buffer | string

/** Returns the memory that a piece takes. One character beyond ASCII can make V8 store two bytes for each. */
export const measureBytes = (piece: Piece): number =>
  Buffer.byteLength(piece) === piece.length ? piece.length : 2 * piece.length

/** Returns the next part of a piece. If the piece is text, the part has whole characters. */
export function cutPart(piece: Piece, start: number, length = partLength): Piece {
  let end = start + length
  if (typeof piece !== 'string') {
    // In UTF-8, up to three bytes of the form 10xxxxxx continue a character.
    while (end > start + length - 3 && (piece[end] ?? 0) >> 6 === 0b10) end -= 1
    return piece.subarray(start, end)
  }
  const splitsPair = (piece.codePointAt(end - 1) ?? 0) > 0xffff
  return piece.slice(start, splitsPair ? end - 1 : end)
}

export class Parts extends Readable {
  readonly #source: Readable | null
  readonly #connection: Connection
  readonly #scheduler: FairScheduler
  /** The response, or the last piece of the stream. */
  #piece: Piece = ''
  #pieceBytes = 0
  #sentLength = 0
  #isSourceOver = false
  /** True while the client has read everything, and the source has nothing new. */
  #isStarved = false

  constructor(response: Piece | Readable, connection: Connection, scheduler: FairScheduler) {
    // Without its own buffer, this stream takes a part only when the client can receive it.
    super({ highWaterMark: 0 })
    this.#connection = connection
    this.#scheduler = scheduler
    this.#source = response instanceof Readable ? response : null
    if (!(response instanceof Readable)) this.#take(response)
    if (this.#source === null) this.#isSourceOver = true
    else this.#follow(this.#source)
    this.#account()
  }

  override _read(): void {
    // A stream can be endless, so each of its pieces counts as new work.
    const isNew = !this.#isSourceOver && this.#sentLength === this.#piece.length
    this.#scheduler.run(this.#connection.client, isNew ? 'begin' : 'send', this.#send)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // A task of this stream may still wait for its turn. It must not keep the response in memory.
    this.#take('')
    this.#source?.destroy()
    done(error)
  }

  #take(piece: Piece): void {
    this.#piece = piece
    this.#pieceBytes = measureBytes(piece)
    this.#sentLength = 0
  }

  #follow(source: Readable): void {
    const wake = (): void => {
      this.#account()
      if (!this.#isStarved) return
      this.#isStarved = false
      this._read()
    }
    source.on('readable', wake)
    finished(source, { writable: false }, (error) => {
      if (error) return void this.destroy(error)
      this.#isSourceOver = true
      wake()
    })
  }

  readonly #send = (): void => {
    if (this.destroyed) return
    if (this.#sentLength === this.#piece.length) {
      const piece: Uint8Array | string = this.#source?.read() ?? ''
      this.#take(typeof piece === 'string' || Buffer.isBuffer(piece) ? piece : Buffer.from(piece))
    }
    const part = cutPart(this.#piece, this.#sentLength)
    this.#sentLength += part.length
    this.#account()
    if (part.length > 0) this.push(part)
    else if (this.#isSourceOver) this.push(null)
    else this.#isStarved = true
  }

  #account(): void {
    if (this.destroyed) return
    const piece = this.#piece
    const ahead = this.#source?.readableLength ?? 0
    if (typeof piece === 'string') this.#connection.keep(ahead + this.#pieceBytes)
    else this.#connection.keep(ahead, piece)
  }
}
