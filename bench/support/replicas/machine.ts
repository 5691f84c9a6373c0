// The machine of the benches' replicas: a counter, ballast that makes the state large, and optionally a
// table.

import { defineMachine, Table } from '@quorate/core'
import { keyOf, type Seat, seatOf } from '../seats.ts'

export interface Contents {
  readonly writes: number
  readonly last: string
  readonly ballast: readonly (readonly string[])[]
  readonly seats: Table<Seat> | null
}

/** A range of table entries. */
export interface Places {
  readonly from: number
  readonly count: number
}

/** @param seats whether the state has a table, which makes each command a little more expensive */
export const machineOf = (seats: boolean) =>
  defineMachine({
    name: 'bench',
    version: 1,
    initial: (): Contents => ({ writes: 0, last: '', ballast: [], seats: seats ? new Table<Seat>() : null }),
    reducers: {
      write(state, text: string) {
        state.writes += 1
        state.last = text
        return state.writes
      },
      /** Adds ballast. */
      fill(state, strings: string[]) {
        state.ballast.push(strings)
        return state.ballast.length
      },
      /** Writes a range of table entries. */
      seat(state, { from, count }: Places) {
        for (let place = from; place < from + count; place++) state.seats?.set(keyOf(place), seatOf(place))
        return state.seats?.size ?? 0
      },
    },
  })
