// A hash of a collection that is updated as entries come and go, without visiting the other entries.

import type { Walk } from '../data/walk.ts'

/**
 * The sum of the hashes of all entries, in two 32-bit halves that wrap around. A sum does not depend on the
 * order of its terms, so replicas with equal entries have equal hashes, however they arrived at them.
 */
export class EntryHash {
  low: number
  high: number

  constructor(low = 0, high = 0) {
    this.low = low
    this.high = high
  }

  /** Adds an entry, given the walk that hashed its key and value. */
  add(entry: Walk): void {
    this.low = (this.low + entry.low) | 0
    this.high = (this.high + entry.high) | 0
  }

  /** Reverses the `add` of an equal entry. */
  remove(entry: Walk): void {
    this.low = (this.low - entry.low) | 0
    this.high = (this.high - entry.high) | 0
  }

  reset(low = 0, high = 0): void {
    this.low = low
    this.high = high
  }
}
