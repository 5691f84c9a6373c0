// A fixture for testing tables inside a replicated state. The machine stores seats in a `Table`, and
// `BoxOffice.act` lets a test run any code as if it were a reducer.

import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { DraftState, StateOf } from '../define/machine.ts'
import type { Context } from '../define/reducer-context.ts'
import { process as member, type Submitted, throwFailure, view } from '../machine.test-support.ts'
import type { Applied } from '../state/replicated-state.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { Table } from './table.ts'

export interface Seat {
  holder: string
  readonly tags: string[]
  at?: Date
}

export interface Box {
  readonly seats: Table<Seat>
  sold: number
  other?: unknown
  list: unknown[]
}

/** A function that `act` runs. Commands cannot contain functions, so `act` gets an index in `acts`. */
export type Act = (state: DraftState<Box>, context: Context) => unknown
export const acts: Act[] = []

export const seat = (holder: string): Seat => ({ holder, tags: [] })

/** A sale to `nobody` is rejected only after the writes, so that they must be rolled back. */
function sell(state: DraftState<Box>, input: { seat: string; holder: string }): number {
  state.sold += 1
  state.seats.set(input.seat, seat(input.holder))
  if (input.holder === 'nobody') throw new Rejection('nobody')
  return state.seats.size
}

export const box = defineMachine({
  name: 'box',
  version: 1,
  initial: (): Box => ({ list: [], seats: new Table([['z9', seat('house')]]), sold: 0 }),
  timers: { sell },
  reducers: { sell, act: (state, index: number, context) => acts[index]?.(state, context) },
  onMembership(state, { joined }) {
    for (const { nodeid } of joined) state.seats.set(`node ${nodeid}`, seat('node'))
  },
})

/** A replicated state in which process 1 has a session, and submits all commands. */
export class BoxOffice extends TestGroup<StateOf<typeof box>> {
  constructor(guard = true) {
    super(box, { guard })
    this.apply(view({ participants: [member(1)], guard }))
  }

  get seats(): Table<Seat> {
    // Tests also try the writes that the type of the state forbids.
    return this.replicated.state.seats as Table<Seat>
  }

  get keys(): string[] {
    return [...this.seats].map(([key]) => key)
  }

  submit(...batch: readonly Submitted[]): Applied {
    return this.applyCommands(batch)
  }

  sell(...seats: readonly string[]): Applied {
    return this.submit(...seats.map((name): Submitted => ['sell', { seat: name, holder: `of ${name}` }]))
  }

  /**
   * Applies one command that runs all these functions. Returns the result of the last function, or the
   * outcome if the command is rejected. Throws an error if the command fails.
   */
  act(...steps: readonly Act[]): unknown {
    const index = acts.length
    acts.push((state, context) => {
      const results = steps.map((step) => step(state, context))
      return results.at(-1)
    })

    const [outcome] = throwFailure(this.submit(['act', index])).outcomes
    return outcome?.type === 'result' ? outcome.result : outcome
  }
}
