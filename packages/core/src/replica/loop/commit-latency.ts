// Measures how long an entry takes from its arrival in this replica's log until it is applied. Only one entry
// is measured at a time, so the result is a recent sample rather than an average.

import type { Index } from '../../model/entry.ts'
import type { State } from '../../protocol/state.ts'

export class CommitLatency {
  /** The latest measurement; 0 before the first. */
  lastMs = 0

  #sample: { readonly index: Index; readonly startMs: number } | null = null

  /** The end of the log at the previous update. Only entries after it are new enough to be timed. */
  #lastSeenIndex: Index = 0

  /** Call this each time the engine has processed its waiting inputs. */
  update({ active, log, nowMs }: State, appliedIndex: Index): void {
    const hasNewEntry = log.last > Math.max(appliedIndex, this.#lastSeenIndex)
    this.#lastSeenIndex = log.last

    // Time spent waiting for a new epoch says nothing about the latency of normal operation.
    if (!active) {
      this.#sample = null
      return
    }

    if (this.#sample !== null && appliedIndex >= this.#sample.index) {
      this.lastMs = nowMs - this.#sample.startMs
      this.#sample = null
    }

    if (this.#sample === null && hasNewEntry) {
      this.#sample = { index: log.last, startMs: nowMs }
    }
  }
}
