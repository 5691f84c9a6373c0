// With the default options and without NODE_ENV, `Temporal.Now` gives every replica the same state.

import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'

const test = clusterTest('a machine that uses Temporal')

const timeZones = ['UTC', 'America/Winnipeg', 'Asia/Tokyo']

/** Starts a process on each node, in a different time zone, runs `use`, and stops them. */
async function withGroup(
  cluster: CorosyncCluster,
  folder: string,
  use: (replicas: Remote<never>[]) => Promise<void>,
): Promise<void> {
  const replicas = await Promise.all(cluster.nodes.map((node) => Remote.start<never>(node, 'temporal')))

  try {
    await Promise.all(replicas.map((replica, i) => replica.call('open', join(folder, `${i}`), timeZones[i])))
    await use(replicas)
    await Promise.all(replicas.map((replica) => replica.call('close')))
  } finally {
    await Promise.all(replicas.map((replica) => replica.kill()))
  }
}

test('every node has the confirmed times in its rows and its index, also after a restart', async () => {
  delete process.env['NODE_ENV']
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  const folder = temporaryFolder('temporal')
  const confirmed: [string, string][] = []

  const checkOrders = async (replicas: Remote<never>[]): Promise<void> => {
    for (const replica of replicas) {
      equal(await replica.call('read'), { rows: confirmed, indexedRows: confirmed })
    }
  }

  await withGroup(cluster, folder, async (replicas) => {
    for (const [i, replica] of replicas.entries()) {
      confirmed.push([`${i}`, await replica.call('order', `${i}`)])
    }

    await checkOrders(replicas)
  })

  await withGroup(cluster, folder, checkOrders)
})

test.run()
