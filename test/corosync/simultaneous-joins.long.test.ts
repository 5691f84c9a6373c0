// Several processes on each node join concurrently, each with many channels. A process opens its handles on
// other threads. This is risky, because the handle tables in Corosync's libraries are not thread-safe.

import { CorosyncCluster } from '@quorate/testkit'
import { equal } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'

const test = clusterTest('simultaneous joins')
const processesPerNode = 2
const channelsPerProcess = 12
const concurrentHandles = 20
const rounds = 80

let cluster: CorosyncCluster

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 2, tokenMs: 10_000 })
})

test('every channel receives exactly one view', async () => {
  const remotes = await Promise.all(
    cluster.nodes.flatMap((node) =>
      Array.from({ length: processesPerNode }, () => Remote.start(node, 'channels')),
    ),
  )

  const eventsByProcess = await Promise.all(
    remotes.map((remote, i) => remote.call<string[]>('joinAll', `process${i}`, channelsPerProcess)),
  )

  // Each string lists one channel's events: here, a single view whose cause is 'membership'.
  const expected = Array.from({ length: channelsPerProcess }, () => 'view membership')
  for (const events of eventsByProcess) equal(events, expected)
})

test('handles that are opened concurrently all work', async () => {
  const remote = await Remote.start(cluster.node(1), 'channels')
  await remote.call('openAll', concurrentHandles, rounds)
})

test.after(() => cluster?.close())

test.run()
