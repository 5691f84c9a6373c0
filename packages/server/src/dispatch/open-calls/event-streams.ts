// Server-sent events. A service writes the next events only when the client can receive them. So a slow
// client does not fill the memory of the node (C6.5).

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
   * Returns the next events, in the format of `eventText`, or `''` if there are none at present. Called when
   * the client can receive more. `null` ends the stream.
   */
  next(): string | null
  /** Returns events that can take the place of a heartbeat, or `''`. */
  heartbeat?(): string
  /**
   * Called when the stream ends: the client has disconnected or is no longer admitted, or this node shuts
   * down.
   */
  close(): void
}

/** Tells whether this node has a majority. */
interface Majority {
  readonly isPresent: boolean
  onChange(listener: () => void): () => void
}

export interface StreamOptions {
  readonly openCalls: OpenCalls
  readonly majority: Majority
  readonly pacer: StreamPacer
  readonly scheduler: FairScheduler
}

/**
 * Returns the events of a feed as a stream. The adapter destroys it when the client has gone. When the node
 * shuts down, the stream ends after its client has received what is buffered.
 *
 * @param open returns the feed for this client. The feed must call `wake` when it has new events
 * @param needsMajority true if the events must be up to date. The client then receives only one event,
 *   `no-quorum`, while this node has no majority (C1.8)
 * @throws {RequestError} `too-many-streams`
 */
export function openEventStream(
  { openCalls, majority, pacer, scheduler }: StreamOptions,
  { identity, client }: Pick<Peer, 'identity' | 'client'>,
  open: (wake: () => void) => EventFeed,
  needsMajority: boolean,
): Readable {
  const schedule = (task: () => void): void => scheduler.run(client, 'begin', task)
  const stream = new EventStream(open, schedule, pacer, needsMajority ? majority : null)
  try {
    const remove = openCalls.add(identity.name, { kind: 'stream', end: () => stream.finish() })
    return stream.once('close', remove)
  } catch (error) {
    stream.destroy()
    throw error
  }
}

/** Time that a client has to read the end of an interrupted stream, in milliseconds. */
const interruptMs = 1_000

/**
 * Ends a response whose credential no longer counts. A stream gets the last event `reauthenticate`, from
 * which its client learns that the node has not failed (C5.6).
 *
 * @param result the result of the call, if it has one yet
 * @param cut closes the response. It may be called after the response has ended
 */
export function interrupt(result: unknown, cut: () => void): void {
  if (!(result instanceof EventStream)) return void cut()
  result.finish(eventText('reauthenticate', {}))
  setTimeout(cut, interruptMs).unref()
}

/** While the client has this many unread bytes, the node writes no more events. */
const unreadMax = 16 * 1024

const pacing = { writeMs: 0.5, charactersPerMs: 10_000, pauseMsMax: 50 }

/**
 * The streams of a node share a leaky bucket, because a write costs as much CPU time as a command. After a
 * write, a stream pauses until the bucket has drained, and then sends its new events together. So streams
 * coalesce events only under load: above about 2,000 writes or 10 MB per second. A stream that is catching up
 * does not pause.
 */
export class StreamPacer {
  /** Time at which the recent writes of all streams are paid off. */
  #paidAtMs = 0

  /** Accounts for a write. Returns the time until which its stream pauses. */
  charge(text: string): number {
    const nowMs = performance.now()
    const costMs = pacing.writeMs + text.length / pacing.charactersPerMs
    this.#paidAtMs = Math.min(Math.max(this.#paidAtMs, nowMs) + costMs, nowMs + pacing.pauseMsMax)
    return this.#paidAtMs
  }
}

/** Interval of heartbeats, in milliseconds. They show proxies and clients that the stream is alive (C5.4). */
const heartbeatMs = 5_000

/** A comment, which clients ignore. */
const heartbeat = ':\n\n'

class EventStream extends Readable {
  readonly #feed: EventFeed
  readonly #schedule: (task: () => void) => void
  readonly #pacer: StreamPacer
  /** `null` if the events do not depend on a majority. */
  readonly #majority: Majority | null
  readonly #cleanups: readonly (() => void)[]
  /** True while the client can receive more events: from a call of `_read` until the next write. */
  #isWaiting = false
  /** False after a `no-quorum` event, until the majority is back. */
  #hasMajority = true
  #isFinished = false
  #awaitsTurn = false
  /** Negative until the first write. */
  #pausedUntilMs = -1
  #timer: NodeJS.Timeout | undefined

  /** @param schedule runs a task in the client's turn */
  constructor(
    open: (wake: () => void) => EventFeed,
    schedule: (task: () => void) => void,
    pacer: StreamPacer,
    majority: Majority | null,
  ) {
    super({ highWaterMark: unreadMax })
    this.#schedule = schedule
    this.#pacer = pacer
    this.#majority = majority
    this.#feed = open(this.#wake)
    const heartbeats = setInterval(this.#beat, heartbeatMs)
    const stopListening = majority?.onChange(this.#wake)
    this.#cleanups = [() => clearInterval(heartbeats), () => stopListening?.()]
  }

  finish(lastEvent?: string): void {
    if (this.#isFinished) return
    this.#isFinished = true
    if (lastEvent !== undefined) this.push(lastEvent)
    this.push(null)
  }

  override _read(): void {
    this.#isWaiting = true
    this.#send()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#timer)
    for (const cleanUp of this.#cleanups) cleanUp()
    this.#feed.close()
    done(error)
  }

  readonly #beat = (): void => {
    if (this.#isWaiting) this.#write((this.#majority?.isPresent && this.#feed.heartbeat?.()) || heartbeat)
  }

  readonly #wake = (): void => {
    if (!this.#isWaiting || this.#timer !== undefined) return
    const pauseMs = this.#pausedUntilMs - performance.now()
    if (pauseMs > 0) this.#timer = setTimeout(this.#send, pauseMs)
    else this.#send()
  }

  readonly #send = (): void => {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#awaitsTurn) return
    this.#awaitsTurn = true
    this.#schedule(this.#sendNow)
  }

  readonly #sendNow = (): void => {
    this.#awaitsTurn = false
    if (!this.#isWaiting || this.#isFinished || this.destroyed) return
    let text: string | null
    try {
      text = this.#next()
    } catch (error) {
      this.destroy(error as Error)
      return
    }
    if (text === null) this.finish()
    // The headers are sent with the first text. Clients expect them soon, even if there are no events yet.
    else this.#write(text === '' && this.#pausedUntilMs < 0 ? heartbeat : text)
  }

  #next(): string | null {
    const hadMajority = this.#hasMajority
    this.#hasMajority = this.#majority?.isPresent !== false
    if (this.#hasMajority) return this.#feed.next()
    return hadMajority ? eventText('no-quorum', {}) : ''
  }

  #write(text: string): void {
    if (text === '' || !this.#isWaiting || this.#isFinished) return
    this.#isWaiting = false
    this.#pausedUntilMs = this.#pacer.charge(text)
    this.push(text)
  }
}
