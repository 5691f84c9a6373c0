// Finds the revisions that affect a watch without scanning the history. Each key points to its latest change,
// and each change to its predecessor, so a *lookahead* visits the watched keys and follows their changes
// backwards. Its cost depends on those keys alone, however often other keys have changed.
//
// A range can have millions of keys, so the search advances in limited steps. It keeps only its position
// between them, and no old state.

import { readLatestPositions } from '../machine/reads.ts'
import {
  type Key,
  type KeyRange,
  keyAfter,
  type Position,
  positionAt,
  revisionAt,
  type StoreState,
} from '../machine/state.ts'

/** A part of the history. It extends to the end if `below` is missing. */
export interface HistorySpan {
  readonly from: Position
  readonly below?: Position
}

/** A lookahead may forget all but this many of the earliest revisions, which limits a watch's memory. */
const revisionsKept = 256

export class Lookahead {
  /** The search covers the history up to this revision. */
  lastRevision: number

  /** The search refers to changes up to this revision, so it cannot continue in an older state. */
  seenRevision = 0

  readonly #ranges: readonly KeyRange[]

  /** The revisions found so far. They are sorted and distinct once the search is complete. */
  #revisions: number[] = []

  /** The keys before this one were visited; `null` once all were. */
  #nextKey: Key | null = ''

  /** The next change to follow back, of the last key that was visited. */
  #nextChange: Position | null = null

  /** @param ranges must be sorted */
  constructor(ranges: readonly KeyRange[], lastRevision: number) {
    this.#ranges = ranges
    this.lastRevision = lastRevision
  }

  /** Continues the search for changes at or after `from`, by reading about `rows` rows. */
  advance(state: StoreState, from: Position, rows: number): void {
    const firstKey = this.#nextKey
    if (firstKey === null) return

    this.seenRevision = state.revision
    let rowsLeft = this.#followChanges(state, from, rows)

    for (const [key, position] of this.#readKeys(state, firstKey)) {
      if (rowsLeft <= 0) return

      this.#nextKey = keyAfter(key)
      this.#nextChange = position
      rowsLeft = this.#followChanges(state, from, rowsLeft - 1)
    }
    if (this.#nextChange !== null) return

    this.#nextKey = null
    this.#keepEarliest()
  }

  /** Yields the parts of the history, starting at `from`, that can contain changes of the watched keys. */
  *listSpans(from: Position): Iterable<HistorySpan> {
    if (this.#nextKey !== null) {
      yield { from }
      return
    }

    const startAt = (revision: number): Position => {
      const start = positionAt(revision)
      return start > from ? start : from
    }

    const firstRevision = revisionAt(from)
    for (const revision of this.#revisions) {
      if (revision >= firstRevision) yield { from: startAt(revision), below: positionAt(revision + 1) }
    }
    yield { from: startAt(this.lastRevision + 1) }
  }

  *#readKeys(state: StoreState, firstKey: Key): Iterable<[Key, Position]> {
    for (const range of this.#ranges) {
      yield* readLatestPositions(state, firstKey > range.from ? { ...range, from: firstKey } : range)
    }
  }

  /** Records the revisions of the current key, and returns how many of the rows remain. */
  #followChanges(state: StoreState, from: Position, rows: number): number {
    let rowsLeft = rows

    while (this.#nextChange !== null && this.#nextChange >= from) {
      if (rowsLeft <= 0) return 0
      rowsLeft -= 1

      this.#revisions.push(revisionAt(this.#nextChange))
      if (this.#revisions.length >= 2 * revisionsKept) this.#keepEarliest()
      this.#nextChange = state.changes.get(this.#nextChange)?.previous ?? null
    }

    this.#nextChange = null
    return rowsLeft
  }

  /** Sorts the revisions. If there are too many, the search gives up on the later part of the history. */
  #keepEarliest(): void {
    const sorted = [...new Set(this.#revisions)].sort((a, b) => a - b)
    this.lastRevision = Math.min(this.lastRevision, sorted[revisionsKept - 1] ?? this.lastRevision)
    this.#revisions = sorted.filter((revision) => revision <= this.lastRevision)
  }
}
