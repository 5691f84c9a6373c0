// A replica with the default options, whose reducer and index function read `Temporal.Now`.

import { defineMachine, openReplica, type Replica, Table } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { serve } from '../remote.ts'

const machine = defineMachine({
  name: 'temporal',
  version: 1,
  initial: () => ({
    orders: new Table<string>().indexedBy({ seenAt: () => Temporal.Now.instant().toString() }),
  }),
  reducers: {
    order({ orders }, id: string) {
      const placedAt = Temporal.Now.zonedDateTimeISO().toString()
      orders.set(id, placedAt)
      return placedAt
    },
  },
})

let replica: Replica<typeof machine>

serve({
  async open(path: string, timeZone: string) {
    process.env['TZ'] = timeZone
    const storage = await openStorage({ path })
    replica = await openReplica({ machine, group: 'temporal', transport: cpgTransport(), storage })
    await replica.ready()
  },
  order: (id: string) => replica.submit.order(id),
  read: () =>
    replica.read(({ orders }) => ({
      rows: [...orders],
      indexedRows: [...orders.where('seenAt', '1970-01-01T00:00:00Z')],
    })),
  close: () => replica.close(),
})
