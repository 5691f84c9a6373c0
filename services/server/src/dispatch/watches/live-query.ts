// Streams the result of a function of the state. Whenever something that the function read has changed, the
// feed takes the client from its position directly to this node's current state, so a slow client skips the
// states in between.
//
// If the function returns a plain value, that value is sent whole each time it changes. If it returns rows of
// a table (a selection), the client first gets a listing of all rows, and from then on a diff between two
// states.
//
// Listings and diffs can be long, so the feed records its progress in a `Transfer` and can pause after any
// row. A slow listing may even fall behind the history. It is then interrupted by a diff, which moves the
// client to a newer state from which the listing continues.

import { createHash } from 'node:crypto'
import { Selection } from '@quorate/core/internal'
import { eventText } from '../open-calls/event-streams.ts'
import { type FeedOptions, HistoryFeed, type Position } from './history-feed.ts'
import type { ShownRows } from './shown-rows.ts'

/** The rows that are being sent. At least one of `diff` and `listing` is set, and the diff goes first. */
interface Transfer {
  readonly selection: Selection
  diff: Diff | null
  readonly listing: Listing | null
}

interface Diff {
  /** The log entry that the diff leads to, starting from the client's position. */
  readonly toIndex: number

  lastKey?: string
  hasSentChange?: boolean
}

interface Listing {
  cursor?: string
}

/** Tells the client that the next events describe the whole result again (C5.3). */
const startOver = eventText('start-over', {})

/** The first character of a digest, which tells what kind of result the client has. */
const digestTags = { value: 'v', rows: 'r' }

const hashLength = 16

export class LiveQuery extends HistoryFeed {
  readonly #select: (state: unknown) => unknown

  /** `null` if the client gets the rows unchanged. */
  readonly #shownRows: ShownRows | null

  /** While this is set, so is `position`. */
  #transfer: Transfer | null = null

  /**
   * True until the client gets its first position, which tells it that it is up to date even if nothing
   * changed.
   */
  #isOpening = true

  constructor(select: (state: unknown) => unknown, shownRows: ShownRows | null, options: FeedOptions) {
    super(options)
    this.#select = select
    this.#shownRows = shownRows
  }

  protected get isAtPosition(): boolean {
    return this.#transfer === null
  }

  protected *generateEvents(): Iterable<string> {
    while (this.#transfer !== null || !this.isWaitingForChange) {
      const transfer = this.#transfer
      if (transfer?.diff === null) this.#skipUnchangedEntries()

      if (transfer === null || !this.#canContinue(transfer)) {
        yield this.#evaluate()
      } else if (transfer.diff !== null) {
        yield* this.#sendDiff(transfer, transfer.diff)
      } else {
        yield* this.#sendListing(transfer.selection, transfer.listing as Listing)
      }
    }
  }

  #canContinue({ diff }: Transfer): boolean {
    const { first, last } = this.options.history
    const position = this.position as Position
    if (!this.#isInHistory(position)) return false
    if (diff !== null) return diff.toIndex <= last

    // Interrupt a listing when its state enters the older half of the history, while a diff still works.
    return position.index >= Math.floor((first + last) / 2)
  }

