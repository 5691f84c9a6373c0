import type { FileHandle } from 'node:fs/promises'
import { readAt } from '../disk.ts'
import { truncatedBackupError } from './errors.ts'
import { decodeFrameHeader, type FrameHeader, frameHeaderBytes } from './format.ts'

const readAheadBytes = 1024 * 1024

/**
 * A buffered, sequential reader for a range of a backup file. Each cursor tracks its own position, so several
 * can share a file handle. Moving past the end of the range throws an `InvalidBackupError`.
 */
export class FileCursor {
  readonly #handle: FileHandle
  readonly #end: number
  #position: number

  /** The bytes that were read ahead, starting at `#position`. */
  #buffered: Buffer = Buffer.alloc(0)

  constructor(handle: FileHandle, start: number, end: number) {
    this.#handle = handle
    this.#position = start
    this.#end = end
  }

  /** File offset of the next byte. */
  get position(): number {
    return this.#position
  }

  /** Reads exactly `length` bytes. The caller may keep the result, because buffers are never reused. */
  async read(length: number): Promise<Buffer> {
    const remaining = this.#end - this.#position
    if (this.#buffered.length < length && length <= remaining) {
      const wanted = Math.max(length, readAheadBytes)
      this.#buffered = await readAt(this.#handle, this.#position, Math.min(wanted, remaining))
    }
    if (this.#buffered.length < length) throw truncatedBackupError()

    const bytes = this.#buffered.subarray(0, length)
    this.skip(length)
    return bytes
  }

  async readFrameHeader(): Promise<FrameHeader> {
    return decodeFrameHeader(await this.read(frameHeaderBytes))
  }

  skip(length: number): void {
    if (this.#position + length > this.#end) throw truncatedBackupError()

    this.#position += length
    this.#buffered = this.#buffered.subarray(length)
  }
}
