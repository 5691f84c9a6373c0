// A machine that stores seats in a `Table`, and a replicated state that applies the commands of process 1.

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

/**
 * A function that the command `act` runs. Commands cannot contain functions, so `act` gets an index in
 * `acts`.
 */
export type Act = (state: DraftState<Box>, context: Context) => unknown
export const acts: Act[] = []

export const seat = (holder: string): Seat => ({ holder, tags: [] })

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

  submit(...sent: readonly Submitted[]): Applied {
    return this.applyCommands(sent)
  }

  sell(...seats: readonly string[]): Applied {
    return this.submit(...seats.map((name): Submitted => ['sell', { seat: name, holder: `of ${name}` }]))
  }

  /**
   * Applies one command that runs all these functions. Returns the result of the last function, or the
   * outcome if the command is rejected. Throws an error if the command fails.
   */
  act(...steps: readonly Act[]): unknown {
    const index = acts.push((state, context) => steps.map((act) => act(state, context)).at(-1)) - 1
    const [outcome] = throwFailure(this.submit(['act', index])).outcomes
    return outcome?.type === 'result' ? outcome.result : outcome
  }
}
