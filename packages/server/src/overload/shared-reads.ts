// Limits the reads that only wait for the group, and select nothing. Clients without a token cause them, too:
// with `/healthz`, or with an unknown token. They would otherwise take all the open reads that a replica
// allows.

/** Beyond this number of open reads, further callers share one. */
const openMax = 16

export class SharedReads {
  readonly #start: () => Promise<void>
  /** The oldest comes first. */
  readonly #open = new Set<Promise<void>>()
  #next: Promise<void> | null = null

  constructor(start: () => Promise<void>) {
    this.#start = start
  }

  /**
   * Resolves after a read that has started after this call. If it has to wait for an earlier one, it shares
   * its failure.
   */
  read(): Promise<void> {
    if (this.#next !== null) return this.#next
    const [oldest] = this.#open
    if (oldest === undefined || this.#open.size < openMax) return this.#add()
    const stopSharing = (): void => {
      this.#next = null
    }
    this.#next = oldest.finally(stopSharing).then(() => this.#add())
    return this.#next
  }

  #add(): Promise<void> {
    const read: Promise<void> = this.#start().finally(() => this.#open.delete(read))
    this.#open.add(read)
    return read
  }
}
