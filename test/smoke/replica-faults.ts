// Replicas on three real Corosync nodes, each in its own process. After each fault, all replicas must catch
// up without an operator, and no confirmed write may be lost.

import type { LeaveReason } from '@quorate/core/ports'
import type { CorosyncCluster } from '@quorate/testkit'
import type { RegisterResult, ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, sharedCluster, shortTokenMs } from '../support/cluster-test.ts'
import { allUpToDate, digests, startReplica } from '../support/replicas.ts'
import { unlessSample } from '../support/sample.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('replicas on corosync')

let cluster: CorosyncCluster

/** Replicas in the order of their nodes: node 1 has the index 0. */
let replicas: ReplicaProcess[] = []
let lastId = 0

const replica = (nodeid: number): ReplicaProcess => replicas[nodeid - 1] as ReplicaProcess

function write(nodeid: number, key = 'a/x', deadlineMs = hangLimitMs): Promise<RegisterResult> {
  return replica(nodeid).perform({ type: 'write', key, id: ++lastId }, deadlineMs)
}

/** Writes a value, which must succeed, and returns it. */
async function writeConfirmed(nodeid: number): Promise<number> {
  const { became, code } = await write(nodeid)
  equal({ became, code }, { became: 'ok', code: undefined })
  return lastId
}

/** Reads the value. Tries again while there is no quorum, because the ring can break even without a fault. */
async function read(nodeid: number): Promise<number> {
  const { value } = await waitUntil(async () => {
    const response = await replica(nodeid).perform({ type: 'read', key: 'a/x' }, hangLimitMs)
    if (response.became !== 'ok') is(response.code, 'NoQuorum')
    return response.became === 'ok' && response
  })
  return value as number
}

function restartProcess(nodeid: number): void {
  replicas[nodeid - 1] = startReplica(cluster, nodeid)
}

/**
 * Waits until node 2 has learned that node 1 has left, and checks the reason. On a busy host, the ring may
 * have broken first, and the reason is then `node-lost`.
 */
async function assertNode1Left(reason: LeaveReason): Promise<void> {
  const { left } = await replica(2).waitForStatus('without node 1', ({ left }) => left[1] !== undefined)
  ok(left[1] === reason || left[1] === 'node-lost', `node 1 has left: ${left[1]}`)
}

/** Waits until all replicas are up to date, and checks that their contents are equal and contain `value`. */
async function assertConverged(value: number): Promise<void> {
  await allUpToDate(replicas)
  is((await digests(replicas)).length, 1)
  for (const { nodeid } of replicas) is(await read(nodeid), value)
}

test.before(async () => {
  cluster = await sharedCluster(shortTokenMs)
  replicas = [1, 2, 3].map((nodeid) => startReplica(cluster, nodeid))
  await allUpToDate(replicas)
})

test('each replica reads what the others commit', async () => {
  for (const { nodeid } of replicas) {
    const value = await writeConfirmed(nodeid)
    for (const other of replicas) is(await read(other.nodeid), value)
  }
})

test('a process that crashes does not stop the others, and catches up after its restart', async () => {
  await replica(1).kill()
  await assertNode1Left('process-died')
  const value = await writeConfirmed(2)

  restartProcess(1)
  await assertConverged(value)
})

test('a minority in a partition neither writes nor reads, and catches up when the network is restored', async () => {
  const before = replica(1).reports.length

  await cluster.partition([[1], [2, 3]])
  await replica(1).waitForReport('no-quorum', before)
  await assertNode1Left('node-lost')
  const value = await writeConfirmed(2)
  const rejected = await replica(1).perform({ type: 'read', key: 'a/x' }, hangLimitMs)

  is(rejected.code, 'NoQuorum')
  is((await write(1, 'a/y', 500)).code, 'DeadlineExceeded')

  await cluster.heal()
  await assertConverged(value)
})

unlessSample(test)('a replica survives the restart of a daemon that was killed', async () => {
  await cluster.node(2).daemon.kill()
  const value = await writeConfirmed(1)

  await cluster.node(2).daemon.start()
  await assertConverged(value)
})

unlessSample(test)('a replica survives a normal shutdown and restart of its daemon', async () => {
  const { daemon } = cluster.node(2)

  is((await cluster.node(2).exec('corosync-cfgtool', ['-H', '--force'])).code, 0)

  await waitUntil(() => !daemon.running)
  const value = await writeConfirmed(1)
  is((await write(2, 'a/y', 500)).code, 'DeadlineExceeded')

  await daemon.start()
  await assertConverged(value)
  is(replica(2).alive, true)
})

test('a node catches up after its process and its daemon were killed and restarted', async () => {
  await Promise.all([replica(3).kill(), cluster.node(3).daemon.kill()])
  const value = await writeConfirmed(1)

  restartProcess(3)
  await replica(3).waitForReport('open-failed')
  await cluster.node(3).daemon.start()
  await assertConverged(value)
})

test('the replicas keep their state and continue if all daemons are killed and restarted', async () => {
  const value = await writeConfirmed(3)

  await Promise.all(cluster.nodes.map(({ daemon }) => daemon.kill()))
  await Promise.all(
    replicas.map((member) => member.waitForStatus('alone', (status) => status.members.length === 0)),
  )
  await Promise.all(cluster.nodes.map(({ daemon }) => daemon.start()))

  await assertConverged(value)
  await writeConfirmed(1)
})

test('the replicas close, and none has printed an error', async () => {
  await replica(1).request('close', null)
  await assertNode1Left('left')
  await Promise.all(replicas.slice(1).map((member) => member.request('close', null)))

  for (const { stderr } of replicas) is(stderr, '')
})

test.after(async () => {
  await Promise.all(replicas.map((member) => member.kill()))
})

test.run()
