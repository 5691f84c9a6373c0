// Hands an order to force the group (see force.ts) to the replica, and waits for the outcome.
//
// `replica.admin.force` returns no result, so the outcome has to be inferred from the replica's events. Some
// events are ambiguous, because they may come from a round that started before the order: a quorum in the old
// generation, or the same kind of obstacle as before. These only count after a grace period, during which the
// round that carries out the order may still succeed.

import { type ForceOrder, type Obstacle, QuorateError, type Replica, type ReplicaStatus } from '@quorate/core'
import { RequestError } from '../../errors.ts'

const gracePeriodMs = 2_000

/** The parts of a replica that are needed to force it. */
export interface ForcedReplica extends Pick<Replica, 'on' | 'status'> {
  readonly admin: Pick<Replica['admin'], 'force'>
}

/** The replica has a quorum, is blocked by an obstacle, or has reached the deadline with neither. */
export type Outcome = 'quorum' | Obstacle | 'undecided'

/** @throws {RequestError} `bad-request` if the replica rejects the order as invalid */
export async function submitOrder(
  replica: ForcedReplica,
  order: ForceOrder,
  deadlineMs: number,
): Promise<Outcome> {
  let watcher: OutcomeWatcher | undefined

  try {
    return await new Promise<Outcome>((resolve) => {
      watcher = new OutcomeWatcher(replica, deadlineMs, resolve)
      replica.admin.force(order)
    })
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'BadOption') {
      throw new RequestError(400, 'bad-request', error.message)
    }
    throw error
  } finally {
    watcher?.close()
  }
}

/** Calls `resolve` when an event is conclusive. It must be created before the replica receives the order. */
class OutcomeWatcher {
  readonly #replica: ForcedReplica
  readonly #initialStatus: ReplicaStatus
  readonly #resolve: (outcome: Outcome) => void
  readonly #cleanups: (() => void)[]

  /**
   * The order's progress, as far as the replica's events show it.
   *
   * - `waiting`: no round has reported a result, so any obstacle in the status predates the order.
   * - `blocked`: a round has failed.
   * - `installed`: the replica has started to catch up, so another node may already be in the new generation.
   *   An obstacle then no longer proves that nothing was forced.
   */
  #progress: 'waiting' | 'blocked' | 'installed' = 'waiting'

  constructor(replica: ForcedReplica, deadlineMs: number, resolve: (outcome: Outcome) => void) {
    this.#replica = replica
    this.#resolve = resolve
    this.#initialStatus = replica.status
    this.#cleanups = [
      replica.on('quorum', () => this.#onQuorum()),
      replica.on('no-quorum', ({ obstacle }) => this.#onNoQuorum(obstacle)),
      replica.on('catching-up', () => {
        this.#progress = 'installed'
      }),
    ]

    this.#schedule(deadlineMs, () => this.#resolve(this.#findRejection() ?? 'undecided'))
  }

  close(): void {
    for (const cleanup of this.#cleanups) cleanup()
  }

  #onQuorum(): void {
    if (this.#replica.status.generation !== this.#initialStatus.generation) {
      this.#resolve('quorum')
      return
    }

    this.#schedule(gracePeriodMs, () => {
      if (this.#replica.status.primary) this.#resolve('quorum')
    })
  }

  #onNoQuorum(obstacle: Obstacle | null): void {
    // Without an obstacle, the event only means that no epoch has started yet.
    if (obstacle === null || this.#progress === 'installed') return
    this.#progress = 'blocked'

    if (obstacle.reason !== this.#initialStatus.obstacle?.reason) {
      this.#resolve(obstacle)
      return
    }

    this.#schedule(gracePeriodMs, () => {
      // If the obstacle is gone, keep waiting: the replica may still reach a quorum, for example in a new
      // view.
      const remaining = this.#findRejection()
      if (remaining !== null) this.#resolve(remaining)
    })
  }

  #findRejection(): Obstacle | null {
    return this.#progress === 'blocked' ? this.#replica.status.obstacle : null
  }

  #schedule(delayMs: number, callback: () => void): void {
    const timer = setTimeout(callback, delayMs)
    this.#cleanups.push(() => clearTimeout(timer))
  }
}
