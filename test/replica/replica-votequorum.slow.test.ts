// The policy `votequorum` on real corosync (docs/protocol, R5.20 to R5.22). A quorate ring is not enough to
// commit: lost nodes must also be reported as fenced. The first cluster has `two_node`, the second one
// `last_man_standing`.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest, shortTokenMs } from '../support/cluster-test.ts'
import { DiskReplica, untilQuorate } from '../support/disk-replicas.ts'
import { waitUntil } from '../support/wait-until.ts'

const lastManStandingWindowMs = 5000

/** Error codes of a replica that rejects a write and a read. */
const rejected = ['DeadlineExceeded', 'NoQuorum']

// Corosync's states that `untilQuorate` can wait for.
const quorate = true
const inquorate = false

let cluster: CorosyncCluster
let replicas: DiskReplica[]

const replica = (nodeid: number): DiskReplica => replicas[nodeid - 1] as DiskReplica
const start = (nodeids: readonly number[]): Promise<DiskReplica[]> =>
  Promise.all(nodeids.map((nodeid) => DiskReplica.start(cluster.node(nodeid), 'votequorum')))

/**
 * Waits until all of these replicas vote in one group, and checks that they have the same words.
 *
 * Being primary is not enough for a read. A returning voter first joins as a standby, and then starts another
 * round (R5.45). A member whose PROMISE is late in such rounds can be left out for longer than `noQuorumMs`
 * (R5.7), and then rejects reads.
 */
async function assertAgreement(nodeids: readonly number[], words: string): Promise<void> {
  for (const nodeid of nodeids) {
    await replica(nodeid).waitForGroup(nodeids)
    await replica(nodeid).ready()
  }

  for (const nodeid of nodeids) is(await replica(nodeid).read(), words)
}

/** Returns the nodes that this replica reports as missing. */
async function missingAt(nodeid: number): Promise<readonly number[]> {
  const { obstacle } = await replica(nodeid).status()
  return obstacle?.reason === 'no-quorum' ? obstacle.missing : []
}

/** Returns the number of votes that corosync expects on a node. */
async function expectedVotes(nodeid: number): Promise<number> {
  const { stdout } = await cluster.node(nodeid).exec('corosync-quorumtool', ['-s', '-i'])
  return Number(/^Expected votes: +(\d+)$/m.exec(stdout)?.[1])
}

const twoNode = clusterTest('policy votequorum with two_node')

twoNode.before(async () => {
  // Without wait_for_all, only the policy keeps a node from going on alone after a start.
  cluster = await CorosyncCluster.start({
    nodes: 2,
    tokenMs: shortTokenMs,
    quorum: { twoNode: true, waitForAll: false },
  })

  replicas = await start([1, 2])
})

twoNode('the nodes of corosync.conf vote if the options name no voters', async () => {
  equal(await replica(1).remote.call('configuredNodes'), [1, 2])
  equal((await replica(2).status()).voters, [1, 2])
})

twoNode('both nodes together commit what either of them submits', async () => {
  await replica(1).add('one')
  await replica(2).add('two')
  await assertAgreement([1, 2], 'one two')
})

twoNode('both nodes stay quorate in a partition, and neither commits', async () => {
  await cluster.partition([[1], [2]])
  for (const nodeid of [1, 2]) await untilQuorate(cluster, nodeid, [nodeid], quorate)

  equal(await Promise.all([replica(1).refusalsIn([1]), replica(2).refusalsIn([2])]), [rejected, rejected])
  equal([await missingAt(1), await missingAt(2)], [[2], [1]])
})

twoNode('a node continues alone after its peer is reported as fenced', async () => {
  await replica(2).powerOff()

  equal(await replica(1).refusalsIn([1]), rejected)

  await replica(1).reportFenced(2)
  await replica(1).waitForGroup([1])
  await replica(1).add('alone')
  is(await replica(1).read(), 'one two alone')
})

twoNode(
  'the fenced node returns with its old log, and does not commit even after a wrong fencing report',
  async () => {
    await replica(2).powerOn()
    await untilQuorate(cluster, 2, [2], quorate)
    equal(await replica(2).refusalsIn([2]), rejected)

    // The report is wrong, because node 1 runs. The restarted node 2 must not go on from its old log.
    await replica(2).reportFenced(1)
    equal(await replica(2).refusalsIn([2]), rejected)
  },
)

