// Decides whether a replica whose state has diverged starts over, or stops.

import type { Clock } from '../../ports/clock.ts'

/** The replica stops at this number of divergences within `divergencesWithinMs`. */
export const divergencesMax = 3

export const divergencesWithinMs: number = 10 * 60_000

/**
 * Counts how often this replica's state differed from that of a majority. Starting over repairs an accident,
 * but not a bug in the machine or a fault of this node.
 */
export class Divergences {
  readonly #clock: Clock
  readonly #atMs: number[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get count(): number {
    return this.#atMs.length
  }

  /** Counts a divergence. Returns whether the replica may start over. */
  record(): boolean {
    const nowMs = this.#clock.monotonicMs()
    this.#atMs.push(nowMs)
    const first = this.#atMs.at(-divergencesMax)
    return first === undefined || nowMs - first > divergencesWithinMs
  }
}
