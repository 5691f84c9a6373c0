import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { failureOf, onCluster, onOneNode } from '../cluster.test-support.ts'

const test = suite('replica.metadata')

const increment = (value: unknown): number => Number(value ?? 0) + 1

test(
  'concurrent updates on all replicas are all applied, and stay out of the history',
  onCluster(async (cluster) => {
    const replicas = await cluster.openAll(() => ({ history: {} }))

    const updates = [...replicas, ...replicas].map(({ metadata }) => metadata.update('secret', increment))
    assert.equal((await Promise.all(updates)).toSorted(), [1, 2, 3, 4, 5, 6])

    for (const replica of replicas) {
      await replica.barrier()
      assert.equal([...replica.metadata.records], [['secret', 6]])
      assert.not.match(JSON.stringify([...replica.history.entries()]), 'secret')
    }
  }),
)

test(
  'a replica that receives a snapshot gets the records, and reports the change',
  onCluster(async (cluster) => {
    const limits = { retainedEntriesMax: 1 }
    const [first, , third] = await cluster.openAll(() => ({ limits }))
    await third?.close()
    await first?.metadata.update('owner', () => ({ name: 'ann' }))
    for (let count = 0; count < 20; count++) await first?.submit.add(1)

    const blank = await cluster.open(3, { limits })
    const reported: unknown[] = []
    blank.on('metadata', () => reported.push(blank.metadata.records.get('owner')))
    assert.is.not((await blank.once('current')).snapshot, null)

    await waitUntil(() => reported.length > 0, 'the event')
    assert.equal(reported.at(-1), { name: 'ann' })
  }),
)

test(
  'a replica that crashes in an idle group still has the last change after restarting without a majority',
  onCluster(async (cluster) => {
    const disk = new MemoryDisk()
    const storage = disk.open()
    const replicas = await cluster.openAll((nodeid) => (nodeid === 1 ? { storage } : {}))

    await replicas[0]?.metadata.update('owner', () => 'ann')
    await replicas[0]?.barrier()

    // This completes the pending writes. The replica cannot write when it closes.
    await storage.close()
    disk.crash()
    await cluster.close()

    assert.is((await cluster.open(1, { storage: disk.open() })).metadata.records.get('owner'), 'ann')
  }),
)

test(
  'records beyond the limit are rejected, and a deletion makes room',
  onOneNode(async (cluster) => {
    const { metadata } = await cluster.open(1)
    const fill = (key: string) => failureOf(metadata.update(key, () => 'x'.repeat(500_000)))

    // Eight of these records fit into the limit of 4 MiB.
    for (const key of 'abcdefgh') assert.is(await fill(key), 'fulfilled')
    assert.is(await fill('i'), 'MetadataFull unapplied')

    await metadata.update('a', () => undefined)
    assert.is(await fill('i'), 'fulfilled')
    assert.equal([...metadata.records.keys()], [...'bcdefghi'])
  }),
)

test.run()
