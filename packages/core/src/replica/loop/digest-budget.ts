// Limits the time that a replica spends on periodic digests of its state. A digest is normally quick, but can
// be slow if a large collection outside a table has changed, or contains dates or byte arrays.
//
// Two activities share the budget. Frequent comparisons (R13.1) may use up to half of it, and the loop's
// housekeeping, which stores a digest (R13.6) and compares an idle state, gets whatever they leave.

import type { Clock } from '../../ports/clock.ts'
import type { DigestSeries } from '../../protocol/input.ts'

/** Maximum fraction of the elapsed time that may be spent on periodic digests. */
const shareMax = 0.05

const frequentShareMax = shareMax / 2
const frequentIntervalMsMin = 1000

export class DigestBudget {
  readonly #clock: Clock
  #frequentIntervalMs = frequentIntervalMsMin

  /** Time spent on frequent digests since the last housekeeping. */
  #frequentSpentMs = 0

  #nextHousekeepingMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * The interval of frequent digests in cluster time. It is a power of two seconds, so that replicas with
   * different costs still have entries at which all of them take a digest.
   */
  get frequentIntervalMs(): number {
    return this.#frequentIntervalMs
  }

  /** Takes the digest after an entry, and adapts the interval to its cost. */
  measure(series: DigestSeries, takeDigest: () => number): number {
    const startMs = this.#clock.monotonicMs()
    const digest = takeDigest()
    const costMs = this.#clock.monotonicMs() - startMs

    if (series === 'frequent') this.#frequentSpentMs += costMs

    this.#frequentIntervalMs = frequentIntervalMsMin
    while (costMs > this.#frequentIntervalMs * frequentShareMax) this.#frequentIntervalMs *= 2

    return digest
  }

  /** Runs the housekeeping's digests, unless that would exceed the budget. */
  runHousekeeping(takeDigests: () => void): void {
    const startMs = this.#clock.monotonicMs()
    if (startMs < this.#nextHousekeepingMs) return

    takeDigests()

    const spentMs = this.#clock.monotonicMs() - startMs + this.#frequentSpentMs
    this.#frequentSpentMs = 0
    this.#nextHousekeepingMs = startMs + spentMs / shareMax
  }
}
