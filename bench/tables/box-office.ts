// The state of one replica, with one table. Log entries are applied to it directly, without a group.

import { type Incarnation, Table } from '@quorate/core'
import {
  defineMachine,
  type EntryBody,
  encodeCommand,
  noBallot,
  ReplicatedState,
} from '@quorate/core/internal/simulation'
import { keyOf, type Seat, seatOf } from '../support/seats.ts'

interface Span {
  readonly from: number
  readonly count: number
}

const machine = defineMachine({
  name: 'box-office',
  version: 1,
  initial: () => ({ seats: new Table<Seat>(), sold: 0 }),
  reducers: {
    sell(state, { place, seat }: { place: number; seat: Seat }) {
      state.seats.set(keyOf(place), seat)
      state.sold += 1
    },
    fill(state, { from, count }: Span) {
      for (let place = from; place < from + count; place++) state.seats.set(keyOf(place), seatOf(place))
    },
  },
})

const origin = 1 as Incarnation

export class BoxOffice {
  /** Without the determinism guard, as in production. */
  readonly replicated = new ReplicatedState(machine, { guard: false })
  #number = 1

  begin(): this {
    const member = { nodeid: 1, pid: 1, incarnation: origin }
    this.#apply({
      type: 'view',
      ballot: { number: 1, nodeid: 1, incarnation: origin },
      group: { random: 1, generation: noBallot, replaced: [] },
      voters: { nodeids: [1], policy: 'majority' },
      participants: [{ ...member, role: 'voter', storeId: 1 as never }],
      members: [member],
      left: [],
      versions: { protocol: 1, machine: 1, names: [] },
      timeMs: 1,
      clocks: [],
      guard: false,
    })
    return this
  }

  /** Sets `count` entries of the table with one command. */
  fill(from: number, count: number): void {
    this.#applyCommands([encodeCommand('fill', { from, count })])
  }

  /** Sets `count` entries of the table, each with a command of its own. */
  sell(from: number, count: number): void {
    const sold = Array.from({ length: count }, (_, at) => ({ place: from + at, seat: seatOf(from + at) }))
    this.#applyCommands(sold.map((input) => encodeCommand('sell', input)))
  }

  #applyCommands(commands: readonly Uint8Array[]): void {
    const first = this.#number
    this.#number += commands.length
    const numbers = { session: 1, first, count: commands.length, lowest: first }
    this.#apply({ type: 'commands', origin, ...numbers, timeMs: 1, commands: Buffer.concat(commands) })
  }

  #apply(body: EntryBody): void {
    this.replicated.apply(this.replicated.index + 1, body, origin)
  }
}
