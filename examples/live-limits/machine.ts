// A machine that sells a limited number of tickets. The limit is configurable, and part of the replicated state. A
// reducer must not read configuration from anywhere else, because only the state is the same on every replica.

import { defineMachine } from '@quorate/core'
import { z } from 'zod'

/** Schema of the settings that all replicas share. */
export const settings = z.object({ ticketsMax: z.number().int().min(0).default(3) })

export type Settings = z.infer<typeof settings>

/** The replicated state. */
export interface Tickets {
  readonly config: Settings
  readonly sold: readonly string[]
}

export const tickets = defineMachine({
  name: 'tickets',
  version: 1,
  // This limit applies until the first leader has submitted its own configuration.
  initial: (): Tickets => ({ config: { ticketsMax: 3 }, sold: [] }),
  rejections: ['sold-out'],
  reducers: {
    configure(state, config: Settings, ctx) {
      state.config = config
      ctx.emit({ configured: config })
    },
    buy(state, who: string, ctx) {
      const { ticketsMax } = state.config
      if (state.sold.length >= ticketsMax) throw ctx.rejection('sold-out', `Sold out (limit: ${ticketsMax})`)
      state.sold.push(who)
      return state.sold.length
    },
  },
})
