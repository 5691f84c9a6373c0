// The limit on the disk space of a data directory, and functions to read and sync files.

import { type FileHandle, open } from 'node:fs/promises'
import { TooLarge } from './errors.ts'

/** Fraction of the limit at which the process warns. */
const nearlyFull = 0.8

export class DiskSpace {
  readonly #bytesMax: number
  #bytes: number
  #hasWarned = false

  /** @param bytes current size of the storage */
  constructor(bytesMax: number, bytes: number) {
    this.#bytesMax = bytesMax
    this.#bytes = bytes
    this.#warn()
  }

  /** @throws {TooLarge} the storage would exceed the limit */
  take(bytes: number): void {
    if (this.#bytes + bytes > this.#bytesMax) {
      throw new TooLarge(`it would grow beyond diskBytesMax, ${this.#bytesMax} bytes`)
    }
    this.#bytes += bytes
    this.#warn()
  }

  free(bytes: number): void {
    this.#bytes -= bytes
  }

  #warn(): void {
    if (this.#hasWarned || this.#bytes <= nearlyFull * this.#bytesMax) return
    this.#hasWarned = true
    process.emitWarning(
      `The storage of a replica has ${this.#bytes} bytes. The replica stops when the storage needs more than ` +
        `diskBytesMax (${this.#bytesMax} bytes). Raise diskBytesMax, or keep less in the state`,
      { code: 'QUORATE_STORAGE_NEARLY_FULL' },
    )
  }
}

/** Reads bytes from a file. Returns fewer if the file ends earlier. */
export async function bytesAt(file: FileHandle, at: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length)
  let count = 0
  while (count < length) {
    const { bytesRead } = await file.read(bytes, count, length - count, at + count)
    if (bytesRead === 0) break
    count += bytesRead
  }
  return bytes.subarray(0, count)
}

/**
 * Syncs a file, even if another process wrote it. For a folder, syncs its list of names, including deletions.
 */
export async function syncFile(path: string): Promise<void> {
  await using file = await open(path, 'r')
  await file.sync()
}
