// Feeds that a client can resume at any node. Every replica has the same state after the same log entry, and
// keeps its recent states in a history, so the client only has to remember its position in the log.
//
// A feed holds little more than the client does: that position, and its progress toward the next one. Because
// it fetches states from the history only when it needs them, a client that reads slowly or not at all keeps
// no old state alive.

import type { History } from '@quorate/core'
import { RequestError } from '../../errors.ts'
import type { Wait, Waits } from '../../service/waits.ts'
import { type EventFeed, eventText } from '../open-calls/event-streams.ts'

/** Formats a value as a server-sent event. */
export type Format = (name: string, value: unknown) => string

export interface Position {
  /** See `Waits.indexScope`. */
  readonly scope: string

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

/** `next` returns once it has collected this many characters, or has run for this long. */
const batchMax = { length: 65_536, ms: 10 }

/** Matches `SCOPE.INDEX` or `SCOPE.INDEX.DIGEST`. The scope itself contains a dot. */
const positionPattern = /^(\w+\.\d+)\.(\d{1,15})(?:\.([\w-]{1,43}))?$/

/** The replica must be up to date when a feed is created, or the client could be taken back in time. */
export abstract class HistoryFeed implements EventFeed {
  protected readonly options: FeedOptions

  /** The last position that the feed reached; `null` until a new client has one. */
  protected position: Position | null

  /** Wakes the stream at the next change that concerns it. */
  protected wait: Wait | null = null

  #isPaused = false

  /** @throws {RequestError} `bad-request` if the position is malformed */
  constructor(options: FeedOptions) {
    this.options = options
    this.position = options.position === undefined ? null : parsePosition(options.position)
  }

  /**
   * Yields events until the client is up to date. `''` offers a chance to pause, and `null` closes the
   * stream. The caller may abandon the generator at any point and start a new one later, so progress must be
   * recorded before each `yield`.
   */
  protected abstract generateEvents(): Iterable<string | null>

  /** False while the feed is partway between two positions. */
  protected abstract get isAtPosition(): boolean

  protected get isWaitingForChange(): boolean {
    return this.wait !== null && !this.wait.isOver
  }

  next(): string | null {
    if (this.#isPaused) return ''

    const endMs = performance.now() + batchMax.ms
    let text = ''

    for (const event of this.generateEvents()) {
      // Deliver the events collected so far before closing the stream.
      if (event === null) return text === '' ? null : text

      text += event
      if (text.length >= batchMax.length) break
      if (performance.now() > endMs) {
        this.#pauseUntilNextTurn()
        break
      }
    }
    return text
  }

  /** Advances the position of a quiet stream, which would otherwise drop out of the history. */
  heartbeat(): string {
    if (this.position === null || !this.isAtPosition) return ''
    if (this.wait === null || this.wait.isOver) return ''

    return this.moveTo({ ...this.position, index: this.wait.index })
  }

  close(): void {
    this.wait?.cancel()
  }

  /** Sets the position, and returns the event that tells the client. */
  protected moveTo(position: Position): string {
    this.position = position

    const { scope, index, digest } = position
    const id = digest === '' ? `${scope}.${index}` : `${scope}.${index}.${digest}`
    return `id: ${id}\n${eventText('position', {})}`
  }

  /** Lets the node do other work while a client catches up with many changes. */
  #pauseUntilNextTurn(): void {
    this.#isPaused = true
    setImmediate(() => {
      this.#isPaused = false
      this.options.wake()
    })
  }
}

function parsePosition(position: string): Position {
  const [, scope, index, digest = ''] = positionPattern.exec(position) ?? []
  if (scope !== undefined) return { scope, index: Number(index), digest }
  throw new RequestError(400, 'bad-request', `last-event-id must be the id of an event (got '${position}')`)
}

/**
 * Streams the machine's events that the client may see. It never skips one, so the stream closes if the
 * history no longer has an entry (C5.3).
 */
export class MachineEvents extends HistoryFeed {
  readonly #isVisible: (event: unknown) => boolean

  /** Progress within the events of the entry that follows `position`. */
  #nextEventIndex = 0

  /** True if one of that entry's events was sent to the client. */
  #hasSentFromEntry = false

  /** @throws {RequestError} `too-old`, `superseded`, `bad-request` if this node cannot resume from there */
  constructor(isVisible: (event: unknown) => boolean, options: FeedOptions) {
    super(options)
    this.#isVisible = isVisible

    const error = this.position === null ? null : this.#findResumeError(this.position)
    if (error !== null) throw error
  }

  protected get isAtPosition(): boolean {
    return this.#nextEventIndex === 0
  }

  protected *generateEvents(): Iterable<string | null> {
    const { history, waits, format, wake } = this.options
    if (this.isWaitingForChange) return

    // A new client starts at the end of the log.
    if (this.position === null) {
      yield this.moveTo({ scope: waits.indexScope, index: history.last, digest: '' })
    }

    // Skip the entries without events that were applied during the wait.
    const { scope, index, digest } = this.position as Position
    this.position = { scope, index: this.wait?.index ?? index, digest }
    this.wait = null

    if (this.#findResumeError(this.position) !== null) {
      yield null
      return
    }

    for (const { index: entryIndex, events } of history.since(this.position.index)) {
      while (this.#nextEventIndex < events.length) {
        const event = events[this.#nextEventIndex]
        this.#nextEventIndex += 1

        const isVisible = this.#isVisible(event)
        if (isVisible) this.#hasSentFromEntry = true
        yield isVisible ? format('event', event) : ''
      }
      yield this.#finishEntry({ scope, index: entryIndex, digest })
    }

    this.wait = waits.trackEvents(wake)
  }

  #finishEntry(position: Position): string {
    const positionEvent = this.moveTo(position)
    const hasSent = this.#hasSentFromEntry
    this.#nextEventIndex = 0
    this.#hasSentFromEntry = false

    // A position without any events would reveal when other clients get theirs.
    return hasSent ? positionEvent : ''
  }

  #findResumeError({ scope, index }: Position): RequestError | null {
    const { history, waits } = this.options
    if (scope !== waits.indexScope || index > history.last) {
      return new RequestError(
        410,
        'superseded',
        'The group was upgraded, recovered or restored since this event. Start over without last-event-id',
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
