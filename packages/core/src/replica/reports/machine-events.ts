// Implements `replica.events`, which streams the events that the machine emits with `ctx.emit`.
//
// The replica never waits for a reader. Each stream buffers a limited number of events, and if its reader
// falls further behind, the stream delivers what it has buffered and then fails with `Overloaded`.

import { QuorateError } from '../../errors.ts'
import type { Index } from '../../model/entry.ts'
import { callCancelled } from '../calls/call-errors.ts'
import { onAbort } from '../calls/call-options.ts'

/** An event that the machine emitted with `ctx.emit`. */
export interface Emitted<Event = unknown> {
  /** Index of the log entry whose command emitted the event. Several events may have the same index. */
  readonly index: Index

  /** A frozen copy of the value passed to `ctx.emit`. */
  readonly event: Event
}

/**
 * A stream of events. It closes when you call `return()` or leave a `for await` loop, or when the replica
 * stops. It fails when its signal fires.
 */
export type EmittedStream<Event = unknown> = AsyncIterableIterator<Emitted<Event>, void, void> &
  AsyncDisposable

/** Picks the events that a stream should yield from all the events of one entry. */
type EventSelector = (events: readonly unknown[]) => readonly unknown[]

type GetLimits = () => { readonly unreadEventsMax: number }

type ReadResult = IteratorResult<Emitted, void>

const endOfStream: ReadResult = { done: true, value: undefined }

export class MachineEvents {
  readonly #limits: GetLimits
  readonly #streams = new Set<EventStream>()
  #isClosed = false

  /**
   * Events up to this index are suppressed, so that a replica that starts over and reapplies entries does not
   * repeat them. It is `null`, which suppresses all events, until the replica has replayed its storage or
   * entered an epoch.
   */
  #lastEmittedIndex: Index | null = null

  constructor(limits: GetLimits) {
    this.#limits = limits
  }

  openStream(select: EventSelector, signal?: AbortSignal): EmittedStream {
    const stream: EventStream = new EventStream(
      this.#limits,
      select,
      () => this.#streams.delete(stream),
      signal,
    )
    if (signal?.aborted) return stream

    if (this.#isClosed) {
      stream.close()
    } else {
      this.#streams.add(stream)
    }
    return stream
  }

  /**
   * Enables events for the entries after `index`. Later calls can only move this point back, for example to 0
   * when this replica's log is replaced by another.
   */
  startAfter(index: Index): void {
    if (this.#lastEmittedIndex === null || index < this.#lastEmittedIndex) {
      this.#lastEmittedIndex = index
    }
  }

  /** Passes the events of one entry to all open streams. */
  emit(index: Index, events: readonly unknown[]): void {
    if (this.#lastEmittedIndex === null || index <= this.#lastEmittedIndex) return
    this.#lastEmittedIndex = index

    for (const stream of this.#streams) {
      for (const event of stream.select(events)) stream.push({ index, event })
    }
  }

  close(): void {
    this.#isClosed = true

    for (const stream of this.#streams) stream.close()
    this.#streams.clear()
  }
}

/** This cannot be an async generator, because a generator's `return` does not interrupt a pending `next`. */
class EventStream implements EmittedStream {
  readonly select: EventSelector

  readonly #limits: GetLimits
  readonly #unsubscribe: () => void
  readonly #signal: AbortSignal | undefined
  readonly #ignoreSignal: (() => void) | undefined
  readonly #buffer: Emitted[] = []
  readonly #pendingReads: ((result: ReadResult) => void)[] = []
  #hasUnreportedOverflow = false
  #isClosed = false

  constructor(limits: GetLimits, select: EventSelector, unsubscribe: () => void, signal?: AbortSignal) {
    this.#limits = limits
    this.select = select
    this.#unsubscribe = unsubscribe
    this.#signal = signal
    if (signal?.aborted === false) this.#ignoreSignal = onAbort(signal, () => void this.return())
  }

  push(emitted: Emitted): void {
    const resolveRead = this.#pendingReads.shift()
    if (resolveRead !== undefined) {
      resolveRead({ done: false, value: emitted })
      return
    }

    if (this.#buffer.length < this.#limits().unreadEventsMax) {
      this.#buffer.push(emitted)
      return
    }

    this.#unsubscribe()
    this.#hasUnreportedOverflow = true
    this.close()
  }

  /** Marks the end of the stream. Buffered events can still be read. */
  close(): void {
    this.#isClosed = true
    this.#ignoreSignal?.()

    for (const resolveRead of this.#pendingReads) resolveRead(endOfStream)
    this.#pendingReads.length = 0
  }

  async next(): Promise<ReadResult> {
    this.#throwIfAborted()

    const emitted = this.#buffer.shift()
    if (emitted !== undefined) return { done: false, value: emitted }

    if (this.#hasUnreportedOverflow) {
      this.#hasUnreportedOverflow = false
      throw new QuorateError(
        'Overloaded',
        `${this.#limits().unreadEventsMax} events were not read in time, and later ones are lost. ` +
          'Read faster, or raise limits.unreadEventsMax. To continue, open a new stream, and read replica.state',
      )
    }

    if (this.#isClosed) return endOfStream

    const result = await new Promise<ReadResult>((resolve) => this.#pendingReads.push(resolve))
    if (result.done) this.#throwIfAborted()
    return result
  }

  async return(): Promise<ReadResult> {
    this.#unsubscribe()
    this.#buffer.length = 0
    this.#hasUnreportedOverflow = false
    this.close()

    return endOfStream
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  #throwIfAborted(): void {
    if (this.#signal?.aborted) throw callCancelled('Aborted', this.#signal.reason, 'while events were read')
  }
}
