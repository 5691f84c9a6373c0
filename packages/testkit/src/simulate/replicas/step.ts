// One step of a replica's engine, as the invariants, the census and the fault model see it.

import type { Ballot, Index, Input, Output, State } from '@quorate/core/internal/simulation'

export interface Step {
  readonly nodeid: number
  readonly before: Before
  readonly input: Input
  readonly state: State
  readonly outputs: readonly Output[]
}

/** Values of the state before a step. Checks compare them with the state after the step. */
export interface Before
  extends Pick<
    State,
    'active' | 'adoptions' | 'blank' | 'group' | 'voters' | 'sawCommit' | 'promised' | 'certain' | 'possible'
  > {
  readonly epoch: Ballot
  readonly last: Index
  /** True if linearizable reads are open. */
  readonly hasOpenReads: boolean
}
