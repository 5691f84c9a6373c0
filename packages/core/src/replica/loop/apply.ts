// Applies committed log entries to the replicated state. For each run of entries that the engine commits,
// loop.ts creates an `Applier`, which passes them to `ReplicatedState` one by one and collects what the
// replica needs afterwards: the outcomes of its own commands for the waiting callers, the digests that
// replicas compare to detect divergence, and a progress report for the engine.
//
// After a restart, replay.ts uses the same class to rebuild the state from the stored log. The reducers
// themselves are called in machine/run/application-state.ts.

import type { Pacer, Steps } from '../../machine/run/pacer.ts'
import type { CommandOutcome } from '../../machine/run/responses.ts'
import type { Applied, ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { EntryBody, Index } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { isDigestIndex, isFrequentDigestDue } from '../../protocol/digests.ts'
import type { AppliedInput, DigestSeries, InputOf } from '../../protocol/input.ts'
import type { State } from '../../protocol/state.ts'
import type { DigestBudget } from './digest-budget.ts'
import type { IncomingSnapshot } from './snapshots.ts'

/** The parts of a running replica that decide on frequent digests. */
interface Running {
  readonly state: State
  readonly budget: DigestBudget
}

export class Applier {
  /** Outcomes of this replica's own commands. */
  outcomes: CommandOutcome[] = []

  /** For each outcome, how long its reducer took; `undefined` if it did not run. */
  costsMs: (number | undefined)[] = []

  /** Digests of the state at the entries where replicas compare them. */
  digests: InputOf<'digest'>[] = []

  readonly #replicated: ReplicatedState
  readonly #self: Incarnation
  readonly #running: Running | null
  #completedNumbers: number[] = []

  /**
   * The lowest number of a command that was skipped because an earlier one is missing, and that must
   * therefore be resent (R10.5); 0 if there is none.
   */
  #firstPassedOver = 0

  /**
   * @param self the incarnation whose outcomes are collected
   * @param running `null` during a replay
   */
  constructor(replicated: ReplicatedState, self: Incarnation, running: Running | null) {
    this.#running = running
    this.#replicated = replicated
    this.#self = self
  }

  /** Applies one entry, yielding whenever `pacer` calls for a pause. */
  *apply(index: Index, body: EntryBody, pacer: Pacer): Steps<Applied> {
    const previousTimeMs = this.#replicated.timeMs
    const applied = yield* this.#replicated.applyInSteps(index, body, this.#self, pacer)

    // Costs are matched to outcomes by position. In the rare case that an entry starts with commands that
    // were already applied (R10.5), the positions shift and the costs are attributed to neighboring commands.
    for (const [position, outcome] of applied.outcomes.entries()) {
      this.#recordOutcome(outcome, pacer.commandsMs[position])
    }

    const series = this.#findDueDigest(index, body, previousTimeMs)
    if (series !== null) {
      this.digests.push({ type: 'digest', series, index, digest: this.#takeDigest(series) })

      // Charge the digest to the current time slice.
      pacer.lap()
    }

    return applied
  }

  /**
   * Replaces the state with a snapshot. Commands that this process is still waiting for may have been applied
   * before the snapshot was taken, so their outcomes are collected from it (R8.7).
   */
  restore(snapshot: IncomingSnapshot): void {
    this.#replicated.restoreFrom(snapshot.decoder)

    for (const outcome of this.#replicated.storedOutcomes(this.#self)) {
      this.#recordOutcome(outcome)
    }
  }

  /** Builds the progress report for the engine. */
  appliedInput(): AppliedInput {
    const { index, openCommandsMax, timeMs, nextTimerMs, timeOfDay, isUpgradeHeld } = this.#replicated

    return {
      type: 'applied',
      index,
      session: this.#replicated.session(this.#self),
      completed: this.#completedNumbers,
      firstPassedOver: this.#firstPassedOver,
      openCommandsMax,
      timeMs,
      nextTimerMs,
      timeOfDay,
      isUpgradeHeld,
    }
  }

  /** Discards the results collected so far, so that they are not reported again after a pause. */
  clear(): void {
    this.outcomes = []
    this.costsMs = []
    this.digests = []
    this.#completedNumbers = []
    this.#firstPassedOver = 0
  }

  /** Returns the series whose digest follows the entry that was just applied, if any (R13.1). */
  #findDueDigest(index: Index, body: EntryBody, previousTimeMs: number): DigestSeries | null {
    const { timeMs } = this.#replicated
    if (isDigestIndex(index, body, previousTimeMs, timeMs)) return 'regular'
    if (this.#running === null) return null

    const { state, budget } = this.#running
    return isFrequentDigestDue(state, budget.frequentIntervalMs, previousTimeMs, timeMs) ? 'frequent' : null
  }

  #takeDigest(series: DigestSeries): number {
    const takeDigest = (): number => this.#replicated.digest()
    return this.#running === null ? takeDigest() : this.#running.budget.measure(series, takeDigest)
  }

  #recordOutcome(outcome: CommandOutcome, costMs?: number): void {
    const { number, type } = outcome

    // The engine reports the commands of an expired session itself.
    if (type === 'expired') return

    if (type === 'passed-over') {
      const isLowest = this.#firstPassedOver === 0 || number < this.#firstPassedOver
      if (isLowest) this.#firstPassedOver = number
      return
    }

    this.#completedNumbers.push(number)
    this.outcomes.push(outcome)
    this.costsMs.push(costMs)
  }
}
