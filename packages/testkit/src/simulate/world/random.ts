// The random numbers of simulated runs. A seed must give the same run on every host and every version of
// Node. So do not use functions such as `Math.log`, whose results can differ.

const two32 = 4_294_967_296

/** Mixes two numbers into a 32-bit number (the finalizer of MurmurHash3). */
export function mixSeeds(a: number, b: number): number {
  let mixed = Math.imul(a ^ Math.imul(b, 0x9e3779b1), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 16) ^ b, 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return mixed ^ (mixed >>> 16)
}

/** A sequence of pseudorandom numbers (mulberry32). The same seed gives the same sequence. */
export class Random {
  #state: number

  /** @param seed only its lower 32 bits count */
  constructor(seed: number) {
    this.#state = seed | 0
  }

  restart(seed: number): void {
    this.#state = seed | 0
  }

  /** Returns a whole number from 0 to 2³² - 1. */
  bits32(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return (mixed ^ (mixed >>> 14)) >>> 0
  }

  /** Returns a whole number from 0 to 2⁵³ - 1. */
  bits53(): number {
    return (this.bits32() >>> 11) * two32 + this.bits32()
  }

  /** Returns a whole number from 0 to `count` - 1. */
  below(count: number): number {
    return Math.floor((this.bits32() / two32) * count)
  }

  /** Returns true in one of `count` calls on average, and never if `count` is 0. */
  oneIn(count: number): boolean {
    return count > 0 && this.below(count) === 0
  }

  /**
   * Returns one of `items`. If there are none, the result is `undefined`, although the type does not say so.
   */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}
