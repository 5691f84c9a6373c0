// Streams server-sent events to a client. The events come from a feed, which the stream pulls from only when
// the client can receive more, so that a slow client does not fill the node's memory (C6.5). A feed that had
// nothing to send calls `wake` when that changes.

import { Readable } from 'node:stream'
import type { FairScheduler } from '../../overload/fair-scheduler.ts'
import type { Peer } from '../request.ts'
import type { OpenCalls } from './open-calls.ts'

/** Formats one server-sent event. */
export const eventText = (name: string, data: unknown): string =>
  `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`

/** The events for one client. */
export interface EventFeed {
  /**
   * Returns the next events in the format of `eventText`, `''` if there are none right now, or `null` to
   * close the stream. Called when the client can receive more.
   */
  next(): string | null

  /** Returns events that can take the place of a heartbeat, or `''`. */
  heartbeat?(): string

  /**
   * Called when the stream closes because the client disconnected or lost its access, or the node is shutting
   * down.
   */
  close(): void
}

/** Tells whether this node has a majority, and whether its replica is halted (R13.9). */
interface Majority {
  readonly isPresent: boolean
  readonly isHalted: boolean
  onChange(listener: () => void): () => void
}

export interface StreamOptions {
  readonly openCalls: OpenCalls
  readonly majority: Majority
  readonly pacer: StreamPacer
  readonly scheduler: FairScheduler
}

/**
 * Turns a feed into a stream, which the adapter destroys when the client disconnects. When the node shuts
 * down, the stream closes after the client has received the buffered events.
 *
 * Set `needsMajority` if the events must be up to date. While this node has no majority or is halted, the
 * client then receives nothing but a single `no-quorum` event (C1.8).
 *
 * @param openFeed creates the feed for this client
 * @throws {RequestError} `too-many-streams`
 */
export function openEventStream(
  { openCalls, majority, pacer, scheduler }: StreamOptions,
  { identity, client }: Pick<Peer, 'identity' | 'client'>,
  openFeed: (wake: () => void) => EventFeed,
  { needsMajority }: { readonly needsMajority: boolean },
): Readable {
  const schedule = (task: () => void): void => scheduler.run(client, 'begin', task)
  const stream = new EventStream(openFeed, schedule, pacer, needsMajority ? majority : null)

  try {
    const unregister = openCalls.add(identity.name, { kind: 'stream', end: () => stream.finish() })
    return stream.once('close', unregister)
  } catch (error) {
    stream.destroy()
    throw error
  }
}

/** Time that a client has to read the end of an interrupted stream. */
const interruptGraceMs = 1_000

/**
 * Aborts a response whose credential is no longer valid. A stream first gets the event `reauthenticate`,
 * which tells its client that the node itself has not failed (C5.6).
 *
 * @param result the result of the call, if it has one yet
 * @param forceClose closes the response. It may be called after the response has already finished
 */
export function interrupt(result: unknown, forceClose: () => void): void {
  if (!(result instanceof EventStream)) {
    forceClose()
    return
  }

  result.finish(eventText('reauthenticate', {}))
  setTimeout(forceClose, interruptGraceMs).unref()
}

/** While the client has this many unread bytes, the node writes no more events. */
const unreadBytesMax = 16 * 1024

/** The cost that `StreamPacer` assumes for each write and for its length, and its longest pause. */
const pacing = { writeMs: 0.5, charactersPerMs: 10_000, pauseMsMax: 50 }

/**
 * A leaky bucket that all streams of a node share, because a write costs as much CPU time as a command. After
 * a write, a stream pauses until the bucket has drained, and then sends its new events together. Events are
 * therefore only coalesced under load, above about 2,000 writes or 10 MB per second. A stream that is
 * catching up does not pause.
 */
export class StreamPacer {
  #drainedAtMs = 0

