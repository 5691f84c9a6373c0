// Coalesces reads that only wait for the group and return no data. Even unauthenticated clients can trigger
// them, through `/healthz` or with an unknown token, and could otherwise use up all the concurrent reads that
// a replica allows.

/** With this many reads in flight, further callers share a single queued read. */
const inFlightMax = 16

export class SharedReads {
  readonly #performRead: () => Promise<void>

  /** Oldest first. */
  readonly #inFlight = new Set<Promise<void>>()

  /** The shared read that will start when the oldest one finishes. */
  #queued: Promise<void> | null = null

  constructor(performRead: () => Promise<void>) {
    this.#performRead = performRead
  }

  /**
   * Resolves when a read that started after this call has finished. If the call is queued behind an earlier
   * read that fails, it fails too.
   */
  read(): Promise<void> {
    if (this.#queued !== null) return this.#queued

    const [oldest] = this.#inFlight
    if (oldest === undefined || this.#inFlight.size < inFlightMax) return this.#startRead()

    // Callers must not join a read that has already started, because it could miss the latest commands.
    const stopSharing = (): void => {
      this.#queued = null
    }
    this.#queued = oldest.finally(stopSharing).then(() => this.#startRead())
    return this.#queued
  }

  #startRead(): Promise<void> {
    const read: Promise<void> = this.#performRead().finally(() => this.#inFlight.delete(read))
    this.#inFlight.add(read)
    return read
  }
}
