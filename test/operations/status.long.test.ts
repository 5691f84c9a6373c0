// Tests `/queries/admin/status` on real daemons while the network, a service and a daemon fail.

import type { ChildProcess } from 'node:child_process'
import type { Status } from '@quorate/client'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, match } from 'uvu/assert'
import { clusterTest, sharedCluster, shortTokenMs } from '../support/cluster-test.ts'
import { untilStatus } from '../support/until-status.ts'

const test = clusterTest('status on daemons')
const cli = 'services/quorate/src/main.ts'

let cluster: CorosyncCluster
const services = new Map<number, ChildProcess>()

function start(nodeid: number): void {
  const args = [...process.execArgv, cli, 'serve', '--in-memory', '--host', '0.0.0.0', '--insecure']
  services.set(nodeid, cluster.node(nodeid).spawn(process.execPath, args, { stdio: 'ignore' }))
}

const isHealthy = ({ standing }: Status): boolean => standing.ok
const hasCode =
  (code: string) =>
  ({ standing }: Status): boolean =>
    standing.code === code

test.before(async () => {
  cluster = await sharedCluster(shortTokenMs)
  for (const { id } of cluster.nodes) start(id)
})

test('each node reports the addresses of all nodes, from corosync.conf', async () => {
  for (const { id } of cluster.nodes) {
    // A node's first report can come before the node listens, and then has no address.
    const isComplete = (status: Status): boolean =>
      isHealthy(status) && status.nodes.every(({ url }) => url !== null)

    const { nodes, ring } = await untilStatus(cluster.node(id), isComplete)

    equal(
      nodes.map(({ url }) => url),
      cluster.nodes.map(({ address }) => `http://${address}:8090`),
    )
    equal(ring?.nodeids, [1, 2, 3])
  }
})

test('each node without --storage is a problem, but not a critical one', async () => {
  const count = ({ problems }: Status): number => problems.filter(({ code }) => code === 'no-storage').length
  await untilStatus(cluster.node(1), (status) => isHealthy(status) && count(status) === 3)
})

test('both sides of a partition say what is wrong, until the network is back', async () => {
  await cluster.partition([[1, 2], [3]])

  match(
    (await untilStatus(cluster.node(1), hasCode('silent'))).standing.message,
    /^Node 3 .* restore the network to it$/,
  )

  const { ring, standing } = await untilStatus(cluster.node(3), hasCode('no-quorum'))
  equal(ring?.nodeids, [3])
  match(standing.message, 'nodes 1, 2 are missing')

  await cluster.heal()
  for (const nodeid of [1, 2, 3]) await untilStatus(cluster.node(nodeid), isHealthy)
})

test('a killed service is reported as silent while its Corosync keeps running', async () => {
  services.get(3)?.kill('SIGKILL')
  match((await untilStatus(cluster.node(1), hasCode('silent'))).standing.message, 'Corosync runs there')

  start(3)
  await untilStatus(cluster.node(1), isHealthy)
})

test('a node reports again after its daemon was restarted', async () => {
  await cluster.node(2).daemon.kill()
  equal((await untilStatus(cluster.node(2), hasCode('corosync-down'))).ring, null)
  await untilStatus(cluster.node(1), hasCode('silent'))

  await cluster.node(2).daemon.start()
  for (const nodeid of [1, 2, 3]) await untilStatus(cluster.node(nodeid), isHealthy)
})

test.after(() => {
  for (const child of services.values()) child.kill('SIGKILL')
})

test.run()
