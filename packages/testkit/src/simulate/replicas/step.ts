// Lets the invariants, the census and the fault model observe a replica's protocol engine. The engine works
// in steps, each of which consumes one input, updates the state in place, and returns a list of outputs.

import type { Ballot, Index, Input, Loop, Output, State } from '@quorate/core/internal/simulation'

export type Message = Extract<Output, { type: 'send' }>['message']
export type InstallMessage = Extract<Message, { type: 'install' }>

export interface Step {
  readonly nodeid: number
  readonly before: StateBefore
  readonly input: Input

  /** The engine's live state, which the next step will change. */
  readonly state: State

  readonly outputs: readonly Output[]
}

/** Values copied from the state before a step, so that observers can tell what the step changed. */
interface StateBefore
  extends Pick<
    State,
    'active' | 'adoptions' | 'blank' | 'group' | 'voters' | 'sawCommit' | 'promised' | 'certain' | 'possible'
  > {
  readonly epoch: Ballot

  /** Index of the last log entry. */
  readonly last: Index

  /** True if any linearizable reads were pending. */
  readonly hasOpenReads: boolean
}

/** Patches the loop's engine to call `onStep` after each step, before the loop acts on the outputs. */
export function observeSteps({ engine }: Loop, nodeid: number, onStep: (step: Step) => void): void {
  const { state } = engine
  const originalStep = engine.step.bind(engine)

  engine.step = (input, nowMs) => {
    const before = captureState(state)
    const outputs = originalStep(input, nowMs)
    onStep({ nodeid, before, input, state, outputs })
    return outputs
  }
}

/** Returns whether the replica adopted an epoch in this step. */
export function hasAdopted({ before, state }: Step): boolean {
  return before.adoptions !== state.adoptions
}

function captureState(state: State): StateBefore {
  return {
    active: state.active,
    adoptions: state.adoptions,
    blank: state.blank,
    group: state.group,
    voters: state.voters,
    sawCommit: state.sawCommit,
    promised: state.promised,
    epoch: state.epoch.ballot,
    certain: state.certain,
    possible: state.possible,
    last: state.log.last,
    hasOpenReads: state.reads.queue.length > 0,
  }
}
