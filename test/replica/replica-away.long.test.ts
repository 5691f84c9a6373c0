// A node that was down receives the entries that it has missed. If no replica retains them any more, it
// receives a snapshot. The event `current` reports which of the two happened.

import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import type { ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { is, ok } from 'uvu/assert'
import { clusterTest, shortTokenMs } from '../support/cluster-test.ts'
import { allUpToDate, digests, startReplica } from '../support/replicas.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const test = clusterTest('a node that was away')
const folder = temporaryFolder('replica-away')

const retainedEntriesMax = 60

/** The log is so small that replicas store snapshots. They retain `retainedEntriesMax` entries. */
const limits = { retainedEntriesMax, logBytesMax: 1024 }

let cluster: CorosyncCluster

/** Replicas in the order of their nodes: node 1 has the index 0. */
const replicas: ReplicaProcess[] = []
let lastId = 0

const replica = (nodeid: number): ReplicaProcess => replicas[nodeid - 1] as ReplicaProcess

function start(nodeid: number): void {
  const storagePath = join(folder, `node-${nodeid}`)
  replicas[nodeid - 1] = startReplica(cluster, nodeid, { storagePath, limits })
}

/** Commits commands one after the other, so that each is a separate entry. */
async function commit(entries: number): Promise<void> {
  for (let i = 0; i < entries; i++) {
    const { became } = await replica(1).perform({ type: 'write', key: 'a/x', id: ++lastId }, hangLimitMs)
    is(became, 'ok')
  }
}

/** Commits `entries` while node 3 is down. Returns the index of the snapshot it then receives, or `null`. */
async function snapshotAfter(entries: number, whileDown?: () => Promise<void>): Promise<number | null> {
  await Promise.all([replica(3).kill(), cluster.node(3).daemon.kill()])
  await commit(entries)
  await whileDown?.()

  await cluster.node(3).daemon.start()
  start(3)
  await allUpToDate(replicas)
  // A single distinct digest means that all replicas agree.
  is((await digests(replicas)).length, 1)

  const { text } = await replica(3).waitForReport('current')
  return JSON.parse(text).snapshot
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: shortTokenMs })
  for (const nodeid of [1, 2, 3]) start(nodeid)
  await allUpToDate(replicas)
})

test('a node that was down receives the entries that it has missed, even from restarted replicas', async () => {
  const snapshot = await snapshotAfter(retainedEntriesMax * 0.75, async () => {
    await Promise.all([replica(1).kill(), replica(2).kill()])
    start(1)
    start(2)
  })

  is(snapshot, null)
})

test('a node that was down receives a snapshot if no replica retains all entries that it has missed', async () => {
  const { committed } = await replica(3).waitForStatus('current', ({ primary }) => primary)
  ok(Number(await snapshotAfter(retainedEntriesMax * 2)) > committed)
})

test('the replicas close without errors', async () => {
  await Promise.all(replicas.map((member) => member.request('close', null)))
  for (const { stderr } of replicas) is(stderr, '')
})

test.after(() => cluster?.close())

test.run()
