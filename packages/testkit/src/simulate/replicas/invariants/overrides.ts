// Checks that a replica gives up its generation only on an operator's order (I12).
//
// Each order to force a round starts a new generation. That generation covers the generations that took part
// in the round, and everything that they covered in turn. A replica may move only to a generation that covers
// its own. We derive this relation from the orders themselves, instead of trusting what the generations
// record (R5.50).

import { noBallot, type State } from '@quorate/core/internal/simulation'
import type { Step } from '../step.ts'
import { Violation } from '../violation.ts'
import { ballotKey } from './promises.ts'

type Round = NonNullable<State['round']>

const firstGeneration = ballotKey(noBallot)

export class Overrides {
  /** The generations that each forced generation covers, including itself. */
  readonly #coverage = new Map<string, ReadonlySet<string>>()

  onStep(step: Step): void {
    for (const output of step.outputs) {
      const isForcedInstall =
        output.type === 'send' && output.message.type === 'install' && output.message.forced
      if (isForcedInstall) this.#onForcedInstall(step)
    }

    this.#checkGenerationChange(step)
  }

  #onForcedInstall({ nodeid, state }: Step): void {
    const round = state.round as Round
    const participants = [firstGeneration, ...listGenerationsInRound(state, round)]
    const coverages = participants.map((generation) => this.#coverageOf(generation))
    const union = new Set(coverages.flatMap((coverage) => [...coverage]))

    // If no generation covers all the others, some are siblings, and only the operator may choose between
    // them.
    const hasSiblings = coverages.every(({ size }) => size < union.size)
    if (hasSiblings && round.force?.logOf === null) {
      throw new Violation(
        'I12',
        `node ${nodeid} has chosen between siblings, although the order names no log`,
      )
    }

    const newGeneration = ballotKey(round.ballot)
    union.add(newGeneration)
    this.#coverage.set(newGeneration, union)
  }

  #checkGenerationChange({ nodeid, before, state }: Step): void {
    if (before.group === state.group || before.group === null || state.group === null) return

    const from = ballotKey(before.group.generation)
    const to = ballotKey(state.group.generation)
    if (!this.#coverageOf(to).has(from)) {
      throw new Violation('I12', `node ${nodeid} has given up generation ${from} for ${to} without an order`)
    }
  }

  #coverageOf(generation: string): ReadonlySet<string> {
    return this.#coverage.get(generation) ?? new Set([firstGeneration, generation])
  }
}

/**
 * Returns the generations of the coordinator and of all replicas that sent a PROMISE, ignoring other groups.
 */
function listGenerationsInRound(coordinator: State, { promises, install }: Round): string[] {
  const promisedGroups = [...promises.values()].map(({ promise }) => promise.group)

  const generations: string[] = []
  for (const group of [coordinator.group, ...promisedGroups]) {
    if (group !== null && group.random === install?.group.random)
      generations.push(ballotKey(group.generation))
  }
  return generations
}
