// A process that hangs (SIGSTOP) stays a member of its group, because its daemon is alive. A minority of such
// processes must not stop the others, even if the membership changes. The others then start an epoch without
// the hung replicas.

import { CorosyncCluster } from '@quorate/testkit'
import type { ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { allUpToDate, digests, startReplica } from '../support/replicas.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const test = clusterTest('a process that hangs')

let cluster: CorosyncCluster

/** Replicas of the nodes 1, 2 and 3, which vote. */
let replicas: ReplicaProcess[]
let lastId = 0

const replica = (nodeid: number): ReplicaProcess => replicas[nodeid - 1] as ReplicaProcess

/** Checks that a command can be written on each of these nodes and then read on all of them. */
async function assertWorking(nodeids: readonly number[]): Promise<void> {
  for (const nodeid of nodeids) {
    const id = ++lastId
    const written = await replica(nodeid).perform({ type: 'write', key: 'a/x', id }, hangLimitMs)
    is(written.became, 'ok', `node ${nodeid}: ${written.code}`)

    for (const reader of nodeids) {
      const { value } = await replica(reader).perform({ type: 'read', key: 'a/x' }, hangLimitMs)
      is(value, id)
    }
  }
}

/** Resumes a hung process, and checks that it catches up. */
async function resume(nodeid: number): Promise<void> {
  ok(replica(nodeid).alive)

  await replica(nodeid).kill('SIGCONT')
  await allUpToDate(replicas)
  // A single distinct digest means that all replicas agree.
  is((await digests(replicas)).length, 1)
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 4, tokenMs: longTokenMs })
  replicas = [1, 2, 3].map((nodeid) => startReplica(cluster, nodeid))
  await allUpToDate(replicas)
})

// Node 1 has the lowest id, so it normally coordinates the rounds. If it hangs, another node must do so.
for (const hanging of [1, 3]) {
  const others = [1, 2, 3].filter((nodeid) => nodeid !== hanging)

  test(`a hung process on node ${hanging} does not stop the others while a learner joins and leaves`, async () => {
    await replica(hanging).kill('SIGSTOP')
    await assertWorking(others)

    const learner = startReplica(cluster, 4)
    await learner.waitForStatus('up to date', ({ primary }) => primary)
    await assertWorking(others)

    await learner.kill()
    await replica(2).waitForStatus('without the learner', ({ members }) => !members.includes(4))
    await assertWorking(others)

    await resume(hanging)
  })

  test(`a hung process on node ${hanging} does not stop the others while the ring breaks and forms again`, async () => {
    const [first = 0, second = 0] = others

    await replica(hanging).kill('SIGSTOP')
    await cluster.node(second).daemon.kill()
    await replica(second).waitForStatus('alone', ({ members }) => members.length === 0)
    await cluster.node(second).daemon.start()

    await assertWorking([first, second])

    await resume(hanging)
  })
}

test('the replicas printed no errors', () => {
  for (const { stderr } of replicas) is(stderr, '')
})

test.after(() => cluster?.close())

test.run()
