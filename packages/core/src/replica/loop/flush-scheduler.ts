// Decides when the loop sends and stores what it has held back.
//
// The protocol's own messages are urgent, because other replicas may be waiting for them, so they go out in a
// microtask. The application's calls wait until the end of the current turn of the event loop, which lets the
// commands from all of its connections share one log entry.

type Defer = (callback: () => void) => unknown

export class FlushScheduler {
  readonly #flush: () => void

  /** The scheduling functions through which a flush is already pending. */
  readonly #pending = new Set<Defer>()

  constructor(flush: () => void) {
    this.#flush = flush
  }

  flushInMicrotask(): void {
    this.#scheduleOnce(queueMicrotask)
  }

  flushAtEndOfTurn(): void {
    this.#scheduleOnce(setImmediate)
  }

  #scheduleOnce(defer: Defer): void {
    if (this.#pending.has(defer)) return

    this.#pending.add(defer)
    defer(() => {
      this.#pending.delete(defer)
      this.#flush()
    })
  }
}
