// A live value holds the current result of a watch for as long as it has subscribers. It reconnects
// automatically, and resumes from its position, which identifies the last log entry that the result includes.
// A feed, whose values come from the operation's own code, has no positions.

import { pause } from '@quorate/util'
import { throwIfAborted } from '../abort.ts'
import { ServiceError } from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import type { Request } from '../request.ts'
import { type Backoff, backoffMs, withJitter } from '../retry/backoff.ts'
import type { Codec } from '../values.ts'
import { applyBatch } from './apply-batch.ts'
import { type Change, readBatches } from './watches.ts'

/** The current result of a watch. Its three functions are the arguments of React's `useSyncExternalStore`. */
export interface Live<Value> {
  /**
   * Calls `listener` after each change of the snapshot, until the returned function is called. The first
   * subscriber opens the stream. After the last one, the stream closes, and the value is forgotten.
   */
  readonly subscribe: (listener: () => void) => () => void

  /** Returns the same object until something changes. */
  readonly getSnapshot: () => LiveSnapshot<Value>

  /** Returns the snapshot before the first result, for server rendering and hydration. */
  readonly getServerSnapshot: () => LiveSnapshot<Value>
}

/** The state of a live value at one moment. Do not modify it, because all subscribers share it. */
export interface LiveSnapshot<Value> {
  /** `undefined` until the first result arrives, and while there is an `error`. For a feed, its last item. */
  readonly value: Value | undefined

  /**
   * True while a node sends the changes. False if the connection is lost or has been silent for `silenceMs`,
   * or if the node has no majority. `value` is then the last known one. It stays true while the token is
   * refreshed, for at most `silenceMs`.
   */
  readonly isLive: boolean

  /** Why the service rejected the watch. The client keeps retrying, at least every 30 s. */
  readonly error: ServiceError | undefined

  /** URL of the node that sent `value`. */
  readonly url: string | undefined
}

/** The type of `value` for a watch that yields `Yielded`. Table rows become a map sorted by key. */
export type LiveResult<Yielded> = [Yielded] extends [readonly Change<infer Row>[]]
  ? readonly Change<Row>[] extends Yielded
    ? ReadonlyMap<string, Row>
    : Yielded
  : Yielded

const emptySnapshot: LiveSnapshot<never> = {
  value: undefined,
  isLive: false,
  error: undefined,
  url: undefined,
}

const errorBackoff: Backoff = { firstMs: 1_000, msMax: 30_000 }

interface LiveSource {
  /** Returns the nodes of the current login. */
  readonly getNodes: () => Nodes

  readonly codec: Codec
  readonly request: Request

  /** The registry's set of values that have subscribers. Each value adds and removes itself. */
  readonly subscribed: Set<LiveValue>
}

export class LiveValue implements Live<unknown> {
  readonly #source: LiveSource
  readonly #listeners = new Set<() => void>()
  #snapshot: LiveSnapshot<unknown> = emptySnapshot
  #position: string | undefined
  #streamController = new AbortController()

  /** Number of retries after an error since the last result. */
  #retries = 0

  /** The `sync` calls that the current request will satisfy; `null` if no request is awaiting a result. */
  #activeSyncs: (() => void)[] | null = null

  /** The `sync` calls that arrived after the current request was sent, and therefore need another one. */
  readonly #queuedSyncs: (() => void)[] = []

  constructor(source: LiveSource) {
    this.#source = source
  }

  readonly getSnapshot = (): LiveSnapshot<unknown> => this.#snapshot

  readonly getServerSnapshot = (): LiveSnapshot<unknown> => emptySnapshot

