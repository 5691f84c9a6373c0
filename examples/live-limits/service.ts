// A service that sells a limited number of tickets. The limit is a setting of the group, and part of the
// replicated state. A reducer must not read settings from anywhere else, because only the state is the same
// on every replica.

import { defineMachine, Table } from '@quorate/core'
import { defineService } from '@quorate/server'
import { z } from 'zod'

const settings = z.object({ ticketsMax: z.int().min(0).default(3).describe('Number of tickets for sale') })

const machine = defineMachine({
  name: 'tickets',
  version: 1,
  settings,
  // The buyer of each ticket, by its number.
  initial: () => ({ sold: new Table<string>() }),
  rejections: ['sold-out'],
  inputs: { buy: z.string().min(1).max(100) },
  reducers: {
    /** Returns the number of the ticket, counting from 1. */
    buy(state, buyer: string, ctx) {
      const { ticketsMax } = state.settings
      if (state.sold.size >= ticketsMax) throw ctx.rejection('sold-out', `Sold out (limit: ${ticketsMax})`)

      const ticket = state.sold.size + 1
      state.sold.set(`${ticket}`, buyer)
      return ticket
    },
  },
})

export const service = defineService({
  machine,
  commands: { buy: 'client' },
})