  /** Advances the position past the entries that did not affect the result. */
  #skipUnchangedEntries(): void {
    if (this.position !== null && this.wait !== null) {
      this.position = { ...this.position, index: this.wait.index }
    }
  }

  #isInHistory({ scope, index }: Position): boolean {
    const { waits, history } = this.options
    return scope === waits.indexScope && history.first <= index && index <= history.last
  }

  /** Runs the function on the current state, and either sends its value or starts to transfer its rows. */
  #evaluate(): string {
    const { history, waits, wake } = this.options

    // After an incomplete diff, the client's rows match no state in the log.
    const isTorn = Boolean(this.#transfer?.diff)
    if (!isTorn) this.#skipUnchangedEntries()

    this.wait?.cancel()
    const { result, wait } = waits.track((state) => this.#readResult(state), wake)
    this.wait = wait

    const from = this.position
    const to = { scope: waits.indexScope, index: history.last, digest: this.#computeDigest(result) }
    if (!this.#isOpening && from?.scope === to.scope && !isSameKind(from, to)) {
      throw new TypeError(
        "A watch must always return rows of a table, or never. For no rows, return table.range({ below: '' })",
      )
    }

    if (typeof result === 'string') return this.#sendValue(result, from, to)

    const canDiff = from?.digest === to.digest && this.#isInHistory(from) && !isTorn
    if (canDiff) {
      this.#shownRows?.checkSample(result, { earlier: history.at(from.index), later: history.at(to.index) })
      const listing = this.#transfer?.listing ?? null
      this.#transfer = { selection: result, diff: { toIndex: to.index }, listing }
      return ''
    }

    this.position = to
    this.#transfer = { selection: result, diff: null, listing: {} }
    return from === null ? '' : startOver
  }

  /** Returns the selected rows, or the formatted event for a plain value. */
  #readResult(trackedState: unknown): Selection | string {
    const { history, format } = this.options
    const value = this.#select(trackedState)
    const selection = Selection.of(value)
    if (this.#shownRows === null) return selection ?? format('value', value)

    if (selection === null) {
      throw new TypeError('With show, a watch must return a table, or its range, prefix or where')
    }
    this.#shownRows.trackSample(selection, history.at(history.last), trackedState)
    return selection
  }

  #computeDigest(result: Selection | string): string {
    if (typeof result === 'string') return digestTags.value + hash(result)
    return digestTags.rows + hash(result.id + (this.#shownRows?.id ?? ''))
  }

  #sendValue(valueEvent: string, from: Position | null, to: Position): string {
    const mustStartOver = from !== null && (from.scope !== to.scope || !isSameKind(from, to))
    if (mustStartOver) return startOver + valueEvent + this.#finish(to)

    const hasChanged = from?.digest !== to.digest
    return hasChanged ? valueEvent + this.#finish(to) : this.#finishUnchanged(to)
  }

  *#sendDiff(transfer: Transfer, diff: Diff): Iterable<string> {
    const { history, format } = this.options
    const position = this.position as Position
    const states = { earlier: history.at(position.index), later: history.at(diff.toIndex) }
    const hasAllRows = transfer.listing === null
    const changes =
      this.#shownRows === null
        ? transfer.selection.compare(states.earlier, states.later, diff.lastKey)
        : this.#shownRows.compare(transfer.selection, states, diff.lastKey, hasAllRows)

    for (const change of changes) {
      if (typeof change === 'string') {
        // A bare key is not a change, only a chance to pause.
        diff.lastKey = change
        yield ''
      } else {
        diff.lastKey = change.key
        diff.hasSentChange = true
        yield format('change', change)
      }
    }

    transfer.diff = null
    this.position = { ...position, index: diff.toIndex }
    if (!hasAllRows) return

    yield diff.hasSentChange ? this.#finish(this.position) : this.#finishUnchanged(this.position)
  }

  *#sendListing(selection: Selection, listing: Listing): Iterable<string> {
    const { history, format } = this.options
    const position = this.position as Position
    const state = history.at(position.index)

    for (const [cursor, row, key] of selection.list(state, listing.cursor)) {
      listing.cursor = cursor
      const after = this.#shownRows === null ? row : this.#shownRows.show(row, key, state)
      yield after === undefined ? '' : format('change', { key, after })
    }

    yield this.#finish(position)
  }

  /** Completes an update, and returns the event with the client's new position. */
  #finish(position: Position): string {
    this.#transfer = null
    this.#isOpening = false
    return this.moveTo(position)
  }

  /** Completes an update that changed nothing, which only a newly connected client needs to hear about. */
  #finishUnchanged(position: Position): string {
    const wasOpening = this.#isOpening
    const positionEvent = this.#finish(position)
    return wasOpening ? positionEvent : ''
  }
}

function isSameKind(a: Position, b: Position): boolean {
  return a.digest[0] === b.digest[0]
}

function hash(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, hashLength)
}
