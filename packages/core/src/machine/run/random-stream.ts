// Random numbers for reducers and the other functions of a machine. They are the same on every replica. They
// depend on the group's seed, the index of the log entry, and the position of the function call within that
// entry.

import { mix } from '../../digest.ts'

/** The generator xoshiro128**, seeded again for each function that uses it. */
export class RandomStream {
  #a = 0
  #b = 0
  #c = 0
  #d = 0

  /**
   * Starts the random numbers of one function call. Two calls get the same numbers with a probability of
   * about 2^-127. `seed` has up to 53 bits.
   */
  seed(seed: number, index: number, place: number): void {
    this.#a = this.#b = this.#c = this.#d = 0
    for (const number of [seed, index, place]) {
      this.#absorb(number >>> 0)
      this.#absorb(Math.floor(number / 2 ** 32))
    }
    // If all four words were zero, the generator would return only zeros.
    this.#d |= 1
  }

  /** Returns a number from 0 up to, but not including, 1, with 53 random bits. */
  fraction(): number {
    const high = this.#bits() >>> 5
    return (high * 2 ** 26 + (this.#bits() >>> 6)) / 2 ** 53
  }

  /** Returns a UUID of version 8 (RFC 9562), with 122 random bits. */
  uuid(): string {
    const digits = [this.#bits(), this.#bits(), this.#bits(), this.#bits()].map(hex).join('')
    const variant = '89ab'[this.#bits() >>> 30]
    const first = digits.slice(0, 8)
    const second = digits.slice(8, 12)
    const third = digits.slice(13, 16)
    return `${first}-${second}-8${third}-${variant}${digits.slice(17, 20)}-${digits.slice(20)}`
  }

  #absorb(number: number): void {
    // `mix(0)` is 0. Without the 1, four zero words would stay zero when they absorb a zero.
    this.#a = mix(this.#a + number + 1)
    this.#b = mix(this.#b + this.#a)
    this.#c = mix(this.#c + this.#b)
    this.#d = mix(this.#d + this.#c)
  }

  /** Returns an unsigned integer of 32 bits. */
  #bits(): number {
    const result = Math.imul(rotate(Math.imul(this.#b, 5), 7), 9) >>> 0
    const shifted = this.#b << 9
    this.#c ^= this.#a
    this.#d ^= this.#b
    this.#b ^= this.#c
    this.#a ^= this.#d
    this.#c ^= shifted
    this.#d = rotate(this.#d, 11)
    return result
  }
}

const rotate = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits))

const hex = (bits: number): string => bits.toString(16).padStart(8, '0')
