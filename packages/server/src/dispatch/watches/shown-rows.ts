// The rows of a watch as its `show` filters and reshapes them.
//
// A stream does not remember what it has sent. To learn what the client has, it shows the earlier row again,
// in the earlier state. So any node can resume the stream, and a change costs the same however many rows are
// selected.
//
// In return, `show` runs only for rows that have changed. To notice other changes, each stream would need a
// read set for each row, or would have to show all rows after each command. So whatever `show` reads of the
// state must change together with its row. Outside of production, `check` looks for violations in a sample.

import { isDeepStrictEqual } from 'node:util'
import type { Change } from '@quorate/client'
import { guardByDefault, type Selection } from '@quorate/core/internal'

type Show = (row: unknown, key: string, state: unknown) => unknown

/** The states before and after some changes. */
interface States {
  readonly earlier: unknown
  readonly later: unknown
}

const sampledRowsMax = 4

export class ShownRows {
  readonly show: Show
  /** Identifies all that `show` may depend on, apart from its arguments. */
  readonly id: string
  readonly #isGuarded = guardByDefault()

  constructor(show: Show, id: string) {
    this.show = show
    this.id = id
  }

  /**
   * Like `Selection.compare`, but leaves out the changes that the client cannot see.
   *
   * @param hasAllRows false during the first list. A row may then move into the listed part of an index, and
   * look the same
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
      const isKnown = (hasAllRows || after === undefined) && isDeepStrictEqual(before, after)
      yield isKnown ? key : { key, after }
    }
  }

  /**
   * Shows the sample with a state that records reads. A change of these then wakes the stream, which calls
   * `check`.
   */
  trackSample(selection: Selection, state: unknown, recording: unknown): void {
    for (const [key, row] of this.#sample(selection, state)) this.show(row, key, recording)
  }

  /** @throws {TypeError} a row of the sample is unchanged, but is shown differently */
  check(selection: Selection, { earlier, later }: States): void {
    const rows = this.#sample(selection, earlier)
    for (const [key, row] of this.#sample(selection, later)) {
      if (!isDeepStrictEqual(rows.get(key), row)) continue
      if (isDeepStrictEqual(this.show(row, key, earlier), this.show(row, key, later))) continue
      throw new TypeError(
        'The result of show has changed, but its row has not, so clients would miss this. ' +
          'Let the reducer change the row, too, or follow an array instead of rows',
      )
    }
  }

  #sample(selection: Selection, state: unknown): Map<string, unknown> {
    const rows = new Map<string, unknown>()
    if (!this.#isGuarded) return rows
    for (const [, row, key] of selection.list(state, undefined)) {
      if (rows.set(key, row).size === sampledRowsMax) break
    }
    return rows
  }
}
