// Counts how replicas catch up. A replica that lacks part of an epoch's log becomes a joiner: it fetches the
// missing entries or a snapshot from another replica, and queues the proposals that arrive in the meantime.

import type { Index, State } from '@quorate/core/internal/simulation'
import type { Statistics } from '../world/statistics.ts'
import type { ReplicaEventKind } from './event-kinds.ts'
import { hasAdopted, type Step } from './step.ts'

/** Follows one process until it next adopts an epoch. */
export class CatchUpCensus {
  readonly #statistics: Statistics<ReplicaEventKind>

  /** Number of views in which the process was a joiner. */
  #viewCount = 0

  /** The latest of these views. Views are compared by identity. */
  #latestView: State['view'] = null

  /** The view of the first progress report. Restoring a snapshot resets it to `null`. */
  #transferStartView: State['view'] = null

  /** True from the arrival of a complete snapshot until the engine learns that it was applied. */
  #isRestoring = false

  #hasUsedSnapshot = false
  #hasQueuedProposals = false
  #hasOverflowed = false

  constructor(statistics: Statistics<ReplicaEventKind>) {
    this.#statistics = statistics
  }

  onStep(step: Step): void {
    const { input, state, outputs } = step

    if (input.type === 'applied' && this.#isRestoring) {
      // The first report after a snapshot lists the commands whose responses came with the snapshot.
      if (input.completed.length > 0) this.#statistics.count('completed by the session table of a snapshot')
      this.#isRestoring = false
    }

    this.#trackJoiner(state)
    for (const output of outputs) {
      if (output.type === 'restore') this.#onRestore(state, output.index)
    }

    if (hasCutTail(step)) this.#statistics.count('tail cut while catching up')
  }

  onProgress(): void {
    this.#transferStartView ??= this.#latestView
    if (this.#transferStartView !== this.#latestView) {
      this.#statistics.count('catch-up continued in a later view')
    }
  }

  onAdopted(): void {
    const wasJoiner = this.#viewCount > 0
    if (wasJoiner) {
      this.#statistics.count(this.#hasUsedSnapshot ? 'joined by a snapshot' : 'joined by entries')
    }

    if (this.#hasQueuedProposals) this.#statistics.count('joined with queued proposals')
    if (this.#viewCount > 1) this.#statistics.count('catch-up through several views')
  }

  #trackJoiner({ joiner, view }: State): void {
    if (joiner === null) return

    if (this.#latestView !== view) this.#viewCount += 1
    this.#latestView = view

    if (joiner.overflowed && !this.#hasOverflowed) this.#statistics.count('queued proposals overflowed')
    this.#hasOverflowed = joiner.overflowed

    if (joiner.queue.length > 0) this.#hasQueuedProposals = true
  }

  #onRestore({ installed }: State, snapshotIndex: Index): void {
    this.#hasUsedSnapshot = true
    this.#isRestoring = true
    this.#transferStartView = null

    if (installed !== null && snapshotIndex > installed.install.base) {
      this.#statistics.count('snapshot beyond the base')
    }
  }
}

/** Returns whether a replica that is outside any epoch has removed acked entries from its log. */
function hasCutTail(step: Step): boolean {
  const { before, state } = step
  const isOutsideEpoch = !before.active && !hasAdopted(step)
  return state.group !== null && isOutsideEpoch && state.possible < before.possible
}
