// Limits the cost of one request's reads: the number of rows that they visit, and the size of the response.
// All the ranges of a transaction share one budget, which also tells them when to pause for other requests.

import { reject, type StoreState } from './state.ts'

/** Number of rows that a read visits between two pauses. */
export const rowsPerPause = 500

/** A request may visit each row of the store this many times, which is enough for any single range. */
const passesMax = 5

/** Rows that a request may visit on top of its passes over the store. */
const extraRows = 250_000

/** A transaction's ranges are read after it commits, so a rejection here does not undo its changes. */
const appliedWarning = 'If the request has changes, they were applied'

export class ReadBudget {
  readonly #bytesMax: number
  readonly #rowsMax: number
  #bytes = 0
  #rows = 0
  #pauseAtRows = rowsPerPause

  /** @param nodeBytesMax this node's limit for a response, which applies on top of the store's setting */
  constructor({ settings, changes }: StoreState, nodeBytesMax = Number.POSITIVE_INFINITY) {
    this.#bytesMax = Math.min(settings.responseBytesMax, nodeBytesMax)
    this.#rowsMax = extraRows + passesMax * changes.size
  }

  /** @throws {Rejection} `too-large` if the request has visited too many rows */
  chargeRows(rows: number): void {
    this.#rows += rows
    if (this.#rows > this.#rowsMax) {
      const problem = `One request may read at most ${this.#rowsMax} rows`
      reject('too-large', `${problem}. Use fewer or smaller ranges. ${appliedWarning}`)
    }
  }

  /**
   * Charges one row, and returns whether the read should pause now.
   *
   * @throws {Rejection} `too-large` if the request has visited too many rows
   */
  step(): boolean {
    this.chargeRows(1)
    if (this.#rows < this.#pauseAtRows) return false

    this.#pauseAtRows = this.#rows + rowsPerPause
    return true
  }

  /** Returns whether the response has room for another key of this size. The first key always fits. */
  hasRoomFor(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax
  }

  /** @throws {Rejection} `too-large` if the response has no room for another key of this size */
  chargeBytes(bytes: number): void {
    if (!this.hasRoomFor(bytes)) {
      const problem = `The response would have more than ${this.#bytesMax} bytes`
      reject('too-large', `${problem}. Ask for fewer keys, or set a limit. ${appliedWarning}`)
    }
    this.#bytes += bytes
  }
}
