// Digests and random ids. Both have 53 bits, the most that a JavaScript number can hold exactly.
//
// A digest detects data that was lost or mixed up. It does not need to resist forgery, because the members of
// a group trust one another.

import { createHash, hash } from 'node:crypto'

/**
 * Returns 53 bits of the SHA-256 of `content`. A string is hashed as UTF-8, with U+FFFD for each unpaired
 * surrogate.
 */
export function digestOf(content: Uint8Array | string): number {
  return truncateHash(hash('sha256', content, 'binary'))
}

/** Computes the digest of bytes that arrive in chunks. */
export class RunningDigest {
  readonly #hash = createHash('sha256')

  add(chunk: Uint8Array): void {
    this.#hash.update(chunk)
  }

  /** Returns the digest of all chunks. Call this once, after the last chunk. */
  finish(): number {
    return truncateHash(this.#hash.digest('binary'))
  }
}

/** Truncates a hash to 53 bits. The string has one character per byte, which is faster to read than hex. */
function truncateHash(bytes: string): number {
  return join53(readInt32(bytes, 0), readInt32(bytes, 4))
}

function readInt32(bytes: string, offset: number): number {
  const high = (bytes.charCodeAt(offset) << 8) | bytes.charCodeAt(offset + 1)
  const low = (bytes.charCodeAt(offset + 2) << 8) | bytes.charCodeAt(offset + 3)
  return (high << 16) | low
}

/** MurmurHash3's finalizer, which mixes a 32-bit number so that each input bit affects every output bit. */
export function mix(value: number): number {
  let bits = value ^ (value >>> 16)
  bits = Math.imul(bits, 0x85ebca6b)
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35)
  return bits ^ (bits >>> 16)
}

/** Combines the lower 21 bits of `high` and the 32 bits of `low`. */
export function join53(high: number, low: number): number {
  return (high & 0x1fffff) * 2 ** 32 + (low >>> 0)
}

/** Returns a random, non-zero 53-bit number, for use as an incarnation, a store id or a group id. */
export function random53(): number {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2)) as unknown as [number, number]
  return join53(high, low) || 1
}
