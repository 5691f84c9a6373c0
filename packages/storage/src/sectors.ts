// Stores a batch of writes (format.ts) as a series of 512-byte sectors, each of which is laid out as follows:
//
//   checksum (4 bytes) | batch number (6 bytes) | index of the sector in its batch (4 bytes) | content
//
// Every sector has its own checksum so that we can tell damage from an interrupted write. A disk writes a
// sector either completely or not at all, so after a power loss each sector is either new or unchanged, and a
// wrong checksum always means damage. With a single checksum per batch, a damaged last batch would look like
// an interrupted write, and we would drop it even though it may have been confirmed.
//
// Batches are padded to sectors rather than to 4 KiB pages, so that a million small batches take 0.5 GB
// instead of 4 GB. As a result, a new batch may share a page with confirmed batches, whose unchanged bytes
// are then written again. This is safe on a disk that writes whole sectors, and on any other disk the
// checksums reveal the damage.

import { crc32 } from 'node:zlib'
import { DamageError } from './errors.ts'

export const sectorBytes = 512

const batchNumberOffset = 4
const batchNumberBytes = 6
const sectorIndexOffset = 10
const contentOffset = 14
const contentBytes = sectorBytes - contentOffset

/** The content of a batch's first sector starts with the length of the batch. */
const batchLengthBytes = 4

const emptySector = Buffer.alloc(sectorBytes)

/** Returns the size of a batch including its sector headers and padding. */
export function bytesOnDisk(batchLength: number): number {
  const sectorCount = Math.ceil((batchLengthBytes + batchLength) / contentBytes)
  return sectorCount * sectorBytes
}

/**
 * Splits a batch into sectors, ready to be appended to a segment.
 *
 * The batch comes in parts, such as the payloads of its entries, and we join them directly in the resulting
 * buffer to save a copy. The content then has to be spread out to make room for the sectors' headers. That
 * starts with the last sector, so that no content is overwritten before it has moved.
 */
export function encodeSectors(batchNumber: number, parts: readonly Uint8Array[]): Buffer {
  const batchLength = parts.reduce((sum, part) => sum + part.length, 0)
  const lengthField = Buffer.allocUnsafe(batchLengthBytes)
  lengthField.writeUInt32BE(batchLength)

  // `concat` fills the remaining space with zeros, which become the padding of the last sector.
  const sectors = Buffer.concat([lengthField, ...parts], bytesOnDisk(batchLength))
  const sectorCount = sectors.length / sectorBytes

  for (let index = sectorCount - 1; index >= 0; index--) {
    const start = index * sectorBytes
    sectors.copyWithin(start + contentOffset, index * contentBytes, (index + 1) * contentBytes)

    sectors.writeUIntBE(batchNumber, start + batchNumberOffset, batchNumberBytes)
    sectors.writeUInt32BE(index, start + sectorIndexOffset)
    sectors.writeUInt32BE(computeChecksum(sectors, start), start)
  }
  return sectors
}

/** Returns how many bytes of a batch fit into one of its sectors. */
function sectorCapacity(sectorIndex: number): number {
  return sectorIndex === 0 ? contentBytes - batchLengthBytes : contentBytes
}

/** The checksum covers everything that follows it in the sector. */
function computeChecksum(sectors: Buffer, sectorStart: number): number {
  return crc32(sectors.subarray(sectorStart + batchNumberOffset, sectorStart + sectorBytes))
}

/** Reads the batches of one segment in order. It takes ownership of the buffer, and overwrites it. */
export class SectorReader {
  readonly #filePath: string
  readonly #bytes: Buffer
  #position = 0

  /** End of the batches that `#unpack` has moved to the front of `#bytes`. */
  #unpackedEnd = 0

  constructor(filePath: string, bytes: Buffer) {
    this.#filePath = filePath

    // After a power loss, a file that was growing may end in the middle of a sector.
    const partialSectorBytes = bytes.length % sectorBytes
    this.#bytes = bytes.subarray(0, bytes.length - partialSectorBytes)
  }

  /** File offset just past the last batch that was read. */
  get position(): number {
    return this.#position
  }

  /**
   * Returns the batch number in the next sector, or 0 if nothing was ever written there.
   *
   * @throws {DamageError} if the sector is damaged
   */
  peekBatchNumber(): number {
    return this.#position < this.#bytes.length ? this.#readBatchNumber(this.#position) : 0
  }

  /**
   * Reads the next batch. Returns `undefined` if it is incomplete or does not have the expected number.
   *
   * @throws {DamageError} if one of its sectors is damaged
   */
  readBatch(batchNumber: number): Buffer | undefined {
    const start = this.#position
    if (!this.#verifySectorMatches(start, batchNumber, 0)) return undefined

    const batchLength = this.#bytes.readUInt32BE(start + contentOffset)
    const diskBytes = bytesOnDisk(batchLength)
    if (start + diskBytes > this.#bytes.length) return undefined

    const sectorCount = diskBytes / sectorBytes
    for (let index = 1; index < sectorCount; index++) {
      if (!this.#verifySectorMatches(start + index * sectorBytes, batchNumber, index)) return undefined
    }

    return this.#unpack(sectorCount, batchLength)
  }

  /**
   * Checks the sectors after the last complete batch. They may legitimately hold older batches if the segment
   * was reused, or part of the next batch if a power loss interrupted its write.
   *
   * @throws {DamageError} if a sector is damaged, or belongs to a batch after `nextBatchNumber`
   */
  checkTail(nextBatchNumber: number): void {
    for (let start = this.#position; start < this.#bytes.length; start += sectorBytes) {
      const batchNumber = this.#readBatchNumber(start)
      if (batchNumber > nextBatchNumber) {
        throw new DamageError(
          `${this.#filePath} has batch ${batchNumber}, but batch ${nextBatchNumber} is missing`,
        )
      }
    }
  }

  /**
   * Consumes the sectors of one batch and joins their content. This is done in place, because allocating a
   * buffer for each of a million batches would be slow.
   */
  #unpack(sectorCount: number, batchLength: number): Buffer {
    const batchStart = this.#unpackedEnd
    let target = batchStart

    for (let index = 0; index < sectorCount; index++) {
      const sectorEnd = this.#position + sectorBytes
      target += this.#bytes.copy(this.#bytes, target, sectorEnd - sectorCapacity(index), sectorEnd)
      this.#position = sectorEnd
    }

    this.#unpackedEnd = batchStart + batchLength
    return this.#bytes.subarray(batchStart, this.#unpackedEnd)
  }

  /** Returns whether the sector at `start` is the expected one. Throws a `DamageError` if it is damaged. */
  #verifySectorMatches(start: number, batchNumber: number, sectorIndex: number): boolean {
    return (
      start < this.#bytes.length &&
      this.#readBatchNumber(start) === batchNumber &&
      this.#bytes.readUInt32BE(start + sectorIndexOffset) === sectorIndex
    )
  }

  /** Verifies the sector at `start` and returns its batch number, which is 0 for an empty sector. */
  #readBatchNumber(start: number): number {
    const checksum = this.#bytes.readUInt32BE(start)

    // Most sectors of a new segment are empty, and comparing them is faster than computing their checksum.
    const end = start + sectorBytes
    const isEmpty = checksum === 0 && this.#bytes.compare(emptySector, 0, sectorBytes, start, end) === 0
    if (isEmpty) return 0

    if (checksum !== computeChecksum(this.#bytes, start)) {
      throw new DamageError(`${this.#filePath} is damaged at byte ${start}`)
    }
    return this.#bytes.readUIntBE(start + batchNumberOffset, batchNumberBytes)
  }
}
