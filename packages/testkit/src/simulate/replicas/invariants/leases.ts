// I10: a lease expires neither early nor late. All times are those of the world, which no replica can read.

import { Violation } from '../violation.ts'

/** The times between which a lease must expire. */
interface Expiry {
  readonly earliestMs: number
  readonly latestMs: number
}

export class Leases {
  readonly #held = new Map<string, Expiry>()

  isHeld(key: string): boolean {
    return this.#held.has(key)
  }

  expect(key: string, expiry: Expiry): void {
    this.#held.set(key, expiry)
  }

  /** Called for each replica that applies the expiry. Only the first call counts. */
  expired(key: string, nowMs: number): void {
    const earlyMs = (this.#held.get(key)?.earliestMs ?? nowMs) - nowMs
    this.#held.delete(key)
    if (earlyMs > 0) {
      throw new Violation('I10', `the lease '${key}' has expired ${Math.ceil(earlyMs)} ms early`)
    }
  }

  checkOverdue(nowMs: number): void {
    for (const [key, { latestMs }] of this.#held) {
      if (nowMs > latestMs) throw new Violation('I10', `the lease '${key}' has not expired in time`)
    }
  }
}
