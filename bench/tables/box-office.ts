// The replicated state for the `tables` benchmark: a box office with one table of seats. Log entries are
// built here and applied directly, so that no networking or consensus is measured.

import { type Incarnation, Table } from '@quorate/core'
import {
  defineMachine,
  type EntryBody,
  encodeCommand,
  protocolVersions,
  ReplicatedState,
} from '@quorate/core/internal/simulation'
import { createSeat, type Seat, seatKey } from '../support/seats.ts'

interface SeatRange {
  readonly from: number
  readonly count: number
}

const machine = defineMachine({
  name: 'box-office',
  version: 1,
  initial: () => ({ seats: new Table<Seat>(), sold: 0 }),
  reducers: {
    sell(state, { index, seat }: { index: number; seat: Seat }) {
      state.seats.set(seatKey(index), seat)
      state.sold += 1
    },

    fill(state, { from, count }: SeatRange) {
      for (let index = from; index < from + count; index++) {
        state.seats.set(seatKey(index), createSeat(index))
      }
    },
  },
})

const origin = 1 as Incarnation

export class BoxOffice {
  /** The determinism guard is off, as in production. */
  readonly replicated = new ReplicatedState(machine, { guard: false })

  #nextCommandNumber = 1

  /** Applies the first log entry, which creates a group with one member. Call this before any command. */
  initialize(): void {
    const member = { nodeid: 1, pid: 1, incarnation: origin }

    this.#apply({
      type: 'view',
      ballot: { number: 1, nodeid: 1, incarnation: origin },
      group: { random: 1, origin: 1, startedMs: 0 },
      voters: { nodeids: [1], policy: 'majority' },
      participants: [{ ...member, role: 'voter', storeId: 1 as never }],
      members: [member],
      left: [],
      versions: { protocol: protocolVersions.highest, machine: 1, names: [] },
      timeMs: 1,
      clocks: [],
      guard: false,
    })
  }

  /** Sets `count` entries of the table with one command. */
  fill(from: number, count: number): void {
    this.#applyCommands([encodeCommand('fill', { from, count })])
  }

  /** Sets `count` entries of the table, each with a separate command. */
  sell(from: number, count: number): void {
    const sales = Array.from({ length: count }, (_, offset) => ({
      index: from + offset,
      seat: createSeat(from + offset),
    }))
    this.#applyCommands(sales.map((input) => encodeCommand('sell', input)))
  }

  #applyCommands(commands: readonly Uint8Array[]): void {
    const first = this.#nextCommandNumber
    this.#nextCommandNumber += commands.length

    this.#apply({
      type: 'commands',
      origin,
      session: 1,
      first,
      count: commands.length,
      lowest: first,
      timeMs: 1,
      commands: Buffer.concat(commands),
    })
  }

  #apply(body: EntryBody): void {
    this.replicated.apply(this.replicated.index + 1, body, origin)
  }
}
