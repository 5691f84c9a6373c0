// Live values: each keeps the current result of a watch, for as long as it has subscribers.

import { pause } from '@quorate/util'
import { checkSignalOption, type SignalOptions, throwIfAborted } from '../abort.ts'
import { inDoubt, ServiceError } from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import type { Request } from '../request.ts'
import { type Backoff, backoffMs, withJitter } from '../retry/backoff.ts'
import type { Codec } from '../values.ts'
import { SortedRows } from './sorted-rows.ts'
import { type Batch, type Change, hasRows, readBatches } from './watches.ts'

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

/** The state of a live value at one moment. Do not change it: all subscribers share it. */
export interface LiveSnapshot<Value> {
  /**
   * `undefined` until the first result has arrived, and while there is an `error`. For a feed, its last item.
   */
  readonly value: Value | undefined
  /**
   * True while a node sends the changes. False if the connection is lost or has been silent for `silenceMs`,
   * or if the node has no majority. `value` is then the last known one. It stays true while the token is
   * refreshed, for at most `silenceMs`.
   */
  readonly isLive: boolean
  /** The reason why the service has rejected the watch. The client tries again, at least every 30 s. */
  readonly error: ServiceError | undefined
  /** URL of the node that has sent `value`. */
  readonly url: string | undefined
}

/**
 * The `value` for a watch that yields `Yielded`. The rows of a table are a map in the order of their keys.
 */
export type LiveResult<Yielded> = [Yielded] extends [readonly Change<infer Row>[]]
  ? readonly Change<Row>[] extends Yielded
    ? ReadonlyMap<string, Row>
    : Yielded
  : Yielded

const empty: LiveSnapshot<never> = { value: undefined, isLive: false, error: undefined, url: undefined }

/** Pause after an error. */
const backoff: Backoff = { firstMs: 1_000, msMax: 30_000 }

const instances = new WeakMap<Nodes, LiveValues>()

