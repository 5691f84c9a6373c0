// The state machine that the replica benchmarks run. It counts writes, and can be given a large state in the
// form of either plain strings or a table.

import { defineMachine, Table } from '@quorate/core'
import { createSeat, type Seat, seatKey } from '../seats.ts'

export interface State {
  readonly writes: number

  /** Payload of the most recent write. */
  readonly last: string

  /** Data whose only purpose is to make the state large. */
  readonly ballast: readonly (readonly string[])[]

  readonly seats: Table<Seat> | null
}

export interface SeatRange {
  readonly from: number
  readonly count: number
}

/** The table is optional because having one makes every command slightly more expensive. */
export function createMachine({ hasTable }: { readonly hasTable: boolean }) {
  return defineMachine({
    name: 'bench',
    version: 1,
    initial: (): State => ({ writes: 0, last: '', ballast: [], seats: hasTable ? new Table<Seat>() : null }),
    reducers: {
      write(state, payload: string) {
        state.writes += 1
        state.last = payload
        return state.writes
      },

      fill(state, strings: string[]) {
        state.ballast.push(strings)
        return state.ballast.length
      },

      seat(state, { from, count }: SeatRange) {
        for (let index = from; index < from + count; index++) {
          state.seats?.set(seatKey(index), createSeat(index))
        }
        return state.seats?.size ?? 0
      },
    },
  })
}
