// `replica.admin.force`: the remaining members continue, and members that return with the old log discard it.

import { channel } from 'node:diagnostics_channel'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { type Cluster, type CounterReplica, onCluster, onOneNode } from '../cluster.test-support.ts'
import type { ReplicaStatus } from '../reports/status.ts'

const test = suite('force')
type Three = [CounterReplica, CounterReplica, CounterReplica]

/** Adds 100 on nodes 2 and 3 only, and then lets node 1 continue without them. */
async function splitByForce({ network }: Cluster, [survivor, second, third]: Three): Promise<void> {
  await survivor.submit.add(1)
  await Promise.all([second, third].map((replica) => replica.read(() => {})))
  network.partition([[1], [2, 3]])
  await second.submit.add(100)
  await waitUntil(() => !survivor.status.primary, 'node 1 is alone')
  survivor.admin.force({ missing: [2, 3], voters: [1] })
  await survivor.ready()
}

const isPrimaryWith = ({ primary, voters }: ReplicaStatus, nodeids: readonly number[]): boolean =>
  primary && voters.nodeids.join() === nodeids.join()

test(
  'the only survivor of three continues alone with a new voter set',
  onCluster(async (cluster) => {
    const [survivor, second, third] = (await cluster.openAll()) as Three
    await survivor.submit.add(1)
    await Promise.all([second.close(), third.close()])
    await waitUntil(() => survivor.status.obstacle?.reason === 'no-quorum', 'the survivor waits')

    const waiting = survivor.submit.add(10)
    survivor.admin.force({ missing: [2, 3], voters: [1] })

    assert.is(await waiting, 11)
    assert.equal(survivor.status.voters, { nodeids: [1], policy: 'majority' })
    assert.is(await survivor.read((state) => state.value), 11)
  }),
)

test(
  'without `logOf`, force has no effect unless `missing` lists all missing voters',
  onCluster(async (cluster) => {
    const [survivor, second, third] = (await cluster.openAll()) as Three
    await Promise.all([second.close(), third.close()])
    await waitUntil(() => survivor.status.obstacle?.reason === 'no-quorum', 'the survivor waits')

    const noQuorum = survivor.once('no-quorum')
    survivor.admin.force({ missing: [2], voters: [1] })

    assert.equal((await noQuorum).obstacle, { reason: 'no-quorum', missing: [3] })
    assert.is(survivor.status.primary, false)
  }),
)

test(
  'returning members archive their old log and rejoin as standbys',
  onCluster(async (cluster) => {
    const replicas = (await cluster.openAll()) as Three
    const [survivor, second, third] = replicas

    await splitByForce(cluster, replicas)
    assert.is(await survivor.submit.add(10), 11)

    const warnings: string[] = []
    second.on('warning', ({ notice }) => warnings.push(notice))
    cluster.network.heal()
    await waitUntil(() => replicas.every(({ status }) => isPrimaryWith(status, [1])), 'all are back')
    assert.equal(warnings, ['archived'])
    assert.equal(
      replicas.map(({ status }) => status.role),
      ['voter', 'standby', 'standby'],
    )
    assert.is(await second.read((state) => state.value), 11)
    assert.is(await third.submit.add(1), 12)
  }),
)

test(
  'while switching to the new log, a member exposes no state and calls no subscriber',
  onCluster(async (cluster) => {
    const replicas = (await cluster.openAll()) as Three
    const [survivor, second] = replicas
    await splitByForce(cluster, replicas)
    for (let count = 0; count < 20; count++) await survivor.submit.add(1)

    const seen: unknown[] = []
    second.subscribe(
      ({ value }) => value,
      (value) => seen.push(value),
    )
    const warningChannel = channel('quorate:warning')

    // The channel is called synchronously, before the replica can catch up.
    const onWarning = (message: unknown): void => {
      if ((message as { nodeid: number }).nodeid !== 2) return
      assert.throws(() => second.state, /given up its state/)
      seen.push(second.hasState)
    }

    warningChannel.subscribe(onWarning)
    cluster.network.heal()
    await waitUntil(() => replicas.every(({ status }) => isPrimaryWith(status, [1])), 'all are back')
    warningChannel.unsubscribe(onWarning)

    // First `hasState` at the time of the warning, then a single notification with the final value.
    assert.equal(seen, [false, 21])
  }),
)

