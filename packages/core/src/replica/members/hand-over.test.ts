import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { type Cluster, type CounterReplica, onCluster } from '../cluster.test-support.ts'

const test = suite('closing with the votequorum policy')

interface Pair {
  readonly a: CounterReplica
  readonly b: CounterReplica
  readonly cluster: Cluster
  reopen(nodeid: number): Promise<CounterReplica>
}

function onPair(run: (pair: Pair) => Promise<void>): () => Promise<void> {
  const disks = [new MemoryDisk(), new MemoryDisk()]
  const options = (nodeid: number) => ({ policy: 'votequorum', storage: disks[nodeid - 1]?.open() }) as const

  return onCluster(
    async (cluster) => {
      const [a, b] = (await cluster.openAll(options)) as [CounterReplica, CounterReplica]
      await run({ a, b, cluster, reopen: (nodeid) => cluster.open(nodeid, options(nodeid)) })
    },
    [1, 2],
  )
}

/** Closes a replica, and returns its warnings. */
async function close(replica: CounterReplica): Promise<string[]> {
  const warnings: string[] = []
  replica.on('warning', ({ notice }) => warnings.push(notice))
  await replica.close()
  return warnings
}

test(
  'each replica continues while the other one is closed',
  onPair(async ({ a, b, reopen }) => {
    equal(await close(b), [])
    is(await a.submit.add(1), 1)

    const reopened = await reopen(2)
    await reopened.ready()
    equal(reopened.status.standbys, [])

    equal(await close(a), [])
    is(await reopened.submit.add(1), 2)
    equal(await close(reopened), [])
  }),
)

test(
  'two replicas close concurrently without a warning',
  onPair(async ({ a, b }) => {
    equal(await Promise.all([close(a), close(b)]), [[], []])
  }),
)

test(
  'a replica that is cut off closes with a warning',
  onPair(async ({ a, b, cluster }) => {
    cluster.network.partition([[1], [2]])
    await waitUntil(() => !a.status.primary && !b.status.primary, 'the partition')

    for (const replica of [a, b]) equal(await close(replica), ['hand-over-failed'])
  }),
)

test(
  'a replica closes with a warning if the other one does not respond',
  onPair(async ({ a, b, cluster }) => {
    cluster.network.withhold(1)

    equal(await close(b), ['hand-over-failed'])

    cluster.network.release(1)
    await close(a)
  }),
)

test.run()
