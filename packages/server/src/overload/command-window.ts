// Limits the work that clients have in the log ahead of a renewal. The replicas apply all commands in one order. So if a
// node submitted 500 commands of 25 ms each, no lease could be renewed for 12 s. Further commands wait here instead, where
// their clients take turns.
//
// A command's cost is known only afterwards. So the window grows as that of TCP does, and shrinks while it is not used.

import { QuorateError, type Replica } from '@quorate/core'

/** The open commands of a node should take no longer to apply than this, in milliseconds. */
const workMsMax = 250

/** Number of commands that a quiet node submits concurrently. Their cost is not known, and all nodes may do so at once. */
const firstSize = 4

/** The cost is measured at most this often, and the use of the window once in each period. In milliseconds. */
const everyMs = { sample: 20, period: 1_000 }

interface Waiter {
  resolve(): void
  reject(error: Error): void
}

export class CommandWindow {
  readonly #replica: Pick<Replica, 'status'>
  /** By client. The first is next. */
  readonly #waiting = new Map<string, Waiter[]>()
  #open = 0
  #size = firstSize
  #period = { endMs: 0, openMax: 0 }
  #sample = { atMs: 0, appliedCommands: 0, applyingMs: 0 }
  /** The size that the last measured cost allows. */
  #sizeMax = Number.POSITIVE_INFINITY

  constructor(replica: Pick<Replica, 'status'>) {
    this.#replica = replica
  }

  /**
   * Takes a place for a command. Call `leave` when it has its outcome.
   *
   * @returns `null` if there is room now. Otherwise a promise, which rejects with a `QuorateError` if the group stalls
   */
  enter(client: string): Promise<void> | null {
    this.#shrinkIfUnused()
    if (this.#open < this.#size && this.#waiting.size === 0) return this.#admit()
    const queue = this.#waiting.get(client) ?? []
    this.#waiting.set(client, queue)
    return new Promise((resolve, reject) => queue.push({ resolve, reject }))
  }

  /** @param error the reason if the command has failed */
  leave(error?: unknown): void {
    this.#open -= 1
    this.#measure()
    // The waiting commands would fail one window after the other. Their clients can ask another node instead.
    if (
      error instanceof QuorateError &&
      ['DeadlineExceeded', 'NoQuorum', 'Closed', 'Stopped'].includes(error.code)
    ) {
      const unsent = new QuorateError(error.code, error.message, { outcome: 'unapplied' })
      for (const waiter of [...this.#waiting.values()].flat()) waiter.reject(unsent)
      this.#waiting.clear()
    }
    this.#size = Math.min(this.#size + (this.#waiting.size > 0 ? 1 : 0), this.#sizeMax)
    for (const [client, queue] of this.#waiting) {
      if (this.#open >= this.#size) return
      this.#admit()
      queue.shift()?.resolve()
      this.#waiting.delete(client)
      if (queue.length > 0) this.#waiting.set(client, queue)
    }
  }

  #admit(): null {
    this.#open += 1
    this.#period.openMax = Math.max(this.#period.openMax, this.#open)
    return null
  }

  #shrinkIfUnused(): void {
    const nowMs = performance.now()
    const { endMs, openMax } = this.#period
    if (nowMs < endMs) return
    const used = Math.max(this.#open, nowMs < endMs + everyMs.period ? openMax : 0)
    this.#size = Math.min(Math.max(firstSize, Math.min(this.#size, 2 * used)), this.#sizeMax)
    this.#period = { endMs: nowMs + everyMs.period, openMax: this.#open }
  }

  #measure(): void {
    const atMs = performance.now()
    const before = this.#sample
    if (atMs < before.atMs + everyMs.sample) return
    const { appliedCommands, applyingMs } = this.#replica.status
    if (appliedCommands === before.appliedCommands) return
    const costMs = (applyingMs - before.applyingMs) / (appliedCommands - before.appliedCommands)
    this.#sample = { atMs, appliedCommands, applyingMs }
    this.#sizeMax = costMs > 0 ? Math.max(1, Math.floor(workMsMax / costMs)) : Number.POSITIVE_INFINITY
  }
}
