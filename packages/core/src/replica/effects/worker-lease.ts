// The deadlines that follow from a worker's lease. A worker holds one lease for all of its effects, and the
// group reassigns them when it expires (R14.2). Because a worker that is cut off will not hear of this, it
// uses its own clock to stop early enough (R14.3):
//
//   lease renewed       abort signals fire       all work has stopped       effects are reassigned
//   |--- working time --|--- windDownMs ---------|--- clock margin ---------|

import type { Effects, RegisteredWorker } from '../../machine/effects/effects.ts'
import type { Incarnation } from '../../model/identity.ts'
import { leapMsMax } from '../../protocol/time.ts'

export interface WorkerLeaseOptions {
  effects(): Effects
  self(): Incarnation

  /** Returns this replica's estimate of the current cluster time. */
  clusterTimeMs(): number
}

/** How long handlers and their child processes get to stop when the lease cannot be renewed. */
export const windDownMs = 2000

/** The lease is renewed when this fraction of the working time is left. */
const fractionLeftAtRenewal = 2 / 3

export class WorkerLease {
  readonly #options: WorkerLeaseOptions

  constructor(options: WorkerLeaseOptions) {
    this.#options = options
  }

  /** Returns the time until all work must have stopped, or 0 if this process has no effects. */
  remainingMs(): number {
    const worker = this.#options.effects().worker(this.#options.self())
    if (worker === undefined || worker.keys.length === 0) return 0

    return worker.leaseEndMs - clockMarginMs(worker) - this.#options.clusterTimeMs()
  }

  /** Returns the time until the abort signals must fire. */
  untilAbortMs(): number {
    return this.remainingMs() - windDownMs
  }

  /** Returns the time until the lease needs renewal, which is infinite while the worker has no effects. */
  untilRenewalMs(worker: RegisteredWorker | undefined): number {
    if (worker === undefined || worker.keys.length === 0) return Number.POSITIVE_INFINITY

    const workingTimeMs = leaseTtlMs(worker) - clockMarginMs(worker) - windDownMs
    return this.untilAbortMs() - fractionLeftAtRenewal * workingTimeMs
  }
}

/**
 * Returns how far a cut-off process's estimate of cluster time can fall behind (R14.4). Another member's
 * clock can jump forward by `leapMsMax` (R11.9), and a tenth of the TTL covers clock speeds that differ by up
 * to 8% (R11.7).
 */
function clockMarginMs(worker: RegisteredWorker): number {
  return leapMsMax + leaseTtlMs(worker) / 10
}

function leaseTtlMs({ leaseStartMs, leaseEndMs }: RegisteredWorker): number {
  return leaseEndMs - leaseStartMs
}
