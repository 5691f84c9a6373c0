// Wakes the requests that wait for a change. Thousands may wait, so an event of the machine wakes only those that have
// named one of its topics. If events were missed, for example because the replica received a snapshot, all are woken.

import { type EmittedStream, QuorateError, type Replica } from '@quorate/core'

/** Receives an event, or `null` if events were missed. */
export type Listener<Event> = (event: Event | null) => void

export class Topics<Event = unknown> {
  readonly #replica: Replica
  readonly #topicsOf: ((event: Event) => readonly string[]) | undefined
  readonly #report: (error: Error) => void
  readonly #listeners = new Map<string, Set<Listener<Event>>>()
  readonly #unsubscribe: () => void
  #events: EmittedStream | undefined
  #isClosed = false

  /** @param report receives the errors of `topicsOf` and of listeners. Other listeners must not suffer from them */
  constructor(
    replica: Replica,
    topicsOf: ((event: Event) => readonly string[]) | undefined,
    report: (error: Error) => void,
  ) {
    this.#report = report
    this.#replica = replica
    this.#topicsOf = topicsOf
    this.#unsubscribe = replica.on('current', () => this.#notifyMissed())
    if (topicsOf !== undefined) void this.#listen(topicsOf)
  }

  /**
   * Calls the listener for each event with this topic. Returns a function that unsubscribes it.
   *
   * @throws {TypeError} the service has no `topics`
   */
  subscribe(topic: string, listener: Listener<Event>): () => void {
    if (this.#topicsOf === undefined)
      throw new TypeError(`To wait for the topic '${topic}', give defineService the option topics`)
    const listeners = this.#listeners.get(topic) ?? new Set()
    this.#listeners.set(topic, listeners.add(listener))
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(topic)
    }
  }

  /** Stops reading the machine's events. */
  close(): void {
    this.#isClosed = true
    this.#unsubscribe()
    void this.#events?.return?.()
  }

  async #listen(topicsOf: (event: Event) => readonly string[]): Promise<void> {
    while (!this.#isClosed && this.#replica.status.ended === null) {
      const events = this.#replica.events()
      this.#events = events
      try {
        for await (const { event } of events) this.#dispatch(event as Event, topicsOf)
      } catch (error) {
        // `Overloaded` means that too many events arrived together, and some were dropped. Start over.
        if (!(error instanceof QuorateError) || error.code !== 'Overloaded') throw error
      }
      this.#notifyMissed()
    }
  }

  #dispatch(event: Event, topicsOf: (event: Event) => readonly string[]): void {
    try {
      for (const topic of topicsOf(event)) this.#notify(this.#listeners.get(topic) ?? [], event)
    } catch (cause) {
      this.#report(new Error("The service's function topics has failed", { cause }))
      // The event may concern any listener.
      this.#notifyMissed()
    }
  }

  #notifyMissed(): void {
    for (const listeners of this.#listeners.values()) this.#notify(listeners, null)
  }

  #notify(listeners: Iterable<Listener<Event>>, event: Event | null): void {
    const report = (cause: unknown): void =>
      this.#report(new Error('The listener of a topic has thrown an error', { cause }))
    for (const listener of listeners) runGuarded(() => listener(event), report)
  }
}

/** Runs a callback of a service. Neither its error nor its rejected promise may stop the node, or other callbacks. */
export function runGuarded(callback: () => unknown, report: (error: unknown) => void): void {
  try {
    const result = callback()
    if (result instanceof Promise) result.catch(report)
  } catch (error) {
    report(error)
  }
}
