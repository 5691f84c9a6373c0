// The registry of a client's live values. It shares one value between equal watches, and carries the values
// over when the login changes.

import { pause } from '@quorate/util'
import { type SignalOptions, throwIfAborted } from '../abort.ts'
import { inDoubt } from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import { checkOptions } from '../options.ts'
import type { Request } from '../request.ts'
import type { Codec } from '../values.ts'
import { type Live, LiveValue } from './live.ts'

const instances = new WeakMap<Nodes, LiveValues>()

/** The live values of one client. */
export class LiveValues {
  #nodes: Nodes

  /** The references are weak, because a render may ask for a value and never subscribe to it. */
  readonly #byRequest = new Map<string, WeakRef<LiveValue>>()

  readonly #finalizer = new FinalizationRegistry<string>((key) => {
    // The key may belong to a newer value by now.
    if (this.#byRequest.get(key)?.deref() === undefined) this.#byRequest.delete(key)
  })
  readonly #subscribed = new Set<LiveValue>()

  /** Returns the registry for these nodes, and creates it on first use. */
  static for(nodes: Nodes): LiveValues {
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

    // Clear all values before notifying anyone, because a listener may read any of them.
    for (const value of values) value.clear()
    for (const value of values) value.open()
    for (const value of values) value.notify()
  }

  #attach(nodes: Nodes): void {
    instances.set(nodes, this)
    nodes.closed.addEventListener('abort', () => {
      // Reopening makes each value report the error, and cancels any backoff timer that it is waiting on.
      for (const value of this.#subscribed) value.open()
    })
  }

  /** Returns the same object for equal requests. */
  getOrCreate(request: Request, codec: Codec): Live<unknown> {
    const key = createCacheKey(request, codec)
    const existing = this.#byRequest.get(key)?.deref()
    if (existing !== undefined) return existing

    const value = new LiveValue({ getNodes: () => this.#nodes, codec, request, subscribed: this.#subscribed })
    this.#byRequest.set(key, new WeakRef(value))
    this.#finalizer.register(value, key)
    return value
  }

  /** Waits until all subscribed values are up to date (see `Connection.sync`). */
  async sync(options: SignalOptions = {}): Promise<void> {
    checkOptions(options, { signal: true })
    const { signal } = options
    throwIfAborted(signal)

    const nodes = this.#nodes
    const waiting = new AbortController()
    signal?.addEventListener('abort', () => waiting.abort(), { signal: waiting.signal })

    const synced = Promise.all(Array.from(this.#subscribed, (value) => value.sync()))
    const timeout = pause(nodes.deadlineMs + nodes.extensionMs, { signal: waiting.signal })
    const results = await Promise.race([synced, timeout])
    waiting.abort()

    throwIfAborted(signal)
    if (nodes.closed.aborted) throw inDoubt(nodes.closed.reason)
    if (results === undefined) {
      throw nodes.unavailableError('No node has updated the live values')
    }
  }
}

/** Returns a key that is the same for equal requests, regardless of the order of their input's fields. */
function createCacheKey(request: Request, codec: Codec): string {
  // The brackets make an empty body valid JSON.
  const input: unknown = JSON.parse(`[${request.body}]`, sortFields)
  return JSON.stringify([request.path, input, codec.mediaType])
}

function sortFields(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value

  const fields = Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1))
  return Object.fromEntries(fields)
}
