// A replica with the default options, whose machine makes the mistakes of a new user.

import { defineMachine, openReplica, type Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { serve } from '../remote.ts'

let isLogging = false
let locale: string | undefined

/** Like luxon, reads the locale on first use, and like a logger, reads the clock only at some levels. */
function log(message: string): string {
  if (!isLogging) return ''

  locale ??= new Intl.DateTimeFormat().resolvedOptions().locale
  return `${new Date().toISOString()} ${locale} ${message}`
}

const machine = defineMachine({
  name: 'careless',
  version: 1,
  initial: () => ({ orders: new Map<string, number>() }),
  reducers: {
    orderCarelessly({ orders }) {
      const id = Math.random().toString(36)
      orders.set(id, Date.now())
      return id
    },
    orderAndLog({ orders }, _, ctx) {
      const id = ctx.id()
      log(`Order ${id}`)
      orders.set(id, ctx.timeOfDay)
      return id
    },
  },
})

let replica: Replica<typeof machine>

serve({
  async open(path: string, options: { readonly isLogging: boolean }) {
    isLogging = options.isLogging
    const storage = await openStorage({ path })
    replica = await openReplica({ machine, group: 'careless', transport: cpgTransport(), storage })
    await replica.ready()
  },
  submit: (name: 'orderCarelessly' | 'orderAndLog') => replica.submit[name](),
  orders: () => replica.read(({ orders }) => [...orders]),
  close: () => replica.close(),
})
