// A replicated state that reports each entry that it applies. Unlike our own test machine, a user's machine
// does not tell the simulator which commands it has applied, so we derive that from the outcomes stored in
// the sessions.

import {
  type EntryBody,
  type HistoryLog,
  type Index,
  type Machine,
  ReplicatedState,
} from '@quorate/core/internal/simulation'
import type { SubmitResult } from './open-requests.ts'

/** The outcome of a command to which the machine responded with a result or a rejection. */
export type MachineResponse = Extract<SubmitResult, { type: 'result' | 'rejected' }>

export interface AppliedEntry {
  readonly index: Index
  readonly states: readonly [before: unknown, after: unknown]
  readonly body: EntryBody

  /** Responses to the entry's commands, except for duplicates that an earlier entry already applied. */
  readonly responses: readonly MachineResponse[]

  readonly hasFiredTimers: boolean
}

export function isMachineResponse(outcome: SubmitResult): outcome is MachineResponse {
  return outcome.type === 'result' || outcome.type === 'rejected'
}

export class ObservedState extends ReplicatedState {
  readonly #onApplied: (entry: AppliedEntry) => void

  constructor(machine: Machine, onApplied: (entry: AppliedEntry) => void, history: HistoryLog | null = null) {
    super(machine, { guard: true, history })
    this.#onApplied = onApplied
  }

  override *applyInSteps(
    ...[index, body, self, pacer]: Parameters<ReplicatedState['applyInSteps']>
  ): ReturnType<ReplicatedState['applyInSteps']> {
    const timerDueMs = this.nextTimerMs
    const stateBefore = this.state
    const origin = body.type === 'commands' ? body.origin : self
    const lastNumberBefore = this.storedOutcomes(origin).at(-1)?.number ?? 0

    const result = yield* super.applyInSteps(index, body, self, pacer)

    // `result` has outcomes only for this replica's own commands, so look at the origin's session instead.
    const responses = this.storedOutcomes(origin)
      .filter(isMachineResponse)
      .filter(({ number }) => number > lastNumberBefore)
    const hasFiredTimers = timerDueMs !== null && timerDueMs <= this.timeMs
    this.#onApplied({ index, states: [stateBefore, this.state], body, responses, hasFiredTimers })

    return result
  }
}
