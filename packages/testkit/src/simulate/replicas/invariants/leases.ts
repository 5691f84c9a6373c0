// Checks that leases expire neither early nor late (I10). All times are in the world's true time, which no
// replica can read.

import { Violation } from '../violation.ts'

/** The times between which a lease must expire. */
interface ExpiryWindow {
  readonly earliestMs: number
  readonly latestMs: number
}

export class Leases {
  readonly #windowByKey = new Map<string, ExpiryWindow>()

  isHeld(key: string): boolean {
    return this.#windowByKey.has(key)
  }

  /** Starts to watch a lease. Leases without an expectation may expire at any time. */
  expectExpiry(key: string, window: ExpiryWindow): void {
    this.#windowByKey.set(key, window)
  }

  /** Called for each replica that applies the expiry. Only the first call counts. */
  onExpired(key: string, nowMs: number): void {
    const window = this.#windowByKey.get(key)
    if (window === undefined) return

    this.#windowByKey.delete(key)

    const earlyMs = window.earliestMs - nowMs
    if (earlyMs > 0) {
      throw new Violation('I10', `the lease '${key}' has expired ${Math.ceil(earlyMs)} ms early`)
    }
  }

  checkOverdue(nowMs: number): void {
    for (const [key, { latestMs }] of this.#windowByKey) {
      if (nowMs > latestMs) throw new Violation('I10', `the lease '${key}' has not expired in time`)
    }
  }
}
