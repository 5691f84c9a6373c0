// A node of the configuration store, which puts keys through its own replica. Argument: the folder of the
// storage.

import { randomBytes } from 'node:crypto'
import { limitGarbage } from '@quorate/server'
import { storeService } from '@quorate/store'
import { patientLimits } from '../support/bench-cluster.ts'
import { serveCommands } from '../support/line-program.ts'
import { openBenchNode } from '../support/open-node.ts'

limitGarbage()
const node = await openBenchNode(storeService, 'store', process.argv[2] ?? '')
const { replica } = node
// On a busy host, the round that admits a blank node can take longer than the default lets a read wait.
replica.admin.tune({ timeouts: { noQuorumMs: patientLimits.deadlineMs } })
await replica.ready({ deadlineMs: 600_000 })

const caller = { name: 'bench', hasShare: false }

await serveCommands({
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
