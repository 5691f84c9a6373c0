// A replica has diverged when its state differs from that of a majority of the voters. It normally recovers
// by starting over with an empty state and fetching the group's. That repairs a one-off accident, but not a
// bug in the machine or a faulty node, so a replica that keeps diverging stops instead.

import type { Clock } from '../../ports/clock.ts'

/** The replica stops once it has diverged this many times within `divergencesWithinMs`. */
export const divergencesMax = 3

export const divergencesWithinMs: number = 10 * 60_000

export class Divergences {
  readonly #clock: Clock
  readonly #timesMs: number[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Number of divergences since the replica was opened. */
  get count(): number {
    return this.#timesMs.length
  }

  /** Whether the replica may start over after the most recently recorded divergence. */
  get mayStartOver(): boolean {
    const latestMs = this.#timesMs.at(-1)
    const windowStartMs = this.#timesMs.at(-divergencesMax)
    if (latestMs === undefined || windowStartMs === undefined) return true

    return latestMs - windowStartMs > divergencesWithinMs
  }

  record(): void {
    this.#timesMs.push(this.#clock.monotonicMs())
  }
}