/** The live values of one client. */
export class LiveValues {
  #nodes: Nodes
  /** The references are weak, because a render may ask for a value and never subscribe to it. */
  readonly #byRequest = new Map<string, WeakRef<LiveValue>>()
  readonly #collected = new FinalizationRegistry<string>((key) => {
    if (this.#byRequest.get(key)?.deref() === undefined) this.#byRequest.delete(key)
  })
  readonly #subscribed = new Set<LiveValue>()

  static of(nodes: Nodes): LiveValues {
    return instances.get(nodes) ?? new LiveValues(nodes)
  }

  private constructor(nodes: Nodes) {
    this.#nodes = nodes
    this.#attach(nodes)
  }

  /** Clears all values, and starts them again with the nodes of the next login. */
  moveTo(nodes: Nodes): void {
    this.#nodes = nodes
    this.#attach(nodes)
    const values = [...this.#subscribed]
    // A listener may read any value. So all are cleared before the first one is called.
    for (const value of values) value.clear()
    for (const value of values) value.open()
    for (const value of values) value.notify()
  }

  #attach(nodes: Nodes): void {
    instances.set(nodes, this)
    nodes.closed.addEventListener('abort', () => {
      // This also stops the timers of values that wait after an error.
      for (const value of this.#subscribed) value.open()
    })
  }

  /** Returns the same object for equal requests. */
  find(request: Request, codec: Codec): Live<unknown> {
    const key = JSON.stringify([request.path, JSON.parse(`[${request.body}]`, sortFields), codec.mediaType])
    const known = this.#byRequest.get(key)?.deref()
    if (known !== undefined) return known
    const value = new LiveValue({ getNodes: () => this.#nodes, codec, request, subscribed: this.#subscribed })
    this.#byRequest.set(key, new WeakRef(value))
    this.#collected.register(value, key)
    return value
  }

  /** See `Connection.sync`. */
  async sync(options: SignalOptions = {}): Promise<void> {
    checkSignalOption(options)
    const { signal } = options
    throwIfAborted(signal)
    const nodes = this.#nodes
    const end = new AbortController()
    signal?.addEventListener('abort', () => end.abort(), { signal: end.signal })
    const synced = Promise.all(Array.from(this.#subscribed, (value) => value.sync()))
    const isSynced = await Promise.race([
      synced,
      pause(nodes.deadlineMs + nodes.extensionMs, { signal: end.signal }),
    ])
    end.abort()
    throwIfAborted(signal)
    if (nodes.closed.aborted) throw inDoubt(nodes.closed.reason)
    if (!isSynced) {
      throw new ServiceError('unavailable', `No node has updated the live values. ${nodes.problems}`)
    }
  }
}

interface LiveSource {
  /** Returns the nodes of the current login. */
  readonly getNodes: () => Nodes
  readonly codec: Codec
  readonly request: Request
  /** Contains the value while it has subscribers. */
  readonly subscribed: Set<LiveValue>
}

/**
 * A stream's first position includes every command that was confirmed before its request. So `sync` only
 * opens the stream again, from its last position.
 */
class LiveValue implements Live<unknown> {
  readonly #source: LiveSource
  readonly #listeners = new Set<() => void>()
  #snapshot: LiveSnapshot<unknown> = empty
  #position: string | undefined
  #stream = new AbortController()
  /** Number of pauses after errors since the last result. */
  #pauses = 0
  /** The calls of `sync` that the current request serves; `null` once that request has its first result. */
  #served: (() => void)[] | null = null
  /** The calls of `sync` that need a later request. */
  readonly #waiting: (() => void)[] = []

  constructor(source: LiveSource) {
    this.#source = source
  }

  readonly getSnapshot = (): LiveSnapshot<unknown> => this.#snapshot

  readonly getServerSnapshot = (): LiveSnapshot<unknown> => empty

  readonly subscribe = (listener: () => void): (() => void) => {
    const { subscribed } = this.#source
    // One function may be subscribed twice.
    const notify = (): void => listener()
    this.#listeners.add(notify)
    if (!subscribed.has(this)) this.open()
    subscribed.add(this)
    return () => {
      this.#listeners.delete(notify)
      // React unsubscribes and subscribes again within one task, in StrictMode and when a component replaces
      // another.
      queueMicrotask(() => this.#listeners.size === 0 && this.#close())
    }
  }

  sync(): Promise<void> | undefined {
    const isFeed = this.#snapshot.url !== undefined && this.#position === undefined
    if (isFeed) return undefined
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      // Frequent calls must not abort each request before it has a result.
      if (this.#served === null) this.open()
    })
  }

  open(): void {
    this.#stream.abort()
    this.#stream = new AbortController()
    void this.#read(this.#stream.signal)
  }

  #close(): void {
    this.#source.subscribed.delete(this)
    this.clear()
  }

  /** Closes the stream, and forgets its result and position. Calls no listener. */
  clear(): void {
    this.#stream.abort()
    this.#snapshot = empty
    this.#position = undefined
    this.#pauses = 0
    for (const resolve of [...(this.#served?.splice(0) ?? []), ...this.#waiting.splice(0)]) resolve()
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { getNodes, codec, request } = this.#source
    const nodes = getNodes()
    const markLost = (): void => {
      if (!signal.aborted) this.#publish({ ...this.#snapshot, isLive: false })
    }
    let timer: ReturnType<typeof setTimeout> | undefined
    const next = (position: string | undefined): Request => {
      this.#served = [...(this.#served ?? []), ...this.#waiting.splice(0)]
      // The value stays live while `sync` or a new token reopens its stream, but not for longer than a stream
      // may be silent.
      timer ??= setTimeout(markLost, nodes.silenceMs)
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
      for await (const batch of readBatches({ nodes, codec }, next, options)) {
        throwIfAborted(signal)
        if (batch === null) continue
        clearTimeout(timer)
        timer = undefined
        const value = applyBatch(this.#snapshot.value, batch, codec)
        this.#pauses = 0
        this.#accept({ value, isLive: true, error: undefined, url: batch.url }, batch.position)
      }
    } catch (cause) {
      clearTimeout(timer)
      if (signal.aborted) return
      const error =
        cause instanceof ServiceError ? cause : new ServiceError('unexpected-response', `${cause}`, { cause })
      this.#accept({ ...empty, error }, undefined)
      if (nodes.closed.aborted) return
      await pause(withJitter(backoffMs(backoff, this.#pauses + 1)), { signal })
      if (signal.aborted) return
      this.#pauses += 1
      this.open()
    }
  }

  #accept(snapshot: LiveSnapshot<unknown>, position: string | undefined): void {
    this.#position = position
    for (const resolve of this.#served ?? []) resolve()
    this.#served = null
    if (this.#waiting.length > 0) this.open()
    this.#publish(snapshot)
  }

  #publish(snapshot: LiveSnapshot<unknown>): void {
    const fields = Object.keys(snapshot) as (keyof typeof snapshot)[]
    if (fields.every((name) => Object.is(snapshot[name], this.#snapshot[name]))) return
    this.#snapshot = snapshot
    this.notify()
  }

  notify(): void {
    for (const listener of this.#listeners) {
      try {
        listener()
      } catch (error) {
        // As with an `EventTarget`, the error is uncaught, and the other listeners still run.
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

/**
 * Returns the value after a batch. An unchanged value or row keeps its identity, also if the watch starts
 * over.
 */
function applyBatch(before: unknown, batch: Batch, codec: Codec): unknown {
  const format = (value: unknown): string => JSON.stringify(codec.encode(value))
  const reuse = (old: unknown, value: unknown): unknown => (format(old) === format(value) ? old : value)
  if (!hasRows(batch)) {
    const last = batch.items.at(-1)
    if (last === undefined) return before
    return last.name === 'item' ? last.data : reuse(before, last.data)
  }
  const rows = before instanceof SortedRows ? before : SortedRows.empty
  const changes = new Map<string, unknown>()
  if (batch.isWhole) for (const key of rows.keys()) changes.set(key, undefined)
  for (const { key, after } of batch.items.map(({ data }) => data as Change)) {
    const old = rows.get(key)
    changes.set(key, old === undefined || after === undefined ? after : reuse(old, after))
  }
  return rows.with(changes)
}

const byKey = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1)

/** A reviver with which the order of an object's fields does not matter. */
const sortFields = (_: string, value: unknown): unknown =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).sort(byKey))
    : value
