// Runs one node of the configuration store, and submits the benchmark's writes directly to its replica.
//
// Usage: node.ts DATA_DIRECTORY

import { randomBytes } from 'node:crypto'
import { limitGarbage } from '@quorate/server'
import { storeService } from '@quorate/store'
import { relaxedHttpLimits } from '../support/bench-cluster.ts'
import { serveCommands } from '../support/line-program.ts'
import { openBenchmarkNode } from '../support/open-node.ts'

limitGarbage()
const node = await openBenchmarkNode(storeService, 'store', process.argv[2] ?? '')
const { replica } = node

// On a busy host, admitting a node with an empty disk can take longer than a read would wait by default.
replica.admin.tune({ timeouts: { noQuorumMs: relaxedHttpLimits.deadlineMs } })
await replica.ready({ deadlineMs: 600_000 })

const caller = { name: 'bench', hasShare: false }
const valueBytes = 100
const keyDigits = 10

/** Covers every key that starts with `many/`, because `0` is the character after `/`. */
const keyRange = { from: 'many/', below: 'many0' }

/** Writes `count` consecutively numbered keys in one transaction. */
async function fill(first = 0, count = 0): Promise<void> {
  const puts = Array.from({ length: count }, (_, offset) => {
    const key = `many/${String(first + offset).padStart(keyDigits, '0')}`
    return { type: 'put', key, value: randomBytes(valueBytes), lease: null } as const
  })

  await replica.submit.transact({ comparisons: [], success: puts, failure: [], caller })
}

await serveCommands({
  fill,
  countKeys: () => replica.read(({ keys }) => keys.count(keyRange)),
  memoryBytes: async () => process.memoryUsage.rss(),
})
await node.close()
process.exit()
