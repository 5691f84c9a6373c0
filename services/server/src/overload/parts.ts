// Sends a long response or a stream in short parts, each in the client's turn of the `FairScheduler`. The
// data being split is called a chunk, and is either the whole response or the last read from the stream.

import { finished, Readable } from 'node:stream'
import type { Connection } from './connection.ts'
import type { FairScheduler } from './fair-scheduler.ts'
import type { WriteLimit } from './write-limit.ts'

/**
 * Length of a part, in bytes or characters. Over TLS, the node only sees progress when the client has read a
 * whole part, so longer parts would get slow clients disconnected as if they were not reading at all.
 */
export const partLength = 64 * 1024

/**
 * Strings are encoded one part at a time, because a buffer with all their bytes would stay in memory long
 * after the client is gone.
 */
type Chunk = Buffer | string

/** In UTF-8, the first byte of a character is followed by up to three bytes of the form 10xxxxxx. */
const continuationBytesMax = 3
const isContinuationByte = (byte = 0): boolean => byte >> 6 === 0b10

/** Returns a chunk's memory. A single non-ASCII character can make V8 use two bytes for every character. */
export function measureBytes(chunk: Chunk): number {
  const isSingleByte = Buffer.byteLength(chunk) === chunk.length
  return isSingleByte ? chunk.length : 2 * chunk.length
}

/** Returns the part of a chunk from `start`, shortened if necessary to avoid splitting a character. */
export function cutPart(chunk: Chunk, start: number, length = partLength): Chunk {
  let end = start + length

  if (typeof chunk === 'string') {
    const splitsSurrogatePair = (chunk.codePointAt(end - 1) ?? 0) > 0xffff
    return chunk.slice(start, splitsSurrogatePair ? end - 1 : end)
  }

  const earliestEnd = end - continuationBytesMax
  while (end > earliestEnd && isContinuationByte(chunk[end])) end -= 1
  return chunk.subarray(start, end)
}

/** Returns a copy with its own memory. A view would retain its whole buffer, and `concat` a whole buffer pool. */
export function copyChunks(first: Buffer, second?: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(first.length + (second?.length ?? 0))
  first.copy(copy)
  second?.copy(copy, first.length)
  return copy
}

/** Takes all data that a stream has buffered. `read` returns only one push, which can be a few bytes. */
export function readChunk(stream: Readable | null): Chunk {
  if (stream === null) return ''

  const bufferedBytes = stream.readableObjectMode ? 0 : stream.readableLength
  const first: Uint8Array | string = stream.read() ?? ''
  if (typeof first === 'string') return first

  // Passing the length to `read` would raise the stream's high-water mark.
  const pushes = [first]
  let bytes = first.length
  while (bytes < bufferedBytes) {
    const next: Buffer = stream.read()
    pushes.push(next)
    bytes += next.length
  }
  return pushes.length === 1 && Buffer.isBuffer(first) ? first : Buffer.concat(pushes)
}

export class Parts extends Readable {
  readonly #source: Readable | null
  readonly #connection: Connection
  readonly #scheduler: FairScheduler
  readonly #writeLimit: WriteLimit

  #chunk: Chunk = ''
  #chunkBytes = 0
  #chunkOffset = 0
  #hasSourceEnded = false

  /** True while the response wants a part, but the source has nothing new or the write limit is reached. */
  #isBlocked = false

  constructor(response: Chunk | Readable, connection: Connection, scheduler: FairScheduler) {
    // Disable buffering, so that a part is only produced when the client can receive it.
    super({ highWaterMark: 0 })
    this.#connection = connection
    this.#scheduler = scheduler
    this.#writeLimit = connection.createWriteLimit(this.#wake)

    if (response instanceof Readable) {
      this.#source = response
      this.#follow(response)
    } else {
      this.#source = null
      this.#hasSourceEnded = true
      this.#setChunk(response)
    }
    this.#reportMemory()
  }

  override _read(): void {
    // A stream can be endless, so each of its chunks counts as new work.
    const startsNewChunk = !this.#hasSourceEnded && this.#chunkOffset === this.#chunk.length
    this.#scheduler.run(this.#connection.client, startsNewChunk ? 'begin' : 'send', this.#sendPart)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // A queued task may still refer to this stream, and must not keep the response in memory.
    this.#setChunk('')
    this.#source?.destroy()
    done(error)
  }

  #setChunk(chunk: Chunk): void {
    this.#chunk = chunk
    this.#chunkBytes = measureBytes(chunk)
    this.#chunkOffset = 0
  }

  readonly #wake = (): void => {
    this.#reportMemory()
    if (!this.#isBlocked) return

    this.#isBlocked = false
    this._read()
  }

  #follow(source: Readable): void {
    source.on('readable', this.#wake)
    finished(source, { writable: false }, (error) => {
      if (error) {
        this.destroy(error)
        return
      }

      this.#hasSourceEnded = true
      this.#wake()
    })
  }

  readonly #sendPart = (): void => {
    if (this.destroyed) return

    if (this.#writeLimit.isReached) {
      this.#isBlocked = true
      return
    }

    if (this.#chunkOffset === this.#chunk.length) this.#setChunk(readChunk(this.#source))

    const part = cutPart(this.#chunk, this.#chunkOffset)
    this.#chunkOffset += part.length
    this.#reportMemory()

    if (part.length > 0) {
      this.#writeLimit.recordMessage()
      this.push(this.#detachLastPart(part))
    } else if (this.#hasSourceEnded) {
      this.push(null)
    } else {
      this.#isBlocked = true
    }
  }

  /**
   * The last part of a chunk is usually too short to cause backpressure, so a stream moves on and stops counting
   * the chunk while that part still waits in the socket. As a view, the part would keep the whole chunk alive.
   */
  #detachLastPart(part: Chunk): Chunk {
    const isLastOfSeveral = this.#chunkOffset === this.#chunk.length && part.length < this.#chunk.length
    if (this.#source === null || typeof part === 'string' || !isLastOfSeveral) return part

    return copyChunks(part)
  }

  #reportMemory(): void {
    if (this.destroyed) return

    const bufferedBytes = this.#source?.readableLength ?? 0
    if (typeof this.#chunk === 'string') {
      this.#connection.setResponseMemory(bufferedBytes + this.#chunkBytes)
    } else {
      // Other connections may be sending the same buffer, so it is counted separately.
      this.#connection.setResponseMemory(bufferedBytes, this.#chunk)
    }
  }
}
