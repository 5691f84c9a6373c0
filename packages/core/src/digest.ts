// Numbers of 53 bits, which JavaScript holds exactly: digests and random ids. Digests find data that was lost
// or mixed up. They need not protect against forgery, because the members of a group trust one another.

import { createHash, hash } from 'node:crypto'

/**
 * Returns 53 bits of the SHA-256 of `content`. A string is hashed as UTF-8, with U+FFFD for each unpaired
 * surrogate.
 */
export function digestOf(content: Uint8Array | string): number {
  return fromBinary(hash('sha256', content, 'binary'))
}

/** Computes the digest of bytes that arrive in chunks. */
export class RunningDigest {
  readonly #hash = createHash('sha256')

  add(chunk: Uint8Array): void {
    this.#hash.update(chunk)
  }

  /** Returns the digest of all chunks. Call this once, after the last chunk. */
  finish(): number {
    return fromBinary(this.#hash.digest('binary'))
  }
}

/** Reads a digest from a string in which each character is a byte. Reading hexadecimal digits is slower. */
const fromBinary = (bytes: string): number => join53(uint32(bytes, 0), uint32(bytes, 4))

function uint32(bytes: string, at: number): number {
  const high = (bytes.charCodeAt(at) << 8) | bytes.charCodeAt(at + 1)
  return (high << 16) | (bytes.charCodeAt(at + 2) << 8) | bytes.charCodeAt(at + 3)
}

/**
 * Mixes the bits of a number, so that each input bit affects every output bit. It is the finalizer of
 * MurmurHash3.
 */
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

/** Returns 53 random bits, never 0. Incarnations, store ids and group ids are drawn from here. */
export function random53(): number {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2)) as unknown as [number, number]
  return join53(high, low) || 1
}
