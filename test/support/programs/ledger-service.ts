// The service for exactly-once.slow.test.ts. Each result says how many times its call was applied (`times`),
// and its position among all calls (`place`).

import { defineMachine, Table } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const ledger = defineMachine({
  name: 'ledger',
  version: 1,
  initial: () => ({ count: 0, calls: new Table<{ place: number; times: number }>() }),
  inputs: { book: z.string() },
  reducers: {
    book(state, call) {
      state.count += 1

      const previousTimes = state.calls.get(call)?.times ?? 0
      const booking = { place: state.count, times: previousTimes + 1 }
      state.calls.set(call, booking)
      return booking
    },
  },
})

export const service = defineService({
  machine: ledger,
  commands: { book: 'client' },
  queries: { calls: ({ calls }) => new Map(calls) },
  watches: { calls: (state) => state.calls, count: (state) => state.count },
})

await serve(service)