test(
  'a member that returns emits the events of the new log, although its old log had higher indexes',
  onCluster(async (cluster) => {
    const replicas = (await cluster.openAll()) as Three
    const [survivor, second] = replicas

    await splitByForce(cluster, replicas)
    const emitted: unknown[] = []
    const reading = (async () => {
      for await (const { event } of second.events()) emitted.push(event)
    })()

    for (let i = 0; i < 20; i++) await second.submit.register(`given up ${i}`)
    cluster.network.heal()
    await waitUntil(() => replicas.every(({ status }) => isPrimaryWith(status, [1])), 'all are back')

    const before = emitted.length
    await survivor.submit.register('kept')
    await waitUntil(() => emitted.length > before, 'the new events are emitted')

    assert.equal(emitted.at(-1), { registered: 'kept' })

    await second.close()
    await reading
  }),
)

test(
  'when a member returns with its disk, it archives the old log there, and stores the new one',
  onCluster(async (cluster) => {
    const disk = new MemoryDisk()
    const replicas = (await cluster.openAll((nodeid) =>
      nodeid === 2 ? { storage: disk.open() } : {},
    )) as Three

    await splitByForce(cluster, replicas)
    const [survivor, second, third] = replicas
    await Promise.all([second.close(), third.close()])

    cluster.network.heal()
    const returned = await cluster.open(2, { storage: disk.open() })
    await returned.ready()
    assert.is(await returned.submit.add(10), 11)
    assert.is(disk.archives.length, 1)
    assert.equal(disk.archives[0]?.record.voters.nodeids, [1, 2, 3])

    await returned.close()
    await survivor.submit.add(1)
    const reopened = await cluster.open(2, { storage: disk.open(), voters: [1] })
    await reopened.ready()
    assert.is(reopened.state.value, 12)
    assert.is(disk.archives.length, 1)
  }),
)

test(
  'force throws if an option is invalid, the daemon is down or the replica is closed',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1)

    await replica.ready()
    assert.throws(() => replica.admin.force({ voters: [] }), /replica.admin.force: voters is empty/)
    assert.throws(() => replica.admin.force({ voters: [1, 1] }), /voters contains node 1 twice/)
    assert.throws(() => replica.admin.force({ missing: [0] }), /missing has the invalid node id 0/)
    assert.throws(() => replica.admin.force({ logOf: 1.5 }), /logOf has the invalid node id 1.5/)

    cluster.network.crashNode(1)
    await replica.once('down')
    assert.throws(() => replica.admin.force({}), /No quorum: the local daemon is down/)

    await replica.close()
    assert.throws(() => replica.admin.force({}), /was closed/)
  }),
)

test(
  'two sides that were forced both keep working and report the conflict, until `logOf` chooses one',
  onCluster(async (cluster) => {
    const replicas = (await cluster.openAll()) as Three
    const [first, second] = replicas

    await splitByForce(cluster, replicas)
    second.admin.force({ missing: [1, 3], voters: [2] })
    await waitUntil(() => isPrimaryWith(second.status, [2]), 'node 2 is forced')

    cluster.network.heal()
    await waitUntil(
      () => replicas.every(({ status }) => status.conflict?.reason === 'siblings'),
      'all have met',
    )
    assert.equal([await first.submit.add(1), await second.submit.add(1)], [2, 102])

    first.admin.force({ logOf: 1 })
    await waitUntil(() => replicas.every(({ status }) => isPrimaryWith(status, [1])), 'all follow node 1')
    assert.is(await second.submit.add(1), 3)
    for (const { status } of replicas) assert.is(status.conflict, null)
  }),
)

test.run()
