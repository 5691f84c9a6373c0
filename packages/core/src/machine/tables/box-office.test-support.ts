// A machine that stores seats in a `Table`, and a replicated state that applies the commands of process 1.

import { Rejection } from '../../errors.ts'
import type { EntryBody } from '../../model/entry.ts'
import { type DraftState, defineMachine, type StateOf } from '../define/define-machine.ts'
import {
  commands,
  incarnation,
  process as member,
  type Submitted,
  throwFailure,
  view,
} from '../machine.test-support.ts'
import type { Context } from '../run/context.ts'
import { type Applied, ReplicatedState } from '../state/replicated-state.ts'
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

/** A function that the command `act` runs. Commands cannot contain functions, so `act` gets an index in `acts`. */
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
  reducers: { sell, act: (state, place: number, context) => acts[place]?.(state, context) },
  onMembership(state, { joined }) {
    for (const { nodeid } of joined) state.seats.set(`node ${nodeid}`, seat('node'))
  },
})

export class BoxOffice {
  readonly replicated: ReplicatedState<StateOf<typeof box>>
  #next = 1

  constructor(guard = true) {
    this.replicated = new ReplicatedState(box, { guard })
    this.apply(view({ participants: [member(1)], guard }))
  }

  get seats(): Table<Seat> {
    // Tests also try the writes that the type of the state forbids.
    return this.replicated.state.seats as Table<Seat>
  }

  get keys(): string[] {
    return [...this.seats].map(([key]) => key)
  }

  apply(body: EntryBody): Applied {
    return this.replicated.apply(this.replicated.index + 1, body, incarnation(1))
  }

  submit(...sent: readonly Submitted[]): Applied {
    const applied = this.apply(commands(sent, { first: this.#next, lowest: this.#next }))
    this.#next += sent.length
    return applied
  }

  sell(...seats: readonly string[]): Applied {
    return this.submit(...seats.map((name): Submitted => ['sell', { seat: name, holder: `of ${name}` }]))
  }

  /**
   * Applies one command that runs all these functions. Returns the result of the last function, or the outcome
   * if the command is rejected. Throws an error if the command fails.
   */
  act(...all: readonly Act[]): unknown {
    const place = acts.push((state, context) => all.map((act) => act(state, context)).at(-1)) - 1
    const [outcome] = throwFailure(this.submit(['act', place])).outcomes
    return outcome?.type === 'result' ? outcome.result : outcome
  }
}
