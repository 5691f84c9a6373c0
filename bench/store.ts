// A store with a million keys on three real nodes: a blank node catches up while writes continue.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { Stores } from './store/stores.ts'
import { BenchCluster } from './support/bench-cluster.ts'
import { row } from './support/figures.ts'

const efforts: Efforts<{ readonly keys: number }> = {
  thorough: { keys: 1_000_000 },
  quick: { keys: 1_000_000 },
  smoke: { keys: 2_000 },
}

const keysPerTransaction = 1_000

export const bench: Bench = {
  description: 'a store with a million keys: the memory of a node, and how a blank node catches up',
  needsCluster: true,
  async run({ effort, progress }) {
    const { keys } = efforts[effort]
    const folder = temporaryFolder('bench-store')
    await using cluster = await BenchCluster.start({ corosync: true, tokenMs: 5_000 })
    const stores = new Stores(cluster, folder)
    await stores.start(1, 2, 3)
    for (let first = 0; first < keys; first += keysPerTransaction) {
      if (first % 100_000 === 0) progress(`Putting ${keys} keys: ${first} ...`)
      await stores.node(1).call(`fill ${first} ${keysPerTransaction}`)
    }
    progress('Replacing the disk of node 3 ...')
    await stores.kill(3)
    rmSync(join(folder, 'node-3'), { recursive: true })
    const beganMs = performance.now()
    let hasCaughtUp = false
    let writes = 0
    let slowestMs = 0
    const catchUp = async (): Promise<number> => {
      await stores.start(3)
      const found = await stores.node(3).call<number>('countKeys')
      if (found !== keys) throw new Error(`The blank node has ${found} of ${keys} keys`)
      hasCaughtUp = true
      return performance.now() - beganMs
    }
    const write = async (): Promise<void> => {
      for (; !hasCaughtUp; writes++) {
        const sentMs = performance.now()
        await stores.node(1).call(`fill ${writes % keys} 1`)
        slowestMs = Math.max(slowestMs, performance.now() - sentMs)
      }
    }
    const [catchUpMs] = await Promise.all([catchUp(), write()])
    const memory = await Promise.all(
      [1, 2, 3].map((nodeid) => stores.node(nodeid).call<number>('memoryBytes')),
    )
    const rows = [
      row('catch_up_s', catchUpMs / 1_000, 's'),
      row('writes_meanwhile_per_s', writes / (catchUpMs / 1_000), '/s', 'higher'),
      row('slowest_write_ms', slowestMs, 'ms'),
      row('memory_mb', Math.max(...memory) / 1e6, 'MB'),
    ]
    return { rows, versions: {} }
  },
}