  readonly subscribe = (listener: () => void): (() => void) => {
    const { subscribed } = this.#source

    // Wrap the listener, so that subscribing the same function twice creates two subscriptions.
    const notify = (): void => listener()
    this.#listeners.add(notify)

    if (!subscribed.has(this)) this.open()
    subscribed.add(this)

    return () => {
      this.#listeners.delete(notify)

      // Defer closing, because React unsubscribes and resubscribes within one task, both in StrictMode and
      // when one component replaces another.
      queueMicrotask(() => this.#closeIfUnused())
    }
  }

  /**
   * Waits until the value includes every command confirmed so far. Reopening the stream is enough, because a
   * stream's first position includes every command that was confirmed before its request.
   */
  sync(): Promise<void> | undefined {
    const isFeed = this.#snapshot.url !== undefined && this.#position === undefined
    if (isFeed) return undefined

    return new Promise((resolve) => {
      this.#queuedSyncs.push(resolve)

      // Let a pending request finish, or frequent calls could abort every request before it has a result.
      if (this.#activeSyncs === null) this.open()
    })
  }

  /** Replaces the current stream, if any, with one that resumes from the last position. */
  open(): void {
    this.#streamController.abort()
    this.#streamController = new AbortController()
    void this.#follow(this.#streamController.signal)
  }

  #closeIfUnused(): void {
    if (this.#listeners.size > 0) return

    this.#source.subscribed.delete(this)
    this.clear()
  }

  /** Closes the stream, and forgets its result and position. Calls no listener. */
  clear(): void {
    this.#streamController.abort()
    this.#snapshot = emptySnapshot
    this.#position = undefined
    this.#retries = 0

    const activeSyncs = this.#activeSyncs?.splice(0) ?? []
    for (const resolve of activeSyncs) resolve()
    for (const resolve of this.#queuedSyncs.splice(0)) resolve()
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { getNodes, codec, request } = this.#source
    const nodes = getNodes()
    const markLost = (): void => {
      if (!signal.aborted) this.#publish({ ...this.#snapshot, isLive: false })
    }

    let reopenTimer: ReturnType<typeof setTimeout> | undefined
    const nextRequest = (position: string | undefined): Request => {
      this.#activateQueuedSyncs()

      // The value stays live while `sync` or a new token reopens its stream, but not for longer than a stream
      // may be silent.
      reopenTimer ??= setTimeout(markLost, nodes.silenceMs)
      return { ...request, call: { ...request.call, position } }
    }

    const options = {
      signal,
      position: this.#position,
      hasStarted: this.#position !== undefined,
      untilMs: Number.POSITIVE_INFINITY,
      kind: 'wait' as const,
      onFailure: markLost,
    }

    try {
      for await (const batch of readBatches({ nodes, codec }, nextRequest, options)) {
        throwIfAborted(signal)
        if (batch === null) continue

        clearTimeout(reopenTimer)
        reopenTimer = undefined

        const value = applyBatch(this.#snapshot.value, batch, codec)
        this.#retries = 0
        this.#recordResult({ value, isLive: true, error: undefined, url: batch.url }, batch.position)
      }
    } catch (cause) {
      clearTimeout(reopenTimer)
      if (!signal.aborted) await this.#reportAndRetry(cause, nodes, signal)
    }
  }

  #activateQueuedSyncs(): void {
    const activeSyncs = this.#activeSyncs ?? []
    this.#activeSyncs = activeSyncs.concat(this.#queuedSyncs.splice(0))
  }

  /** Replaces the result with an error, and reopens the stream after a backoff. */
  async #reportAndRetry(cause: unknown, nodes: Nodes, signal: AbortSignal): Promise<void> {
    const error =
      cause instanceof ServiceError ? cause : new ServiceError('unexpected-response', `${cause}`, { cause })
    this.#recordResult({ ...emptySnapshot, error }, undefined)
    if (nodes.closed.aborted) return

    await pause(withJitter(backoffMs(errorBackoff, this.#retries + 1)), { signal })
    if (signal.aborted) return

    this.#retries += 1
    this.open()
  }

  #recordResult(snapshot: LiveSnapshot<unknown>, position: string | undefined): void {
    this.#position = position

    for (const resolve of this.#activeSyncs ?? []) resolve()
    this.#activeSyncs = null
    if (this.#queuedSyncs.length > 0) this.open()

    this.#publish(snapshot)
  }

  #publish(snapshot: LiveSnapshot<unknown>): void {
    const fields = Object.keys(snapshot) as (keyof typeof snapshot)[]
    const isUnchanged = fields.every((name) => Object.is(snapshot[name], this.#snapshot[name]))
    if (isUnchanged) return

    this.#snapshot = snapshot
    this.notify()
  }

  notify(): void {
    for (const listener of this.#listeners) {
      try {
        listener()
      } catch (error) {
        // Like an `EventTarget`, report the error as uncaught and still run the other listeners.
        queueMicrotask(() => {
          throw error
        })
      }
    }
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'LiveValue'
  }
}
