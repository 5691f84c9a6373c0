// A node of the configuration store. Commands on stdin make it write and read through its own replica. With a storage,
// it also answers over HTTP. Arguments: the group, and optionally the folder of the storage.

import { randomBytes } from 'node:crypto'
import { cpgTransport } from '@quorate/cpg-transport'
import { limitGarbage, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { store, storeRoutes, unpackValue } from '@quorate/store'
import { patientLimits } from '../support/bench-cluster.ts'
import type { StoreClient } from '../support/clients/client.ts'
import { load, untilRecovered } from '../support/clients/loads.ts'
import { storePort } from '../support/clients/quorate.ts'
import { serveCommands } from '../support/line-program.ts'

const [group = '', path] = process.argv.slice(2)
const storage = path === undefined ? undefined : await openStorage({ path })
// Turns the determinism guard off.
process.env['NODE_ENV'] = 'production'
limitGarbage()
const service = { machine: store, routes: storeRoutes }
const node = await openNode(service, {
  group,
  transport: cpgTransport(),
  storage,
  limits: patientLimits,
  insecure: true,
  log: null,
})
const { replica } = node
if (storage !== undefined) await node.listen(storePort, '0.0.0.0')
await replica.ready({ deadlineMs: 600_000 })

const caller = { name: 'bench', hasShare: false }

const within: StoreClient = {
  put: (key, value) =>
    replica.submit.put({ key, value: Buffer.from(value), condition: 'any', ttlMs: null, caller }),
  get: (key) =>
    replica.read(({ keys, changes }) => {
      const value = changes.get(keys.get(key) ?? '')?.value
      return value ? Buffer.from(unpackValue(value)).toString() : null
    }),
  close: () => {},
}

await serveCommands({
  load: (inFlight = 1, readsInTen = 0, bytes = 100, milliseconds = 1000) =>
    load(within, inFlight, readsInTen, bytes, milliseconds),
  untilRecovered: () => untilRecovered([within]),
  /** Puts the keys with the numbers from `first` on, each with 100 bytes, in one transaction. */
  async fill(first = 0, count = 0) {
    const success = Array.from({ length: count }, (_, place) => {
      const key = `many/${`${first + place}`.padStart(10, '0')}`
      return { type: 'put', key, value: randomBytes(100), lease: null } as const
    })
    await replica.submit.transact({ comparisons: [], success, failure: [], caller })
  },
  countKeys: () => replica.read(({ keys }) => keys.count({ from: 'many/', below: 'many0' })),
  memoryBytes: async () => process.memoryUsage.rss(),
})
await node.close()
process.exit()
