// The engine's pseudorandom numbers. The seed is the replica's incarnation, a random id for each process
// start, which a simulation can choose in order to make its runs repeatable.
//
// The generator adds up two 32-bit xorshift sequences. That is fast in JavaScript and good enough for ids and
// timeouts, but it is not cryptographically secure.

const uint32Range = 2 ** 32

/** A safe integer has 53 bits, so this many of two 32-bit draws are discarded. */
const surplusBits = 64 - 53

// These are mixed into the two halves of the seed, so that even a small seed sets many bits.
const lowSeedMask = 0x9e3779b9
const highSeedMask = 0x85ebca6b

export class Random {
  #stateA: number
  #stateB: number

  constructor(seed: number) {
    const low = seed >>> 0
    const high = Math.floor(seed / uint32Range)

    // An xorshift sequence that starts at zero stays there.
    this.#stateA = nonZero(low ^ lowSeedMask)
    this.#stateB = nonZero(high ^ highSeedMask)
  }

  /** Returns a random number from 0 up to, but not including, 1. */
  fraction(): number {
    return this.#nextUint32() / uint32Range
  }

  /** Returns a random 53-bit integer other than 0. */
  token(): number {
    const high = this.#nextUint32() >>> surplusBits
    const low = this.#nextUint32()
    return nonZero(high * uint32Range + low)
  }

  #nextUint32(): number {
    this.#stateA ^= this.#stateA << 13
    this.#stateA ^= this.#stateA >>> 17
    this.#stateA ^= this.#stateA << 5

    this.#stateB ^= this.#stateB << 5
    this.#stateB ^= this.#stateB >>> 13
    this.#stateB ^= this.#stateB << 6

    return (this.#stateA + this.#stateB) >>> 0
  }
}

function nonZero(value: number): number {
  return value === 0 ? 1 : value
}
