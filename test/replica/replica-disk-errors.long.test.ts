// A disk becomes full or fails while its replica works. The replica must leave and say what to do, and the
// others must go on. Once the disk can be read again, it must have everything that the replica has acked.

import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import type { ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { is, match } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { breakingDisk, breakingUnavailable, type FailingDisk, fillingDisk } from '../support/failing-disk.ts'
import { allUpToDate, digests, startReplica, Writer } from '../support/replicas.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'

const test = clusterTest('replicas whose disks fail')
const folder = temporaryFolder('disk-errors')

let cluster: CorosyncCluster

/** Replicas in the order of their nodes: node 1 has the index 0. */
const replicas: ReplicaProcess[] = []
const disks = new Map<number, FailingDisk>()

/** Writers of all tests so far. Later tests check their writes again. */
const writers: Writer[] = []

const replica = (nodeid: number): ReplicaProcess => replicas[nodeid - 1] as ReplicaProcess

function start(nodeid: number): void {
  const storagePath = disks.get(nodeid)?.path ?? join(folder, `node-${nodeid}`)
  replicas[nodeid - 1] = startReplica(cluster, nodeid, { storagePath })
}

/** Starts a client with large commands, so that a file system fills quickly. */
function startWriter(nodeid: number): Writer {
  const writer = new Writer(replica(nodeid), { commandBytes: 16_000 })
  writers.push(writer)
  return writer
}

/** Waits until all replicas are up to date, and checks that they have every write that was ever confirmed. */
async function assertNothingLost(): Promise<void> {
  await allUpToDate(replicas)
  is((await digests(replicas)).length, 1)
  for (const writer of writers) await writer.assertKept(replica(1))
}

/** Fails the disk while clients write, and checks that the replica stops with an error matching `message`. */
async function failDiskAndAssertStop(nodeid: number, message: RegExp): Promise<void> {
  await Promise.all([startWriter(1), startWriter(nodeid)].map((writer) => writer.confirms(20)))
  await disks.get(nodeid)?.fail()

  const { text } = await replica(nodeid).waitForReport('stopped')
  match(text, message)
  match(text, /All confirmed writes are on disk/)

  const { ended, primary } = await replica(nodeid).waitForStatus('ended', (status) => status.ended !== null)
  is(primary, false)
  match(String(ended), message)
}

async function repairAndRestart(nodeid: number): Promise<void> {
  await Promise.all(writers.map((writer) => writer.end()))
  await replica(nodeid).kill()
  await disks.get(nodeid)?.repair()
  start(nodeid)
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  disks.set(3, await fillingDisk(cluster.node(3)))
  if (breakingUnavailable() === null) disks.set(2, await breakingDisk(cluster.node(2)))
  for (const nodeid of [1, 2, 3]) start(nodeid)
  await allUpToDate(replicas)
})

const skipReason = breakingUnavailable()
for (const [nodeid, failure, message] of [
  [2, 'an I/O error', /an input\/output error \(EIO\).*look at the kernel's log/],
  [
    3,
    'a full disk',
    /its file system is full \(ENOSPC\).*make room on its file system.*then open the replica again/,
  ],
] as const) {
  const name = `${failure}: the replica leaves and says what to do, the others go on, and the replica returns with all its data`

  if (nodeid === 2 && skipReason !== null) {
    console.log(`"${name}" is skipped. ${skipReason}`)
    test.skip(name)
    continue
  }

  test(name, async () => {
    await failDiskAndAssertStop(nodeid, message)
    await startWriter(1).confirms(20)
    await repairAndRestart(nodeid)
    await assertNothingLost()
  })
}

test('everything that a replica has acked is on its disk, even if the disk became full', async () => {
  // While node 2 is down, every commit needs node 3's ack. Later, node 1 is down instead, so node 2 can get
  // these writes only from node 3's disk.
  await replica(2).kill()
  await failDiskAndAssertStop(3, /ENOSPC/)

  await replica(1).kill()
  start(2)
  await repairAndRestart(3)
  await allUpToDate([replica(2), replica(3)])

  for (const writer of writers) await writer.assertKept(replica(2))
})

test('the replicas close without errors', async () => {
  await Promise.all(replicas.slice(1).map((member) => member.request('close', null)))
  for (const { stderr } of replicas) is(stderr, '')
})

test.after(() => cluster?.close())

test.run()
