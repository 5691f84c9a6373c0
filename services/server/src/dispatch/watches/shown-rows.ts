// Applies a watch's `show` function, which filters and reshapes its rows.
//
// A stream does not remember what it sent. To find out what the client has, it calls `show` again with the
// earlier row and the earlier state. This lets any node resume the stream, and makes the cost of a change
// independent of the number of selected rows.
//
// The trade-off is that `show` only runs for rows that changed. Noticing other changes would take a read set
// for every row of every stream, or a pass over all rows after each command. Anything that `show` reads from
// the state must therefore change together with its row. Outside of production, `checkSample` tests a few
// rows for violations.

import { isDeepStrictEqual } from 'node:util'
import type { Change } from '@quorate/client'
import { isProduction, type Selection } from '@quorate/core/internal'

type Show = (row: unknown, key: string, state: unknown) => unknown

/** The states before and after some changes. */
interface States {
  readonly earlier: unknown
  readonly later: unknown
}

const sampledRowsMax = 4

export class ShownRows {
  readonly show: Show

  /** Identifies everything that `show` may depend on, apart from its arguments. */
  readonly id: string

  readonly #isGuarded = !isProduction()

  constructor(show: Show, id: string) {
    this.show = show
    this.id = id
  }

  /**
   * Like `Selection.compare`, but yields only a bare key for a change that the client would not notice.
   *
   * @param hasAllRows false during the initial listing. A row can then move into the part of an index that
   * was already listed, and must be sent even if it looks the same
   */
  *compare(
    selection: Selection,
    { earlier, later }: States,
    lastKey: string | undefined,
    hasAllRows: boolean,
  ): Iterable<Change | string> {
    for (const change of selection.compare(earlier, later, lastKey)) {
      if (typeof change === 'string') {
        yield change
        continue
      }

      const { key } = change
      const before = change.before === undefined ? undefined : this.show(change.before, key, earlier)
      const after = change.after === undefined ? undefined : this.show(change.after, key, later)

      const isRedundant = (hasAllRows || after === undefined) && isDeepStrictEqual(before, after)
      yield isRedundant ? key : { key, after }
    }
  }

  /**
   * Runs `show` on the sample with a state that records reads, so that a change to what it read wakes the
   * stream, which then calls `checkSample`.
   */
  trackSample(selection: Selection, state: unknown, trackedState: unknown): void {
    for (const [key, row] of this.#sample(selection, state)) this.show(row, key, trackedState)
  }

  /** @throws {TypeError} if a sampled row is unchanged but `show` returns something different for it */
  checkSample(selection: Selection, { earlier, later }: States): void {
    const earlierRows = this.#sample(selection, earlier)

    for (const [key, row] of this.#sample(selection, later)) {
      const hasRowChanged = !isDeepStrictEqual(earlierRows.get(key), row)
      if (hasRowChanged) continue

      const looksTheSame = isDeepStrictEqual(this.show(row, key, earlier), this.show(row, key, later))
      if (looksTheSame) continue

      throw new TypeError(
        'The result of show has changed, but its row has not, so clients would miss this. ' +
          'Let the reducer change the row, too, or follow an array instead of rows',
      )
    }
  }

  /** Returns the first few selected rows by key, or none in production. */
  #sample(selection: Selection, state: unknown): Map<string, unknown> {
    const rows = new Map<string, unknown>()
    if (!this.#isGuarded) return rows

    for (const [, row, key] of selection.list(state, undefined)) {
      rows.set(key, row)
      if (rows.size === sampledRowsMax) break
    }
    return rows
  }
}
