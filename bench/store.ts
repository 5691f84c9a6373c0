// Measures a store with a million keys on three real nodes: how much memory a node needs, and how quickly a
// blank node (one that has lost its disk) catches up while writes continue.

import { rmSync } from 'node:fs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import type { Bench } from '../scripts/bench/bench.ts'
import { Stores } from './store/stores.ts'
import { BenchmarkCluster } from './support/bench-cluster.ts'
import { row } from './support/results.ts'

/** A smoke run uses as many, so that it fails if they no longer fit into the store's quota. */
const keys = 1_000_000

const keysPerTransaction = 1_000
const keysPerProgressMessage = 100_000

const nodeids = [1, 2, 3]
const writerId = 1
const blankId = 3

interface CatchUp {
  readonly seconds: number

  /** Number of writes that another node made in the meantime. */
  readonly writes: number

  readonly slowestWriteMs: number
}

export const bench: Bench = {
  description: 'a store with a million keys: the memory of a node, and how a blank node catches up',
  needsCluster: true,

  published: {
    memory_mb:
      'resident memory of the largest node, with a million values of 100 bytes and a heap limit of 6 GiB',
    catch_up_s: 'time until an empty node has received these values',
  },

  async run({ progress }) {
    const folder = temporaryFolder('bench-store')
    await using cluster = await BenchmarkCluster.start({ corosync: true, tokenMs: 5_000 })
    const stores = new Stores(cluster, folder)
    await stores.start(...nodeids)

    for (let first = 0; first < keys; first += keysPerTransaction) {
      if (first % keysPerProgressMessage === 0) progress(`Putting ${keys} keys: ${first} ...`)
      await stores.node(writerId).call(`fill ${first} ${keysPerTransaction}`)
    }

    progress(`Replacing the disk of node ${blankId} ...`)
    await stores.kill(blankId)
    rmSync(stores.dataDir(blankId), { recursive: true })

    const { seconds, writes, slowestWriteMs } = await measureCatchUp(stores)
    const memoryBytes = await Promise.all(
      nodeids.map((nodeid) => stores.node(nodeid).call<number>('memoryBytes')),
    )

    const rows = [
      row('catch_up_s', seconds, 's'),
      row('writes_meanwhile_per_s', writes / seconds, '/s', 'higher'),
      row('slowest_write_ms', slowestWriteMs, 'ms'),
      row('memory_mb', Math.max(...memoryBytes) / 1e6, 'MB'),
    ]
    return { rows, versions: {} }
  },
}

/** Starts the blank node, and keeps overwriting keys through another node until it has caught up. */
async function measureCatchUp(stores: Stores): Promise<CatchUp> {
  const startMs = performance.now()
  let hasCaughtUp = false
  let writes = 0
  let slowestWriteMs = 0

  async function catchUp(): Promise<number> {
    await stores.start(blankId)
    const found = await stores.node(blankId).call<number>('countKeys')
    if (found !== keys) throw new Error(`The blank node has ${found} of ${keys} keys`)

    hasCaughtUp = true
    return performance.now() - startMs
  }

  async function keepWriting(): Promise<void> {
    while (!hasCaughtUp) {
      const sentMs = performance.now()
      await stores.node(writerId).call(`fill ${writes % keys} 1`)
      slowestWriteMs = Math.max(slowestWriteMs, performance.now() - sentMs)
      writes += 1
    }
  }

  const [catchUpMs] = await Promise.all([catchUp(), keepWriting()])
  return { seconds: catchUpMs / 1_000, writes, slowestWriteMs }
}
