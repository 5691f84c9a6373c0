// The engine's random numbers. Their seed is the replica's incarnation. Simulations choose it, so their runs
// can be repeated. Two xorshift generators of 32 bits are fast in JavaScript, and good enough for ids and
// timeouts.

export class Random {
  #a: number
  #b: number

  constructor(seed: number) {
    this.#a = (seed >>> 0) ^ 0x9e3779b9 || 1
    this.#b = Math.floor(seed / 2 ** 32) ^ 0x85ebca6b || 1
  }

  /** Returns a random number from 0 up to, but not including, 1. */
  fraction(): number {
    return this.#next() / 2 ** 32
  }

  /** Returns 53 random bits, never 0. */
  token(): number {
    const high = this.#next() >>> 11
    return high * 2 ** 32 + this.#next() || 1
  }

  #next(): number {
    this.#a ^= this.#a << 13
    this.#a ^= this.#a >>> 17
    this.#a ^= this.#a << 5
    this.#b ^= this.#b << 5
    this.#b ^= this.#b >>> 13
    this.#b ^= this.#b << 6
    return (this.#a + this.#b) >>> 0
  }
}
