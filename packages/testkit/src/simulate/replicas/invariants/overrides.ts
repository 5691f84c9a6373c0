// I12: a replica gives up its generation only if an operator's order has covered it. The check follows the
// orders themselves, and does not trust what the generations record (R5.50).

import { noBallot, type State } from '@quorate/core/internal/simulation'
import type { Step } from '../step.ts'
import { Violation } from '../violation.ts'
import { keyOf } from './promises.ts'

const first = keyOf(noBallot)

export class Overrides {
  /** By generation: itself, and all generations that operators have given up for it. */
  readonly #covered = new Map<string, ReadonlySet<string>>()

  stepped({ nodeid, before, state, outputs }: Step): void {
    for (const output of outputs) {
      if (output.type === 'send' && output.message.type === 'install' && output.message.forced) {
        this.#noteOrder(nodeid, state)
      }
    }
    if (before.group === state.group || before.group === null || state.group === null) return
    const from = keyOf(before.group.generation)
    const to = keyOf(state.group.generation)
    if (!this.#coveredBy(to).has(from)) {
      throw new Violation('I12', `node ${nodeid} has given up generation ${from} for ${to} without an order`)
    }
  }

  #coveredBy(generation: string): ReadonlySet<string> {
    return this.#covered.get(generation) ?? new Set([first, generation])
  }

  /**
   * An order covers the generations in its round. If it names no log, one of them must already cover the
   * others.
   */
  #noteOrder(nodeid: number, state: State): void {
    const { ballot, force, promises, install } = state.round as NonNullable<State['round']>
    const present = [state, ...[...promises.values()].map(({ promise }) => promise)].flatMap(({ group }) =>
      group !== null && group.random === install?.group.random ? keyOf(group.generation) : [],
    )
    const histories = [first, ...present].map((generation) => this.#coveredBy(generation))
    const covered = new Set(histories.flatMap((history) => [...history]))
    if (force?.logOf === null && histories.every(({ size }) => size < covered.size)) {
      throw new Violation(
        'I12',
        `node ${nodeid} has chosen between siblings, although the order names no log`,
      )
    }
    this.#covered.set(keyOf(ballot), covered.add(keyOf(ballot)))
  }
}
