// A service of your own, beside Quorate's store and locks. They share one replica, one port and the group's tokens.

import { defineMachine } from '@quorate/core'
import { lockService } from '@quorate/locks'
import { combineServices, defineService } from '@quorate/server'
import { storeService } from '@quorate/store'
import { z } from 'zod'

const invoices = defineService({
  machine: defineMachine({
    name: 'invoices',
    version: 1,
    initial: () => ({ last: 0 }),
    inputs: { nextNumber: z.void() },
    reducers: { nextNumber: (state) => ++state.last },
  }),
  commands: { nextNumber: 'client' },
})

export const service = combineServices({
  name: 'shop',
  version: 1,
  parts: { invoices, store: storeService, locks: lockService },
})
