// `recover`, as an application calls it: on a storage, and on a replica that has none.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { type Cluster, type CounterReplica, failureOf, onCluster } from '../cluster.test-support.ts'
import type { Warning } from '../reports/warnings.ts'
import { recover } from './recover.ts'

const test = suite('recover')

type Three<T> = [T, T, T]

const history = {}

/** Opens three replicas with disks, which have all applied the value 1. */
async function openWithDisks(cluster: Cluster) {
  const disks: Three<MemoryDisk> = [new MemoryDisk(), new MemoryDisk(), new MemoryDisk()]
  const opened = await cluster.openAll((nodeid) => ({
    history,
    storage: (disks[nodeid - 1] as MemoryDisk).open(),
  }))
  const replicas = opened as Three<CounterReplica>

  await replicas[0].submit.add(1)
  await Promise.all(replicas.map((replica) => replica.barrier()))
  return { disks, replicas }
}

const isReplaced = (replica: CounterReplica): boolean => replica.status.obstacle?.reason === 'replaced'

test(
  'the survivor continues alone, with the same group id, a new history and a warning',
  onCluster(async (cluster) => {
    const { disks, replicas } = await openWithDisks(cluster)
    const { groupId } = replicas[0].status
    const historyId = replicas[0].history.id
    await cluster.close()

    const recovery = await recover(disks[0].open())
    const survivor = await cluster.open(1, { history, storage: disks[0].open() })
    const warning = (await survivor.once('warning')) as Warning

    assert.is(await survivor.submit.add(10), 11)
    assert.equal(recovery.voters, { nodeids: [1], policy: 'majority' })
    assert.equal(warning, { notice: 'recovered', index: recovery.index })
    assert.is(survivor.status.groupId, groupId)
    assert.is.not(survivor.history.id, historyId)
  }),
)

test(
  'old replicas keep their data and report `replaced`, and vote again once they are empty',
  onCluster(async (cluster) => {
    const { disks, replicas } = await openWithDisks(cluster)
    const [first, ...old] = replicas
    await first.close()
    await old[0].submit.add(100)
    await old[1].barrier()

    await recover(disks[0].open())
    const survivor = await cluster.open(1, { storage: disks[0].open() })
    await waitUntil(() => old.every(isReplaced), 'the old replicas have retired')

    assert.is(await survivor.submit.add(10), 11)
    assert.is(survivor.status.conflict, null)
    assert.is(await failureOf(old[0].with({ deadlineMs: 20 }).submit.add(1)), 'DeadlineExceeded unapplied')
    assert.equal([old[0].state.value, disks[1].archives.length], [101, 0])

    await Promise.all(old.map((replica) => replica.close()))
    const emptied = await Promise.all([2, 3].map((nodeid) => cluster.open(nodeid)))
    await Promise.all(emptied.map((replica) => replica.ready()))
    await survivor.admin.changeVoters({ add: [2, 3] })
    await survivor.close()
    assert.is(await emptied[0]?.submit.add(1), 12)
  }),
)

test(
  'a retired replica reports `replaced` from the moment it opens, and while its daemon is down',
  onCluster(async (cluster) => {
    const { disks, replicas } = await openWithDisks(cluster)
    await replicas[0].close()
    await recover(disks[0].open())
    await cluster.open(1, { storage: disks[0].open() })
    await waitUntil(() => isReplaced(replicas[1]), 'node 2 has retired')
    await cluster.close()

    const reopened = await cluster.open(2, { storage: disks[1].open() })
    assert.ok(isReplaced(reopened))

    cluster.network.crashNode(2)
    await reopened.once('down')
    assert.ok(isReplaced(reopened))
  }),
)

test(
  'a replica without storage hands its state to a disk in memory',
  onCluster(async (cluster) => {
    // The state takes several chunks.
    const limits = { chunkBytesMax: 1024 }
    const [first, ...lost] = (await cluster.openAll(() => ({ limits }))) as Three<CounterReplica>
    const names = Array.from({ length: 100 }, (_, index) => String(index).repeat(200))
    await Promise.all(names.map((name) => first.submit.register(name)))

    await Promise.all(lost.map((replica) => replica.close()))
    const empty = await Promise.all([2, 3].map((nodeid) => cluster.open(nodeid)))
    await waitUntil(() => first.status.obstacle?.reason === 'lost-data', 'the group waits')

    const disk = await recover(first)
    await cluster.open(1, { storage: disk.open() })

    assert.is(first.status.ended?.code, 'Closed')
    for (const replica of empty) assert.equal(await replica.read((state) => [...state.names]), names)
  }),
)

test(
  'a rejected recovery leaves the replica open',
  onCluster(async (cluster) => {
    const blank = await cluster.open(1)
    assert.is(await failureOf(recover(blank)), 'Rejected')

    const storage = new MemoryDisk().open()
    const [stored] = await Promise.all([cluster.open(2, { storage }), cluster.open(3)])
    await stored.ready()
    assert.is(await failureOf(recover(stored)), 'BadOption')
    assert.is(await failureOf(recover(storage)), 'BadOption')

    await blank.submit.add(1)
    assert.is(await stored.submit.add(1), 2)
  }),
)

test(
  'a rejected recovery closes the storage, and leaves it unchanged',
  onCluster(async (cluster) => {
    const { disks } = await openWithDisks(cluster)
    await cluster.close()

    const emptyDisk = new MemoryDisk()
    assert.is(await failureOf(recover(emptyDisk.open())), 'Rejected')
    assert.is(await emptyDisk.open().load(), null)

    for (const options of [{ voters: [1] }, { voter: [1] }, [1], null]) {
      assert.is(await failureOf(recover(disks[0].open(), options as never)), 'BadOption')
    }
    assert.is(await failureOf(recover('/var/lib/data' as never)), 'BadOption')
    assert.is((await disks[0].open().load())?.record.group?.startedMs, 0)
  }),
)

test(
  'a recovery whose write fails reports the error',
  onCluster(async (cluster) => {
    const { disks } = await openWithDisks(cluster)
    await cluster.close()

    const storage = disks[0].open()
    const error = new Error('EIO')
    disks[0].fail(error)

    assert.is(await recover(storage).catch((caught) => caught), error)
  }),
)

test(
  'a recovered storage does not open as a learner, which would retire the old group without serving',
  onCluster(async (cluster) => {
    const { disks, replicas } = await openWithDisks(cluster)
    await replicas[0].close()
    await recover(disks[0].open())

    const opening = cluster.open(1, { storage: disks[0].open(), role: 'learner' })

    assert.is(await failureOf(opening), 'BadOption')
    assert.is(await replicas[1].submit.add(1), 2)
  }),
)

test.run()
