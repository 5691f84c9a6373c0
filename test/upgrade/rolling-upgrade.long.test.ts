// Three nodes on real daemons are upgraded from the previous release to the working tree, under load.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { waitForValue } from '../support/wait-until.ts'
import { buildPreviousRelease, currentBuild } from './builds.ts'
import { ReplicaGroup } from './replica-group.ts'
import { nodeids, upgradeOneByOne } from './rolling-upgrade.ts'
import { ServiceGroup } from './service-group.ts'

const test = clusterTest('a rolling upgrade from the previous release')

test('bare replicas keep their writes, their lock and their timers', async () => {
  const previous = buildPreviousRelease()
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  const group = new ReplicaGroup(cluster)
  await Promise.all(nodeids.map((nodeid) => group.start(nodeid, previous)))
  const lockToken = await group.program(1).call<number>('start')

  await upgradeOneByOne(group)

  for (const nodeid of nodeids) await group.program(nodeid).call('stopLoad')
  for (const nodeid of nodeids) {
    const state = await group.read(nodeid)
    equal(state.orders.map(({ id }) => id).sort(), group.confirmed.sort())
    is(state.lockToken, lockToken)
  }
})

/** Stops all nodes, and returns the state at the last entry of node 1, which has the shortest log. */
async function stopWithCommonEntry(group: ServiceGroup): ReturnType<ServiceGroup['replay']> {
  for (const nodeid of nodeids) await group.stop(nodeid)

  const last = await group.replay(1, currentBuild)
  const snapshots = await Promise.all(nodeids.map((nodeid) => group.readSnapshotIndex(nodeid)))
  if (Math.max(...snapshots) <= last.index) return last

  // Another node has taken a snapshot after node 1 left, and can no longer replay that entry.
  await Promise.all(nodeids.map((nodeid) => group.start(nodeid, currentBuild)))
  return stopWithCommonEntry(group)
}

test("quorate serve keeps its keys and locks, and the previous release's client keeps working", async () => {
  const previous = buildPreviousRelease()
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  const group = new ServiceGroup(cluster)
  await Promise.all(nodeids.map((nodeid) => group.start(nodeid, previous)))
  const { program, setup } = await group.startClient(previous)

  await upgradeOneByOne(group)

  // The upgraded group also renews the session of the lock that was held throughout.
  const { renewals } = await group.readProgress()
  await waitForValue(
    () => group.readProgress(),
    (progress) => progress.renewals > renewals,
  )

  await program.call('stopLoad')
  const { written, watched } = await waitForValue(
    () => group.readProgress(),
    (progress) => progress.watched.length >= progress.written.length,
  )
  const entries = written.sort().map((key) => [key, key])
  equal(watched.sort(), written)
  for (const url of setup.urls) equal(await program.call('list', { ...setup, urls: [url] }), entries)

  const expected = await stopWithCommonEntry(group)
  for (const nodeid of [2, 3]) equal(await group.replay(nodeid, currentBuild, expected.index), expected)
})

test.run()
