// The watch of a function of the state. Whenever something has changed that the function has read, it leads
// the client from its position to this node's current state. So a slow client skips the states in between.

import { createHash } from 'node:crypto'
import { Selection } from '@quorate/core/internal'
import { eventText } from '../open-calls/event-streams.ts'
import { type FeedOptions, HistoryFeed, type Position } from './history-feed.ts'
import type { ShownRows } from './shown-rows.ts'

/** The rows that are on their way to the client. */
interface Step {
  readonly selection: Selection
  /** The entry to which the changes lead. `null` while the client's rows are those at its position. */
  changes: { readonly to: number; lastKey?: string; hasSent?: boolean } | null
  /** The first list of the rows. `null` once it is complete. */
  listing: { cursor?: string } | null
}

export class LiveQuery extends HistoryFeed {
  readonly #select: (state: unknown) => unknown
  /** `null` if the client gets the rows as they are. */
  readonly #shown: ShownRows | null
  #step: Step | null = null
  /**
   * True until the client knows that it is up to date. It gets a position then, even if nothing has changed.
   */
  #isOpening = true

  constructor(select: (state: unknown) => unknown, shown: ShownRows | null, options: FeedOptions) {
    super(options)
    this.#select = select
    this.#shown = shown
  }

  protected get isAtPosition(): boolean {
    return this.#step === null
  }

  protected *continue(): Iterable<string> {
    while (this.#step !== null || this.wait?.isOver !== false) {
      const step = this.#step
      if (step === null || this.#mustEvaluate(step)) yield this.#evaluate()
      else if (step.changes !== null) yield* this.#sendChanges(step, step.changes)
      else yield* this.#sendRows(step)
    }
  }

  /**
   * A slow client may need longer for its first list than the history lasts. It gets the changes in between
   * then.
   */
  #mustEvaluate({ changes }: Step): boolean {
    const { first, last } = this.options.history
    if (changes === null) this.#skipUnchanged()
    const position = this.position as Position
    if (!this.#isKnown(position) || (changes !== null && changes.to > last)) return true
    return changes === null && position.index < Math.floor((first + last) / 2)
  }

  #skipUnchanged(): void {
    if (this.position !== null && this.wait !== null) {
      this.position = { ...this.position, index: this.wait.index }
    }
  }

  #isKnown({ epoch, index }: Position): boolean {
    const { waits, history } = this.options
    return epoch === waits.epoch && history.first <= index && index <= history.last
  }

  #evaluate(): string {
    const { history, waits, format, wake } = this.options
    // After a part of some changes, the client's rows are those of no entry.
    const isTorn = Boolean(this.#step?.changes)
    if (!isTorn) this.#skipUnchanged()
    this.wait?.cancel()
    const { result, wait } = waits.track((state) => {
      const value = this.#select(state)
      const selection = Selection.of(value)
      if (this.#shown === null) return selection ?? format('value', value)
      if (selection === null) {
        throw new TypeError('With show, a watch must return a table, or its range, prefix or where')
      }
      this.#shown.trackSample(selection, history.at(history.last), state)
      return selection
    }, wake)
    this.wait = wait
    const earlier = this.position
    const isValue = typeof result === 'string'
    const digest = `${isValue ? 'v' : 'r'}${hash(isValue ? result : result.id + (this.#shown?.id ?? ''))}`
    if (
      earlier !== null &&
      !this.#isOpening &&
      earlier.epoch === waits.epoch &&
      earlier.digest[0] !== digest[0]
    ) {
      throw new TypeError(
        "A watch must always return rows of a table, or never. For no rows, return table.range({ below: '' })",
      )
    }
    const now = { epoch: waits.epoch, index: history.last, digest }
    if (isValue) return this.#sendValue(result, earlier, now)
    if (earlier?.digest === digest && this.#isKnown(earlier) && !isTorn) {
      this.#shown?.check(result, { earlier: history.at(earlier.index), later: history.at(now.index) })
      this.#step = { selection: result, changes: { to: now.index }, listing: this.#step?.listing ?? null }
      return ''
    }
    this.position = now
    this.#step = { selection: result, changes: null, listing: {} }
    return earlier === null ? '' : startOver
  }

  #sendValue(text: string, earlier: Position | null, now: Position): string {
    const mustStartOver =
      earlier !== null && (earlier.epoch !== now.epoch || earlier.digest[0] !== now.digest[0])
    const isNew = mustStartOver || earlier?.digest !== now.digest
    return `${mustStartOver ? startOver : ''}${isNew ? text : ''}${this.#finish(now, isNew)}`
  }

  *#sendChanges(step: Step, changes: NonNullable<Step['changes']>): Iterable<string> {
    const { history, format } = this.options
    const position = this.position as Position
    const states = { earlier: history.at(position.index), later: history.at(changes.to) }
    const compared =
      this.#shown?.compare(step.selection, states, changes.lastKey, step.listing === null) ??
      step.selection.compare(states.earlier, states.later, changes.lastKey)
    for (const change of compared) {
      const isChange = typeof change !== 'string'
      changes.lastKey = isChange ? change.key : change
      changes.hasSent ||= isChange
      yield isChange ? format('change', change) : ''
    }
    step.changes = null
    this.position = { ...position, index: changes.to }
    if (step.listing === null) yield this.#finish(this.position, changes.hasSent === true)
  }

  *#sendRows({ selection, listing }: Step): Iterable<string> {
    const { history, format } = this.options
    const position = this.position as Position
    const progress = listing as NonNullable<Step['listing']>
    const state = history.at(position.index)
    for (const [cursor, row, key] of selection.list(state, progress.cursor)) {
      progress.cursor = cursor
      const after = this.#shown === null ? row : this.#shown.show(row, key, state)
      yield after === undefined ? '' : format('change', { key, after })
    }
    yield this.#finish(position, true)
  }

  #finish(position: Position, hasChanged: boolean): string {
    const text = this.moveTo(position)
    const isDue = hasChanged || this.#isOpening
    this.#step = null
    this.#isOpening = false
    return isDue ? text : ''
  }
}

/** Tells the client that the next events describe the whole result again (C5.3). */
const startOver = eventText('start-over', {})

const hash = (text: string): string => createHash('sha256').update(text).digest('base64url').slice(0, 16)
