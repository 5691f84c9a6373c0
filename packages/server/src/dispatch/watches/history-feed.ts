// Streams that resume. Every replica has the same state after the same entry, and keeps its last states in
// its history. So a client only needs to know its position in the log: any node can continue from there.
//
// A stream keeps no more than its client does: a position, and a cursor within the current step. It takes
// each state from the history when it needs it. So a client that reads slowly, or not at all, keeps nothing
// alive.

import type { History } from '@quorate/core'
import { RequestError } from '../../errors.ts'
import type { Wait, Waits } from '../../service/waits.ts'
import { type EventFeed, eventText } from '../open-calls/event-streams.ts'

/** Returns a value as a server-sent event. */
export type Format = (name: string, value: unknown) => string

export interface Position {
  /** See `Waits.epoch`. */
  readonly epoch: string
  readonly index: number
  /** Identifies the selection or the value that the client has. Empty for events. */
  readonly digest: string
}

export interface FeedOptions {
  readonly history: History<unknown>
  readonly waits: Waits
  readonly format: Format
  /** The client's last position; `undefined` if it has none. */
  readonly position: string | undefined
  readonly wake: () => void
}

/** `next` returns after this many characters, or after this many milliseconds. */
const part = { length: 65_536, ms: 10 }

/** The replica must be up to date when a feed is made: otherwise, the client could go back. */
export abstract class HistoryFeed implements EventFeed {
  protected readonly options: FeedOptions
  /** The client is here once it has read all events so far, apart from those of the current step. */
  protected position: Position | null
  protected wait: Wait | null = null
  #isResting = false

  /** @throws {RequestError} `bad-request`: the position is malformed */
  constructor(options: FeedOptions) {
    this.options = options
    this.position = options.position === undefined ? null : parsePosition(options.position)
  }

  /**
   * Yields events until the client is up to date, or `''` to allow a pause. The caller can abandon it after
   * each. So it must note its progress before it yields. `null` ends the stream.
   */
  protected abstract continue(): Iterable<string | null>

  /** True if the client has all events up to `position`. */
  protected abstract get isAtPosition(): boolean

  next(): string | null {
    if (this.#isResting) return ''
    const endMs = performance.now() + part.ms
    let text = ''
    for (const event of this.continue()) {
      if (event === null) return text || null
      text += event
      if (text.length >= part.length) break
      if (performance.now() > endMs) {
        this.#rest()
        break
      }
    }
    return text
  }

  /** Otherwise, the position of a quiet stream would drop out of the history. */
  heartbeat(): string {
    if (this.position === null || !this.isAtPosition || this.wait?.isOver !== false) return ''
    return this.moveTo({ ...this.position, index: this.wait.index })
  }

  close(): void {
    this.wait?.cancel()
  }

  /** Sets the position, and returns the event that tells the client. */
  protected moveTo(position: Position): string {
    this.position = position
    const { epoch, index, digest } = position
    return `id: ${epoch}.${index}${digest && `.${digest}`}\n${eventText('position', {})}`
  }

  /** Lets the node do other work, while a client catches up with many changes. */
  #rest(): void {
    this.#isResting = true
    setImmediate(() => {
      this.#isResting = false
      this.options.wake()
    })
  }
}

function parsePosition(position: string): Position {
  const [, epoch, index, digest = ''] = /^(\w+\.\d+)\.(\d{1,15})(?:\.([\w-]{1,43}))?$/.exec(position) ?? []
  if (epoch !== undefined) return { epoch, index: Number(index), digest }
  throw new RequestError(400, 'bad-request', `last-event-id must be the id of an event (got '${position}')`)
}

/**
 * Reports each event that the client may see. It never skips one: if the history lacks an entry, the stream
 * ends (C5.3).
 */
export class MachineEvents extends HistoryFeed {
  readonly #includes: (event: unknown) => boolean
  /** Number of events of the next entry that were already sent or left out. */
  #handled = 0
  /** True if one of them was sent. Otherwise, a position would tell the client when others have events. */
  #owesPosition = false

  /**
   * @throws {RequestError} `too-old`, `superseded`, `bad-request`: this node cannot continue from the
   * position
   */
  constructor(includes: (event: unknown) => boolean, options: FeedOptions) {
    super(options)
    this.#includes = includes
    const rejection = this.position && this.#checkPosition(this.position)
    if (rejection) throw rejection
  }

  protected get isAtPosition(): boolean {
    return this.#handled === 0
  }

  protected *continue(): Iterable<string | null> {
    const { history, waits, format, wake } = this.options
    if (this.wait?.isOver === false) return
    if (this.position === null) yield this.moveTo({ epoch: waits.epoch, index: history.last, digest: '' })
    const { epoch, index, digest } = this.position as Position
    this.position = { epoch, index: this.wait?.index ?? index, digest }
    this.wait = null
    if (this.#checkPosition(this.position) !== null) return yield null
    for (const { index, events } of history.since(this.position.index)) {
      while (this.#handled < events.length) {
        const event = events[this.#handled++]
        const isIncluded = this.#includes(event)
        this.#owesPosition ||= isIncluded
        yield isIncluded ? format('event', event) : ''
      }
      const text = this.moveTo({ epoch, index, digest })
      const isDue = this.#owesPosition
      this.#handled = 0
      this.#owesPosition = false
      yield isDue ? text : ''
    }
    this.wait = waits.trackEvents(wake)
  }

  #checkPosition({ epoch, index }: Position): RequestError | null {
    const { history, waits } = this.options
    if (epoch !== waits.epoch || index > history.last) {
      return new RequestError(
        410,
        'superseded',
        'The group was upgraded, forced or restored since this event. Start over without last-event-id',
      )
    }
    if (index >= history.first) return null
    return new RequestError(
      410,
      'too-old',
      'This node no longer has the entries after this event. Ask another node, or start over without last-event-id',
    )
  }
}
