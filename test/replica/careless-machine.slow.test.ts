// With the default options and without NODE_ENV, a reducer's ordinary mistakes lose no confirmed command.

import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'

const test = clusterTest('a careless machine')

/** Starts a process on each node, of which only one logs, runs `use`, and stops them. */
async function withGroup(
  cluster: CorosyncCluster,
  folder: string,
  loggingNode: number,
  use: (replicas: Remote<never>[]) => Promise<void>,
): Promise<void> {
  const replicas = await Promise.all(cluster.nodes.map((node) => Remote.start<never>(node, 'careless')))

  try {
    await Promise.all(
      replicas.map((replica, i) =>
        replica.call('open', join(folder, `${i}`), { isLogging: i + 1 === loggingNode }),
      ),
    )
    await use(replicas)
    await Promise.all(replicas.map((replica) => replica.call('close')))
  } finally {
    await Promise.all(replicas.map((replica) => replica.kill()))
  }
}

const readOrders = (replicas: Remote<never>[]) =>
  Promise.all(replicas.map((replica) => replica.call<[string, number][]>('orders')))

test('every node has every confirmed order, also after a restart with another log level', async () => {
  delete process.env['NODE_ENV']
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  const folder = temporaryFolder('careless')
  let orders: [string, number][] = []

  await withGroup(cluster, folder, 2, async (replicas) => {
    const ids: string[] = []
    for (const replica of replicas) {
      ids.push(await replica.call('submit', 'orderCarelessly'), await replica.call('submit', 'orderAndLog'))
    }

    const seen = await readOrders(replicas)
    orders = seen[0] ?? []
    equal(seen, [orders, orders, orders])
    equal([...new Map(orders).keys()], ids)
  })

  await withGroup(cluster, folder, 1, async (replicas) => {
    equal(await readOrders(replicas), [orders, orders, orders])
  })
})

test.run()
