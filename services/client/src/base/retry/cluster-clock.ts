// Estimates the cluster time, in which the deadlines of commands are expressed (C4.5 in
// docs/internals/calls.md). A wrong estimate is safe, because at worst the group rejects the command.

import { resultOf, ServiceError } from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import type { Request } from '../request.ts'
import type { RetryOptions } from './loop.ts'

/** How long an estimate is used before the cluster time is queried again. */
const estimateTtlMs = 60_000

/** An estimate is also discarded if the host sleeps, or its clock is adjusted, by more than this. */
const clockJumpMsMax = 1_000

const timeRequest: Request = { method: 'POST', path: '/queries/admin/time', body: '', call: {} }

export class ClusterClock {
  readonly #nodes: Nodes
  #syncedAtMs = Number.NEGATIVE_INFINITY

  /** Cluster time minus `performance.now()`. */
  #clusterOffsetMs = 0

  /** The result of `readWallClockOffsetMs` just before the last sync. */
  #wallClockOffsetMs = 0

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /**
   * True if `sync` must be called before the estimate is used.
   *
   * A sleep has to be detected before a command is sent. The connection has probably been lost, so the first
   * attempt would leave the command in doubt, after which it could not get a new number and deadline.
   */
  get isStale(): boolean {
    const hasSlept = Math.abs(readWallClockOffsetMs() - this.#wallClockOffsetMs) > clockJumpMsMax
    return hasSlept || performance.now() - this.#syncedAtMs > estimateTtlMs
  }

  /** Converts a time from the clock of `performance.now()`. */
  toClusterTime(localMs: number): number {
    return localMs + this.#clusterOffsetMs
  }

  invalidate(): void {
    this.#syncedAtMs = Number.NEGATIVE_INFINITY
  }

  /** Queries the cluster time, and updates the estimate. */
  async sync(options: RetryOptions): Promise<void> {
    const wallClockOffsetMs = readWallClockOffsetMs()

    try {
      const response = await this.#nodes.ask(timeRequest, options)
      const { nowMs } = resultOf<{ result: { nowMs: number } }>(response).result

      this.#syncedAtMs = performance.now()
      this.#wallClockOffsetMs = wallClockOffsetMs
      this.#clusterOffsetMs = nowMs - this.#syncedAtMs
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error

      // Whatever happened to this query, the command that is waiting for it has not been sent.
      const { code, message, cause, details } = error
      throw new ServiceError(code, message, { outcome: 'unapplied', cause, details })
    }
  }
}

/** This offset grows while the host sleeps, because `performance.now()` stops during that time. */
function readWallClockOffsetMs(): number {
  return Date.now() - performance.now()
}
