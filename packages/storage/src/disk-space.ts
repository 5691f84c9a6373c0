import { DiskLimitError } from './errors.ts'

/** Fraction of the limit above which the process emits a warning. */
const warningThreshold = 0.8

/**
 * Enforces the `diskBytesMax` option of a data directory. This is bookkeeping only: writers call `reserve`
 * before they grow a file, and `release` when they discard one.
 */
export class DiskSpace {
  readonly #bytesMax: number
  #usedBytes: number
  #hasWarned = false

  constructor(bytesMax: number, usedBytes: number) {
    this.#bytesMax = bytesMax
    this.#usedBytes = usedBytes
    this.#warnIfNearlyFull()
  }

  /** @throws {DiskLimitError} if the additional bytes would exceed the limit */
  reserve(bytes: number): void {
    if (this.#usedBytes + bytes > this.#bytesMax) {
      throw new DiskLimitError(`it would grow beyond diskBytesMax, ${this.#bytesMax} bytes`)
    }

    this.#usedBytes += bytes
    this.#warnIfNearlyFull()
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
  }

  #warnIfNearlyFull(): void {
    const isNearlyFull = this.#usedBytes > warningThreshold * this.#bytesMax
    if (!isNearlyFull || this.#hasWarned) return

    this.#hasWarned = true
    process.emitWarning(
      `The storage of a replica has ${this.#usedBytes} bytes. The replica stops when the storage needs ` +
        `more than diskBytesMax (${this.#bytesMax} bytes). Raise diskBytesMax, or keep less in the state`,
      { code: 'QUORATE_STORAGE_NEARLY_FULL' },
    )
  }
}
