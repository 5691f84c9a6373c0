// A batch (format.ts) is stored in sectors of 512 bytes. Each sector has a checksum, the batch's number, and
// its place in the batch.
//
// A disk writes a sector as a whole or not at all. So after a power loss, each sector of an unfinished write
// is either new or unchanged, and a wrong checksum always means damage. With one checksum for the whole
// batch, a damaged last batch would look like an unfinished write. It would be dropped, although it may be a
// confirmed write.
//
// Batches are padded to sectors, not to pages of 4 KiB: a million small batches take 0.5 GB instead of 4 GB.
// So the page of a new batch may also contain confirmed batches, and the disk writes their unchanged bytes
// again. That is safe if the disk writes whole sectors. Otherwise, the checksums reveal the damage.

import { crc32 } from 'node:zlib'
import { Damage } from './errors.ts'

export const sectorBytes = 512

// A sector contains a checksum (4 bytes), the number of the batch (6), the place of the sector in the batch
// (4), and content. These are their offsets.
const numberAt = 4
const placeAt = 10
const contentAt = 14
const contentBytes = sectorBytes - contentAt

/** Each batch starts with the length of its content. */
const lengthBytes = 4

const zeros = Buffer.alloc(sectorBytes)

/** Returns the size on disk of a batch with `length` bytes. */
export const bytesOnDisk = (length: number): number =>
  Math.ceil((lengthBytes + length) / contentBytes) * sectorBytes

export function toSectors(number: number, batch: Buffer): Buffer {
  const bytes = Buffer.alloc(bytesOnDisk(batch.length))
  bytes.writeUInt32BE(batch.length, contentAt)
  for (let at = 0, place = 0, from = 0; at < bytes.length; at += sectorBytes, place++) {
    from += batch.copy(bytes, at + contentAt + (place === 0 ? lengthBytes : 0), from, from + room(place))
    bytes.writeUIntBE(number, at + numberAt, 6)
    bytes.writeUInt32BE(place, at + placeAt)
    bytes.writeUInt32BE(crc32(bytes.subarray(at + numberAt, at + sectorBytes)), at)
  }
  return bytes
}

const room = (place: number): number => (place === 0 ? contentBytes - lengthBytes : contentBytes)

/** Reads the batches of one file in order. */
export class SectorReader {
  readonly #name: string
  readonly #bytes: Buffer
  #at = 0
  /** End of the content that `#unpack` has moved to the front of `#bytes`. */
  #unpacked = 0

  constructor(name: string, bytes: Buffer) {
    this.#name = name
    // After a power loss, a file that was growing may end within a sector.
    this.#bytes = bytes.subarray(0, bytes.length - (bytes.length % sectorBytes))
  }

  /** Size of all batches that were read. */
  get position(): number {
    return this.#at
  }

  /** Number of the next batch; 0 if nothing was ever written there. */
  get number(): number {
    return this.#at < this.#bytes.length ? this.#numberAt(this.#at) : 0
  }

  /**
   * Returns the next batch if it has this number and is complete.
   *
   * @throws {Damage} one of its sectors is damaged
   */
  next(number: number): Buffer | undefined {
    if (!this.#holds(this.#at, number, 0)) return undefined
    const length = this.#bytes.readUInt32BE(this.#at + contentAt)
    const end = this.#at + bytesOnDisk(length)
    if (end > this.#bytes.length) return undefined
    for (let at = this.#at + sectorBytes, place = 1; at < end; at += sectorBytes, place++) {
      if (!this.#holds(at, number, place)) return undefined
    }
    return this.#unpack(end, length)
  }

  /**
   * Joins the content of the sectors up to `end` in place. Allocating memory for each of a million batches
   * would be slow.
   */
  #unpack(end: number, length: number): Buffer {
    const begin = this.#unpacked
    for (let place = 0; this.#at < end; place++) {
      this.#at += sectorBytes
      this.#unpacked += this.#bytes.copy(this.#bytes, this.#unpacked, this.#at - room(place), this.#at)
    }
    this.#unpacked = begin + length
    return this.#bytes.subarray(begin, this.#unpacked)
  }

  /**
   * Checks the sectors after the last batch. A reused segment still has older batches there. After a power
   * loss, there may also be an unfinished write.
   *
   * @param number number that the next batch would have
   * @throws {Damage} a sector is damaged, or belongs to a later batch
   */
  checkRest(number: number): void {
    for (let at = this.#at; at < this.#bytes.length; at += sectorBytes) {
      if (this.#numberAt(at) > number) {
        throw new Damage(`${this.#name} has batch ${this.#numberAt(at)}, but batch ${number} is missing`)
      }
    }
  }

  #holds(at: number, number: number, place: number): boolean {
    return (
      at < this.#bytes.length &&
      this.#numberAt(at) === number &&
      this.#bytes.readUInt32BE(at + placeAt) === place
    )
  }

  #numberAt(at: number): number {
    const end = at + sectorBytes
    const checksum = this.#bytes.readUInt32BE(at)
    // Most sectors of a new segment are zeros, and comparing them is faster than computing their checksum.
    if (checksum === 0 && this.#bytes.compare(zeros, 0, sectorBytes, at, end) === 0) return 0
    if (checksum === crc32(this.#bytes.subarray(at + numberAt, end))) {
      return this.#bytes.readUIntBE(at + numberAt, 6)
    }
    throw new Damage(`${this.#name} is damaged at byte ${at}`)
  }
}
