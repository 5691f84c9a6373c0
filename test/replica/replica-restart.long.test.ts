// Kills the processes of replicas with disks while several clients write. Afterwards, every confirmed write
// must still be there, and each write must have been applied at most once and in order.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { CorosyncCluster } from '@quorate/testkit'
import type { ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { is } from 'uvu/assert'
import { clusterTest, longTokenMs, sharedCluster } from '../support/cluster-test.ts'
import { allUpToDate, digests, startReplica, Writer } from '../support/replicas.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'

const test = clusterTest('replicas whose processes are killed')
const folder = temporaryFolder('replica-restart')

let cluster: CorosyncCluster

/** Replicas in the order of their nodes: node 1 has the index 0. */
const replicas: ReplicaProcess[] = []

/** Writers of all tests so far. Later tests check their writes again. */
const writers: Writer[] = []

const replica = (nodeid: number): ReplicaProcess => replicas[nodeid - 1] as ReplicaProcess
const diskPath = (nodeid: number): string => join(folder, `node-${nodeid}`)

/** Limits so small that snapshots are stored during the test and loaded after a restart. */
const limits = { logBytesMax: 16_384, retainedEntriesMax: 100 }

function start(nodeid: number): void {
  replicas[nodeid - 1] = startReplica(cluster, nodeid, { storagePath: diskPath(nodeid), limits })
}

/** Starts a client on each of these replicas. */
function startWriters(nodeids: readonly number[]): Writer[] {
  const started = nodeids.map((nodeid) => new Writer(replica(nodeid)))
  writers.push(...started)
  return started
}

/** Waits until all replicas are up to date, and checks that they have every write that was ever confirmed. */
async function assertNothingLost(): Promise<void> {
  await allUpToDate(replicas)
  await Promise.all(writers.map((writer) => writer.end()))

  is((await digests(replicas)).length, 1)
  for (const writer of writers) await writer.assertKept(replica(1))
}

test.before(async () => {
  cluster = await sharedCluster(longTokenMs)
  for (const nodeid of [1, 2, 3]) start(nodeid)
  await allUpToDate(replicas)
})

test('a majority that is killed and restarted loses nothing', async () => {
  const clients = startWriters([1, 2, 3])
  await Promise.all(clients.map((client) => client.confirms(20)))

  await Promise.all([2, 3].map((nodeid) => replica(nodeid).kill()))
  for (const nodeid of [2, 3]) start(nodeid)

  await assertNothingLost()
})

test('nothing is lost if all replicas and daemons are killed at the same time', async () => {
  const clients = startWriters([1, 2, 3])
  await Promise.all(clients.map((client) => client.confirms(50)))

  await Promise.all(
    [...replicas, ...cluster.nodes.map(({ daemon }) => daemon)].map((victim) => victim.kill()),
  )
  await Promise.all(cluster.nodes.map(({ daemon }) => daemon.start()))
  for (const nodeid of [1, 2, 3]) start(nodeid)

  await assertNothingLost()
})

test('a voter that has lost its disk catches up, and then counts towards commits again', async () => {
  const [client] = startWriters([1]) as [Writer]
  await client.confirms(20)

  await replica(3).kill()
  rmSync(diskPath(3), { recursive: true })
  start(3)
  await client.confirms(20)
  await assertNothingLost()

  // Without node 1, no write can be committed unless node 3 acks it.
  await replica(1).kill()
  const [other] = startWriters([2]) as [Writer]
  await other.confirms(20)
  await other.end()
  for (const writer of writers) await writer.assertKept(replica(3))
})

test('the replicas close, and none has printed an error', async () => {
  await Promise.all(replicas.slice(1).map((member) => member.request('close', null)))
  for (const { stderr } of replicas) is(stderr, '')
})

test.after(async () => {
  await Promise.all(replicas.map((member) => member.kill()))
})

test.run()
