// Deterministic random numbers for simulations. A seed must produce the same run on every host and every
// version of Node, which rules out functions such as `Math.log`, whose results depend on the implementation.

const uint32Range = 0x1_0000_0000

/** Derives a 32-bit seed from two numbers, using the finalizer of MurmurHash3. */
export function mixSeeds(a: number, b: number): number {
  let mixed = Math.imul(a ^ Math.imul(b, 0x9e3779b1), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 16) ^ b, 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return mixed ^ (mixed >>> 16)
}

/** A sequence of pseudorandom numbers (mulberry32). The same seed gives the same sequence. */
export class Random {
  #state: number

  /** @param seed only its lower 32 bits are used */
  constructor(seed: number) {
    this.#state = seed | 0
  }

  /** Starts over with the sequence of `seed`. */
  restart(seed: number): void {
    this.#state = seed | 0
  }

  /** Returns an integer from 0 to 2³² - 1. */
  bits32(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0

    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return (mixed ^ (mixed >>> 14)) >>> 0
  }

  /** Returns an integer from 0 to 2⁵³ - 1. */
  bits53(): number {
    const high21 = this.bits32() >>> 11
    const low32 = this.bits32()
    return high21 * uint32Range + low32
  }

  /** Returns an integer from 0 to `count` - 1. */
  below(count: number): number {
    return Math.floor((this.bits32() / uint32Range) * count)
  }

  /** Returns true with probability 1 / `count`. A `count` of 0 means never. */
  oneIn(count: number): boolean {
    return count > 0 && this.below(count) === 0
  }

  /** Returns one of `items`. Despite its type, the result is `undefined` if the array is empty. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}
