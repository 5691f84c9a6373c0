// Runs the test suite for transports (docs/internals/corosync.md) on real Corosync. The in-memory network
// passes the same tests.

import { transportContract } from '@quorate/core/contracts'
import type { CorosyncCluster } from '@quorate/testkit'
import { clusterTest, longTokenMs, sharedCluster, shortTokenMs } from '../support/cluster-test.ts'
import { corosyncSubject } from '../support/corosync-subject.ts'

const test = clusterTest('transport contract on corosync')

let cluster: CorosyncCluster

test('the cluster starts', async () => {
  cluster = await sharedCluster(longTokenMs)
})

// One test fills the queue. With a small queue, that takes fewer messages and less time.
const subject = corosyncSubject(() => cluster, { queueBytesMax: 1024 * 1024 })
const inOneRing = transportContract({ ...subject, abilities: ['kill'] })

// test/corosync/longest-message.long.test.ts runs the case that is left out here.
for (const { name, run } of inOneRing) {
  if (!name.startsWith('the longest')) test(name, run)
}

test('the cluster restarts with a short token timeout', async () => {
  await sharedCluster(shortTokenMs)
})

const names = new Set(inOneRing.map(({ name }) => name))
for (const { name, run } of transportContract(subject)) if (!names.has(name)) test(name, run)

test.after(() => subject.close())

test.run()
