// Watches and events, as streams that resume. Every replica has the same state after the same entry, and keeps its last
// states in its history. So a client only needs to know its position in the log: any node can continue from there.

import { type History, type HistoryEntry, type ReadonlyTable, type Replica, Table } from '@quorate/core'
import { RequestError } from '../errors.ts'
import { type EventFeed, eventText } from './event-streams.ts'
import { TurnCache } from './turn-cache.ts'

/** Returns a value as a server-sent event. */
export type Format = (name: string, value: unknown) => string

/**
 * Returns the events that lead a client from the state of the last call to this entry. After the first call, they
 * describe the whole state. The function remembers the state immediately, but may make the events only when they are
 * read.
 */
export type Report = (entry: Pick<HistoryEntry, 'state' | 'events'>) => Iterable<string>

/** Reports the machine's events. */
export const reportEvents =
  (format: Format): Report =>
  ({ events }) =>
    events.map((event) => format('event', event))

/** Reports the changes of a table, or else each new value. */
export function reportSelected(select: (state: unknown) => unknown, format: Format): Report {
  let before: unknown = nothing
  let text = ''
  return ({ state }) => {
    const [earlier, value] = [before, select(state)]
    before = value
    if (Object.is(value, earlier)) return []
    if (earlier !== nothing && value instanceof Table !== earlier instanceof Table)
      throw new TypeError('A watch must always return a table, or never')
    if (value instanceof Table) return reportChanges(value, earlier instanceof Table ? earlier : null, format)
    const earlierText = text
    text = format('value', value)
    return text === earlierText ? [] : [text]
  }
}

const nothing = Symbol('nothing')

const changes = new TurnCache<readonly object[]>()

function* reportChanges(
  table: ReadonlyTable<unknown>,
  earlier: ReadonlyTable<unknown> | null,
  format: Format,
): Iterable<string> {
  if (earlier === null) for (const [key, after] of table) yield format('change', { key, after })
  else {
    const list = () => table.changesSince(earlier).map(({ key, after }) => Object.freeze({ key, after }))
    for (const change of changes.get(table, earlier, list)) yield format('change', change)
  }
}

/** `next` returns after this many characters, or after this many milliseconds. */
const part = { length: 65_536, ms: 10 }

/** If only other parts of the state change, the client gets its new position after this time, in milliseconds. */
const positionMs = 1_000

/** Stands for a pause until the next entry. */
const upToDate = null

export interface FeedOptions {
  readonly replica: Replica
  readonly report: Report
  /** The client's last position; `undefined` if it needs the current state. */
  readonly position: string | undefined
  readonly wake: () => void
  /** Receives an error of `report`, and returns its `code` and `message` for the client. The stream then ends. */
  readonly failed: (error: unknown) => object
}

/** The events for one client. The replica must be up to date when it is made: otherwise, the client could go back. */
export class HistoryFeed implements EventFeed {
  readonly close: () => void
  readonly #options: FeedOptions
  readonly #history: History<unknown>
  /** The log and the machine's version, to which the positions belong. */
  readonly #epoch: string
  readonly #steps: Iterator<string | typeof upToDate, void>
  #isResting = false

  /** @throws {RequestError} `too-old`, `superseded`, `bad-request`: this node cannot continue from the position */
  constructor(options: FeedOptions) {
    const { replica, position, wake } = options
    this.#options = options
    this.#history = replica.history
    this.#epoch = this.#presentEpoch()
    this.#steps = position === undefined ? this.#start() : this.#resume(this.#parse(position))
    this.close = this.#history.follow(wake)
  }

  next(): string | null {
    const endMs = performance.now() + part.ms
    let text = ''
    try {
      while (!this.#isResting && text.length < part.length) {
        const { value, done } = this.#steps.next()
        if (done) return text || null
        if (value === upToDate) break
        text += value
        if (performance.now() > endMs) this.#rest()
      }
      return text
    } catch (error) {
      return text + eventText('failed', this.#options.failed(error))
    }
  }

  /** Lets the node do other work, while a client catches up with many entries. */
  #rest(): void {
    this.#isResting = true
    setImmediate(() => {
      this.#isResting = false
      this.#options.wake()
    })
  }

  #presentEpoch(): string {
    return `${this.#history.id}.${this.#options.replica.version}`
  }

  #parse(position: string): number {
    const [, epoch, digits] = /^(\w+\.\d+)\.(\d{1,15})$/.exec(position) ?? []
    const index = Number(digits)
    if (epoch === undefined)
      throw new RequestError(
        400,
        'bad-request',
        `last-event-id must be the id of an event (got '${position}')`,
      )
    if (epoch !== this.#epoch || index > this.#history.last)
      throw new RequestError(
        410,
        'superseded',
        'The group was upgraded, forced or restored since this event. Start over without last-event-id',
      )
    if (index < this.#history.first)
      throw new RequestError(
        410,
        'too-old',
        'This node no longer has the entries after this event. Ask another node, or start over without last-event-id',
      )
    return index
  }

  *#start(): Generator<string | typeof upToDate, void> {
    const { replica, report } = this.#options
    let index: number
    // A slow client may need longer for a large table than the history lasts. It then gets the changes since, merged.
    do {
      if (this.#presentEpoch() !== this.#epoch) return
      index = this.#history.last
      yield* report({ state: replica.state, events: [] })
    } while (index < this.#history.first)
    yield this.#position(index)
    yield* this.#follow(index)
  }

  #resume(index: number): Generator<string | typeof upToDate, void> {
    this.#options.report({ state: this.#history.at(index), events: [] })
    return this.#follow(index)
  }

  /** Ends if this node cannot continue, for example because it has received a snapshot instead of entries. */
  *#follow(from: number): Generator<string | typeof upToDate, void> {
    const history = this.#history
    let [index, sentMs] = [from, performance.now()]
    while (this.#presentEpoch() === this.#epoch && history.first <= index && index <= history.last) {
      const [entry] = history.since(index)
      if (entry === undefined) {
        yield upToDate
        continue
      }
      let isDue = performance.now() - sentMs > positionMs
      for (const text of this.#options.report(entry)) {
        isDue = true
        yield text
      }
      index = entry.index
      if (isDue) sentMs = performance.now()
      yield isDue ? this.#position(index) : ''
    }
  }

  #position(index: number): string {
    return `id: ${this.#epoch}.${index}\n${eventText('position', {})}`
  }
}