  /** Accounts for a write. Returns the time until which its stream pauses. */
  charge(text: string): number {
    const nowMs = performance.now()
    const costMs = pacing.writeMs + text.length / pacing.charactersPerMs
    const startMs = Math.max(this.#drainedAtMs, nowMs)

    this.#drainedAtMs = Math.min(startMs + costMs, nowMs + pacing.pauseMsMax)
    return this.#drainedAtMs
  }
}

/** Heartbeats show proxies and clients that the stream is alive (C5.4). */
const heartbeatMs = 5_000

/** An SSE comment, which clients ignore. */
const heartbeat = ':\n\n'

/** Whether the node's state can be passed off as the group's. */
function isCurrent(majority: Majority | null): boolean {
  return majority?.isPresent === true && !majority.isHalted
}

class EventStream extends Readable {
  readonly #feed: EventFeed
  readonly #schedule: (task: () => void) => void
  readonly #pacer: StreamPacer

  /** `null` if the events do not depend on a majority. */
  readonly #majority: Majority | null

  readonly #cleanups: readonly (() => void)[]

  /** True while the client can receive more events: from a call of `_read` until the next write. */
  #canWrite = false

  /** False after a `no-quorum` event, until the majority is back. */
  #hasMajority = true

  #isFinished = false
  #isSendScheduled = false
  #hasWritten = false
  #pausedUntilMs = 0
  #pauseTimer: NodeJS.Timeout | undefined

  /** @param schedule runs a task in the client's turn */
  constructor(
    openFeed: (wake: () => void) => EventFeed,
    schedule: (task: () => void) => void,
    pacer: StreamPacer,
    majority: Majority | null,
  ) {
    super({ highWaterMark: unreadBytesMax })
    this.#schedule = schedule
    this.#pacer = pacer
    this.#majority = majority
    this.#feed = openFeed(this.#wake)

    const heartbeatTimer = setInterval(this.#sendHeartbeat, heartbeatMs)
    const stopListening = majority?.onChange(this.#wake)
    this.#cleanups = [() => clearInterval(heartbeatTimer), () => stopListening?.()]
  }

  finish(lastEvent?: string): void {
    if (this.#isFinished) return

    this.#isFinished = true
    if (lastEvent !== undefined) this.push(lastEvent)
    this.push(null)
  }

  override _read(): void {
    this.#canWrite = true
    this.#scheduleSend()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#pauseTimer)
    for (const cleanUp of this.#cleanups) cleanUp()
    this.#feed.close()
    done(error)
  }

  readonly #sendHeartbeat = (): void => {
    if (!this.#canWrite) return

    const feedEvents = isCurrent(this.#majority) ? this.#feed.heartbeat?.() : ''
    this.#write(feedEvents || heartbeat)
  }

  readonly #wake = (): void => {
    if (!this.#canWrite || this.#pauseTimer !== undefined) return

    const pauseMs = this.#pausedUntilMs - performance.now()
    if (pauseMs > 0) {
      this.#pauseTimer = setTimeout(this.#scheduleSend, pauseMs)
    } else {
      this.#scheduleSend()
    }
  }

  readonly #scheduleSend = (): void => {
    clearTimeout(this.#pauseTimer)
    this.#pauseTimer = undefined
    if (this.#isSendScheduled) return

    this.#isSendScheduled = true
    this.#schedule(this.#send)
  }

  readonly #send = (): void => {
    this.#isSendScheduled = false
    if (!this.#canWrite || this.#isFinished || this.destroyed) return

    let events: string | null
    try {
      events = this.#pullEvents()
    } catch (error) {
      this.destroy(error as Error)
      return
    }

    if (events === null) {
      this.finish()
    } else if (events !== '') {
      this.#write(events)
    } else if (!this.#hasWritten) {
      // The response headers go out with the first write, and clients expect them even before any event.
      this.#write(heartbeat)
    }
  }

  #pullEvents(): string | null {
    const hadMajority = this.#hasMajority
    this.#hasMajority = this.#majority === null || isCurrent(this.#majority)

    if (this.#hasMajority) return this.#feed.next()
    return hadMajority ? eventText('no-quorum', {}) : ''
  }

  #write(events: string): void {
    if (!this.#canWrite || this.#isFinished) return

    this.#canWrite = false
    this.#hasWritten = true
    this.#pausedUntilMs = this.#pacer.charge(events)
    this.push(events)
  }
}
