// The voters of a group are the nodes that corosync.conf lists when the group is created (docs/protocol, R3.4
// and R3.5). A node that is added later is a standby, even after a rolling restart. It does not start a
// second group either.

import type { ConfSection } from '@quorate/testkit'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { DiskReplica } from '../support/disk-replicas.ts'
import { failureOf } from '../support/programs/cpg-client.ts'

const test = clusterTest('the node list as voters')

let cluster: CorosyncCluster
let first: DiskReplica
let second: DiskReplica
let added: DiskReplica

/** Node 3's `node { … }` block in corosync.conf. The second test adds it on nodes 1 and 2. */
let entry: ConfSection

const configuredNodes = (replica: DiskReplica): Promise<number[]> => replica.remote.call('configuredNodes')
const start = (nodeid: number): Promise<DiskReplica> => DiskReplica.start(cluster.node(nodeid), 'majority')

async function assertWarned(replica: DiskReplica): Promise<void> {
  const expected = { notice: 'voters-differ', voters: [1, 2], configured: [1, 2, 3] }
  await replica.remote.waitFor('a warning', (warnings) => warnings.length > 0)
  equal(replica.remote.events, [expected])
}

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 3,
    tokenMs: longTokenMs,
    daemons: [1, 2],
    configure: (conf, nodeid) => {
      if (nodeid < 3) entry = conf.sections('nodelist')[0]?.entries.splice(2, 1)[0] as ConfSection
    },
  })
  ;[first, second] = await Promise.all([start(1), start(2)])
})

test('the voters of a new group are the nodes that corosync.conf lists', async () => {
  await first.add('two')

  equal((await second.status()).voters, [1, 2])
  equal(await configuredNodes(first), [1, 2])
  is(await second.read(), 'two')
})

test('the group continues when a reload adds a node whose daemon is not running yet', async () => {
  for (const nodeid of [1, 2]) {
    cluster.node(nodeid).configure((conf) => conf.sections('nodelist')[0]?.entries.push(entry))
  }

  await cluster.node(1).reload()
  equal(await configuredNodes(first), [1, 2, 3])

  await first.add('more')
  equal((await first.status()).voters, [1, 2])
  equal(first.remote.events, [])
})

test('the new node learns from the group that it does not vote, and warns', async () => {
  await cluster.node(3).daemon.start()
  added = await start(3)
  await added.waitForGroup([1, 2, 3])
  const { role, voters } = await added.status()

  equal([role, voters], ['standby', [1, 2]])
  is(await added.read(), 'two more')
  await assertWarned(added)
})

test('a rolling restart does not change the voters, and every node warns', async () => {
  for (const replica of [first, second]) {
    await replica.crash()
    await replica.open()
    const { role, voters } = await replica.waitForGroup([1, 2, 3])

    equal([role, voters], ['voter', [1, 2]])
    await assertWarned(replica)
  }

  await added.add('still')
  is(await first.read(), 'two more still')
})

test('opening a replica without a daemon fails with CS_ERR_LIBRARY', async () => {
  await first.powerOff()

  is((await failureOf(first.open())).code, 'CS_ERR_LIBRARY')

  await first.powerOn()
  await first.waitForGroup([1, 2, 3])
})

test.after(() => cluster?.close())

test.run()
