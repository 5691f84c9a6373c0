// HTTP requests that wait for a change of this replica's state. Each event of the machine wakes the requests that wait
// for it. If events were missed, for example because the replica received a snapshot, all requests are woken. A woken
// request looks at the state to see whether its wait is over.

import { type EmittedStream, QuorateError } from '@quorate/core'
import type { ServiceNode } from '@quorate/server'
import type { LockEvent } from '../machine/events.ts'
import type { LockReplica, locks } from '../machine/machine.ts'
import { requestKey } from '../machine/state.ts'

/** A node as the routes of the lock service see it. */
export type LockNode = ServiceNode<typeof locks>

/** Event that an HTTP request can wait for. */
export type Topic = `request ${string}` | `lock ${string}`

export const requestTopic = (session: string, id: string): Topic => `request ${requestKey(session, id)}`

type Wake = () => void
type Listener = (event: LockEvent | null) => void

export class Waits {
  readonly #replica: LockReplica
  readonly #waiting = new Map<Topic, Set<Wake>>()
  /** Listeners by the session whose events they want; those under `null` want all events. */
  readonly #listeners = new Map<string | null, Set<Listener>>()
  readonly #unsubscribe: () => void
  #events: EmittedStream | undefined
  #isClosed = false

  constructor(replica: LockReplica) {
    this.#replica = replica
    this.#unsubscribe = replica.on('current', () => this.#notifyMissed())
    void this.#listen()
  }

  /** Number of waiters, each counted once for each of its topics. */
  get count(): number {
    let count = 0
    for (const wakes of this.#waiting.values()) count += wakes.size
    return count
  }

  /**
   * Calls `look` now and after each event of `topics`, until it returns something other than `undefined`.
   *
   * @returns what `look` returned, or `undefined` if the signal fired first
   * @throws {Error} what `look` throws
   */
  async until<T>(
    topics: readonly Topic[],
    look: () => T | undefined,
    signal: AbortSignal,
  ): Promise<T | undefined> {
    let wake: Wake = () => undefined
    const waiter = (): void => wake()
    for (const topic of topics) add(this.#waiting, topic, waiter)
    signal.addEventListener('abort', waiter)
    try {
      for (;;) {
        const woken = new Promise<void>((resolve) => {
          wake = resolve
        })
        const found = look()
        if (found !== undefined || signal.aborted) return found
        await woken
      }
    } finally {
      signal.removeEventListener('abort', waiter)
      for (const topic of topics) remove(this.#waiting, topic, waiter)
    }
  }

  /**
   * Calls the listener for each event, and with `null` if events were missed. Returns a function that unsubscribes it.
   *
   * @param session limits the events to one session, which saves calls if there are many listeners. Default: all events
   */
  subscribe(listener: Listener, session: string | null = null): () => void {
    add(this.#listeners, session, listener)
    return () => remove(this.#listeners, session, listener)
  }

  /** Stops reading the machine's events. */
  close(): void {
    this.#isClosed = true
    this.#unsubscribe()
    void this.#events?.return?.()
  }

  /** Reads the machine's events until `close` is called or the replica ends. */
  async #listen(): Promise<void> {
    while (!this.#isClosed && this.#replica.status.ended === null) {
      const events = this.#replica.events()
      this.#events = events
      try {
        for await (const { event } of events) this.#notify(event)
      } catch (error) {
        // `Overloaded` means that too many events arrived at once, and some were dropped. Start over.
        if (!(error instanceof QuorateError) || error.code !== 'Overloaded') throw error
      }
      this.#notifyMissed()
    }
  }

  #notify(event: LockEvent): void {
    // The end of a session needs no topic, because each of its requests gets an event.
    if (event.type !== 'session-ended') {
      const topic: Topic =
        event.type === 'changed' ? `lock ${event.lock}` : requestTopic(event.session, event.id)
      for (const wake of this.#waiting.get(topic) ?? []) wake()
    }
    for (const listener of this.#listeners.get(null) ?? []) listener(event)
    if ('session' in event) for (const listener of this.#listeners.get(event.session) ?? []) listener(event)
  }

  #notifyMissed(): void {
    for (const wakes of this.#waiting.values()) for (const wake of wakes) wake()
    for (const listeners of this.#listeners.values()) for (const listener of listeners) listener(null)
  }
}

function add<K, V>(sets: Map<K, Set<V>>, key: K, value: V): void {
  const set = sets.get(key) ?? new Set()
  sets.set(key, set.add(value))
}

function remove<K, V>(sets: Map<K, Set<V>>, key: K, value: V): void {
  const set = sets.get(key)
  set?.delete(value)
  if (set?.size === 0) sets.delete(key)
}