twoNode('once the network is restored, the fenced node catches up, and both are needed again', async () => {
  await cluster.heal()
  await assertAgreement([1, 2], 'one two alone')

  await replica(2).add('together')
  await assertAgreement([1, 2], 'one two alone together')
})

twoNode('a fencing report about a node in the view is rejected and has no effect', async () => {
  await replica(1).reportFenced(2)
  await replica(1).remote.waitFor('a refusal', (warnings) =>
    warnings.some((warning) => warning.notice === 'fencing-rejected' && warning.fenced === 2),
  )
  await cluster.partition([[1], [2]])

  equal(await replica(1).refusalsIn([1]), rejected)

  await cluster.heal()
  await replica(1).waitForGroup([1, 2])
})

twoNode('a crashed replica can be reported as fenced while its node is still in the ring', async () => {
  await replica(2).crash()

  equal(await replica(1).refusalsIn([1]), rejected)

  await replica(1).reportFenced(2)
  await replica(1).add('again')
  await replica(2).open()
  await assertAgreement([1, 2], 'one two alone together again')
})

twoNode.after(() => cluster?.close())

twoNode.run()

const lastManStanding = clusterTest('policy votequorum with last_man_standing')

lastManStanding.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 4,
    tokenMs: shortTokenMs,
    quorum: { lastManStanding: true, lastManStandingWindowMs, waitForAll: true },
  })

  replicas = await start([1, 2, 3, 4])
})

lastManStanding('four nodes commit', async () => {
  await replica(4).add('four')
  await assertAgreement([1, 2, 3, 4], 'four')
})

lastManStanding('three of four nodes are quorate, but need a fencing report for the fourth', async () => {
  await replica(4).powerOff()
  await untilQuorate(cluster, 1, [1, 2, 3], quorate)

  equal(await replica(1).refusalsIn([1, 2, 3]), rejected)
  equal(await missingAt(1), [4])

  // The report can go to any of the three replicas.
  await replica(3).reportFenced(4)
  await Promise.all([1, 2, 3].map((nodeid) => replica(nodeid).waitForGroup([1, 2, 3])))
  await replica(1).add('three')
  await assertAgreement([1, 2, 3], 'four three')
})

lastManStanding('two of four nodes continue after the expected votes have shrunk', async () => {
  await waitUntil(async () => (await expectedVotes(1)) === 3 && (await expectedVotes(2)) === 3)
  await replica(3).powerOff()
  await untilQuorate(cluster, 1, [1, 2], quorate)

  equal(await replica(2).refusalsIn([1, 2]), rejected)

  await replica(2).reportFenced(3)
  await replica(1).waitForGroup([1, 2])
  await replica(2).add('two')
  await assertAgreement([1, 2], 'four three two')
})

lastManStanding('the last node is not quorate, and does not commit even after fencing reports', async () => {
  await replica(2).powerOff()
  await untilQuorate(cluster, 1, [1], inquorate)
  await replica(1).reportFenced(2)

  equal(await replica(1).refusalsIn([1]), rejected)
})

lastManStanding('all nodes return, and nothing that was committed is lost', async () => {
  for (const nodeid of [2, 3, 4]) await replica(nodeid).powerOn()
  await assertAgreement([1, 2, 3, 4], 'four three two')

  await replica(3).add('all')
  await assertAgreement([1, 2, 3, 4], 'four three two all')
})

lastManStanding('two of four nodes are not quorate if the other two fail at the same time', async () => {
  await Promise.all([replica(3).powerOff(), replica(4).powerOff()])
  await untilQuorate(cluster, 1, [1, 2], inquorate)
  await replica(1).reportFenced(3)
  await replica(1).reportFenced(4)

  equal(await replica(1).refusalsIn([1, 2]), rejected)
})

lastManStanding(
  'after half of the nodes failed, three nodes do not commit until the fourth is back',
  async () => {
    // Corosync on node 3 starts while there is no quorum. With `wait_for_all`, it then waits for all nodes.
    await replica(3).powerOn()
    await untilQuorate(cluster, 3, [1, 2, 3], inquorate)

    equal(await replica(1).refusalsIn([1, 2, 3]), rejected)

    await replica(4).powerOn()
    await assertAgreement([1, 2, 3, 4], 'four three two all')
  },
)

lastManStanding.after(() => cluster?.close())

lastManStanding.run()
