// Deterministic random numbers for the machine. They depend only on the group's seed or secret (secret.ts), the
// index of the log entry and the position of the call within that entry, so every replica generates the same ones.

import { mix } from '../../digest.ts'

/** The hex digits whose two highest bits are `10`, which is the UUID variant of RFC 9562. */
const variantDigits = '89ab'

/**
 * Blackman and Vigna's xoshiro128** generator (https://prng.di.unimi.it). It is not cryptographically secure.
 */
export class RandomStream {
  // The 128 bits of state, named as in the reference implementation.
  #s0 = 0
  #s1 = 0
  #s2 = 0
  #s3 = 0

  /**
   * Restarts the stream for one call of a machine's function. Each argument may have up to 53 bits. Two
   * different calls get the same stream with a probability of about 2^-127.
   */
  seed(groupSeed: number, entryIndex: number, callId: number): void {
    this.#s0 = 0
    this.#s1 = 0
    this.#s2 = 0
    this.#s3 = 0

    for (const value of [groupSeed, entryIndex, callId]) {
      const lowWord = value >>> 0
      const highWord = Math.floor(value / 2 ** 32)
      this.#absorb(lowWord)
      this.#absorb(highWord)
    }

    // If all four words were zero, the generator would return only zeros.
    this.#s3 |= 1
  }

  /** Returns a number in the range [0, 1), with 53 random bits. */
  fraction(): number {
    const high27Bits = this.#nextUint32() >>> 5
    const low26Bits = this.#nextUint32() >>> 6
    return (high27Bits * 2 ** 26 + low26Bits) / 2 ** 53
  }

  /** Returns a version 8 UUID (RFC 9562), with 122 random bits. */
  uuid(): string {
    const words = [this.#nextUint32(), this.#nextUint32(), this.#nextUint32(), this.#nextUint32()]
    return formatUuid(words.map(toHex).join(''), this.#nextUint32() >>> 30)
  }

  /** Mixes 32 bits of the seed into all four words of the state. */
  #absorb(word: number): void {
    // `mix(0)` is 0, so without the added 1, absorbing a zero would leave an all-zero state unchanged.
    this.#s0 = mix(this.#s0 + word + 1)
    this.#s1 = mix(this.#s1 + this.#s0)
    this.#s2 = mix(this.#s2 + this.#s1)
    this.#s3 = mix(this.#s3 + this.#s2)
  }

  /** One step of xoshiro128**. The constants are those of the published algorithm. */
  #nextUint32(): number {
    const result = Math.imul(rotateLeft(Math.imul(this.#s1, 5), 7), 9) >>> 0
    const shifted = this.#s1 << 9

    this.#s2 ^= this.#s0
    this.#s3 ^= this.#s1
    this.#s1 ^= this.#s2
    this.#s0 ^= this.#s3
    this.#s2 ^= shifted
    this.#s3 = rotateLeft(this.#s3, 11)

    return result
  }
}

/**
 * Formats a version 8 UUID, whose layout is xxxxxxxx-xxxx-8xxx-Vxxx-xxxxxxxxxxxx.
 *
 * @param hex at least 32 random hex digits
 * @param variantBits the two random bits of the digit V
 */
export function formatUuid(hex: string, variantBits: number): string {
  const versionGroup = `8${hex.slice(13, 16)}`
  const variantGroup = `${variantDigits[variantBits]}${hex.slice(17, 20)}`
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${versionGroup}-${variantGroup}-${hex.slice(20, 32)}`
}

function rotateLeft(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits))
}

function toHex(word: number): string {
  return word.toString(16).padStart(8, '0')
}
