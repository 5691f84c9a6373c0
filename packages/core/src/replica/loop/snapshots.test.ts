// Snapshots that keep the log on a replica's disk short, and snapshots for joiners and backups.

import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { original } from 'immer'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { equal, is } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import type { Storage, Stored } from '../../ports/storage.ts'
import type { Channel, Transport } from '../../ports/transport.ts'
import { type Cluster, type CounterReplica, counter, onCluster, onOneNode } from '../cluster.test-support.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import type { ReplicaOptions } from '../open/options.ts'
import type { Replica } from '../replica.ts'
import { stateAtEnd } from '../stored/offline-tools.ts'
import { ChunkBuffers } from './snapshots.ts'

const test = suite('snapshots')

type Bounds = Pick<ReplicaOptions, 'clock' | 'limits' | 'timeouts'>

async function open(cluster: Cluster, disk: MemoryDisk, bounds: Bounds): Promise<CounterReplica> {
  const replica = await cluster.open(1, { storage: disk.open(), ...bounds })
  await replica.ready()
  return replica
}

/** Adds 1 several times. Each command becomes a separate entry. */
async function add(replica: CounterReplica, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await replica.submit.add(1)
}

async function loadDisk(disk: MemoryDisk): Promise<Stored> {
  const storage = disk.open()
  const stored = await storage.load()
  await storage.close()
  return stored as Stored
}

const logBytes = ({ entries }: Stored): number =>
  entries.reduce((sum, { payload }) => sum + payload.length, 0)

const smallLog = { limits: { logBytesMax: 2000, retainedEntriesMax: 10 } }

test(
  'the stored log stays within its limit, and a restart restores the state',
  onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    const replica = await open(cluster, disk, smallLog)

    await add(replica, 300)
    await replica.close()
    const stored = await loadDisk(disk)
    assert.ok((stored.snapshot?.index ?? 0) > 200, `the snapshot is at ${stored.snapshot?.index}`)
    assert.ok(stored.start.index <= (stored.snapshot?.index ?? 0))
    assert.ok(stored.record.commit >= (stored.snapshot?.index ?? 0))
    assert.ok(logBytes(stored) < 4000, `${logBytes(stored)} bytes of log`)

    const reopened = await open(cluster, disk, smallLog)
    assert.is(await reopened.submit.add(1), 301)
  }),
)

/** Loads copies of the entries, and tracks them in `payloadRefs`, to see whether the replica frees them. */
function trackingPayloads(storage: Storage, payloadRefs: WeakRef<Uint8Array>[]): Storage {
  return {
    write: (write, done) => storage.write(write, done),
    close: () => storage.close(),
    async load() {
      const stored = (await storage.load()) as Stored
      const entries = stored.entries.map((entry) => ({ ...entry, payload: entry.payload.slice() }))
      for (const { payload } of entries) payloadRefs.push(new WeakRef(payload))
      return { ...stored, entries }
    },
  }
}

test(
  'loaded entries are freed when the log no longer needs them',
  onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    const before = await open(cluster, disk, {})
    await add(before, 20)
    await before.close()

    const payloadRefs: WeakRef<Uint8Array>[] = []
    const replica = await cluster.open(1, {
      storage: trackingPayloads(disk.open(), payloadRefs),
      ...smallLog,
    })
    await add(replica, 30)
    collectGarbage()

    assert.ok(payloadRefs.length >= 20)
    assert.is(payloadRefs.filter((payload) => payload.deref() !== undefined).length, 0)
  }),
)

test(
  'entries that other replicas may lack are kept after a snapshot',
  onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    const replica = await open(cluster, disk, { limits: { logBytesMax: 2000, retainedEntriesMax: 250 } })

    await add(replica, 300)
    await replica.close()
    const { start, snapshot, entries } = await loadDisk(disk)

    assert.ok((snapshot?.index ?? 0) - start.index > 100, `from ${start.index}, snapshot ${snapshot?.index}`)
    assert.ok(entries.length >= 250)
  }),
)

test(
  'a crash at any moment loses no confirmed command',
  onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    let value = 0

    for (let round = 0; round < 20; round++) {
      const replica = await open(cluster, disk, { limits: { logBytesMax: 200, retainedEntriesMax: 1 } })
      // Vary the number of commands, so that the crashes hit different stages of a snapshot.
      const count = 3 + ((round * 7) % 17)
      await add(replica, count)
      value += count
      disk.crash()
      await replica.close().catch(() => {})
    }

    const replica = await open(cluster, disk, smallLog)

    assert.is(replica.state.value, value)
  }),
)

test(
  'a log that grows slowly is replaced by a snapshot once it is old enough',
  onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    const replica = await open(cluster, disk, { timeouts: { snapshotMs: 20 } })

    // This loop is the check: it ends only if new snapshots keep being stored.
    const snapshots = new Set<number | undefined>()
    while (snapshots.size < 3) {
      await replica.submit.add(1)
      snapshots.add(replica.status.stored?.snapshot)
    }
  }),
)

/** Delays the callbacks of the writes that complete a snapshot. */
function delayingSnapshots(storage: Storage, waiting: (() => void)[]): Storage {
  return {
    load: () => storage.load(),
    close: () => storage.close(),
    write(write, done) {
      if (write.snapshot === undefined) storage.write(write, done)
      else storage.write(write, (error) => waiting.push(() => done(error)))
    },
  }
}

test(
  'status reports a snapshot once it is complete on disk',
  onOneNode(async (cluster) => {
    const waiting: (() => void)[] = []
    const replica = await cluster.open(1, {
      storage: delayingSnapshots(new MemoryDisk().open(), waiting),
      ...smallLog,
    })
    const adding = add(replica, 100)

    await waitUntil(() => waiting.length > 0, 'a snapshot')
    assert.is(replica.status.stored?.snapshot, 0)

    waiting.shift()?.()
    assert.ok((replica.status.stored?.snapshot ?? 0) > 0)

    for (const done of waiting) done()
    await adding
  }),
)

test(
  'status reports which of the applied entries are on disk',
  onCluster(async (cluster) => {
    const waiting: (() => void)[] = []
    let isSlow = false
    const disk = new MemoryDisk().open()
    const storage: Storage = {
      load: () => disk.load(),
      close: () => disk.close(),
      write: (write, done) =>
        disk.write(write, (error) => (isSlow ? waiting.push(() => done(error)) : done(error))),
    }

    const [replica, other] = (await cluster.openAll((nodeid) => (nodeid === 1 ? { storage } : {}))) as [
      CounterReplica,
      CounterReplica,
    ]
    await add(other, 10)
    await waitUntil(() => replica.status.stored?.last === replica.status.applied, 'all is on disk')

    isSlow = true
    const { applied, appliedCommands } = replica.status
    await add(other, 10)
    await waitUntil(() => replica.status.appliedCommands === appliedCommands + 10, 'all is applied')

    assert.is(replica.status.stored?.last, applied)

    isSlow = false
    for (const done of waiting) done()
    await waitUntil(() => replica.status.stored?.last === replica.status.applied, 'all is on disk again')
  }),
)

test(
  'a large state is not stored again while the log grows only a little',
  onOneNode(async (cluster) => {
    // The stopwatch stands still, so that only the size of the log causes snapshots, even on a slow host.
    const clock = { ...systemClock, stopwatchMs: () => 0 }
    const replica = await open(cluster, new MemoryDisk(), { clock, limits: { logBytesMax: 100 } })
    await Promise.all(Array.from({ length: 2000 }, (_, n) => replica.submit.register(`name ${n}`)))

    replica.admin.tune({ timeouts: { snapshotMs: 1 } })
    await waitUntil(
      () => replica.status.stored?.snapshot === replica.status.applied,
      'a snapshot of all names',
    )
    replica.admin.tune({ timeouts: { snapshotMs: undefined } })

    const before = replica.status.stored?.snapshot
    await add(replica, 20)

    assert.is(replica.status.stored?.snapshot, before)
  }),
)

test('a state that cannot be encoded stops the replica with an error that names the value', async () => {
  const machine = defineMachine({
    name: 'spoilt',
    version: 1,
    initial: () => ({ kept: new Map<string, unknown>() }),
    reducers: {
      spoil(state) {
        // Changes the original state and not its draft, so the machine does not notice the change.
        Map.prototype.set.call(original(state)?.kept, 'at', new URL('http://localhost'))
      },
    },
  })

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const storage = new MemoryDisk().open()
  const options = { machine, group: 'g', transport, voters: [1], storage, guard: false }
  await using replica = await openReplica({ ...options, limits: { logBytesMax: 1 } })

  await replica.ready()
  await Promise.allSettled(Array.from({ length: 100 }, () => replica.submit.spoil()))
  await waitUntil(() => replica.status.ended !== null, 'the replica has stopped')

  assert.match(
    String(replica.status.ended),
    /state cannot be encoded as a snapshot: .* state\.kept\.at is an instance of URL/,
  )
})

// Node 1 can send larger messages than nodes 2 and 3, so it can commit a command that they cannot send to a
// joiner.

const messageBytesMax = 10_000

function withSmallMessages(network: MemoryNetwork, nodeid: number): Transport {
  const transport = network.node(nodeid)
  return {
    nodeid: () => transport.nodeid(),
    ...(transport.voteLock !== undefined && { voteLock: transport.voteLock }),
    join: async (group, listener) => limited(await transport.join(group, listener)),
  }
}

function limited(channel: Channel): Channel {
  return {
    messageBytesMax,
    get self() {
      return channel.self
    },
    send(bytes) {
      if (bytes.length > messageBytesMax) throw new RangeError(`A message of ${bytes.length} bytes`)
      return channel.send(bytes)
    },
    close: () => channel.close(),
  }
}

test(
  'a command that is too large for a donor to send reaches a joiner in a snapshot',
  onCluster(
    async (cluster) => {
      const voters = [1, 2, 3]
      const transport = (nodeid: number) => ({
        transport: withSmallMessages(cluster.network, nodeid),
        voters,
      })
      const opened = [
        cluster.open(1, { voters }),
        cluster.open(2, transport(2)),
        cluster.open(3, transport(3)),
      ]

      const [first, second] = (await Promise.all(opened)) as [CounterReplica, CounterReplica]
      await first.ready()

      const name = 'large'.repeat(10_000)
      await first.submit.register(name)
      await waitUntil(() => second.state.names.length === 1, 'node 2 has the name')

      cluster.network.partition([[1], [2, 3, 4]])
      const learner = await cluster.open(4, { voters })
      await learner.ready()

      assert.equal(learner.state.names, [name])
    },
    [1, 2, 3, 4],
  ),
)

// `replica.admin.capture`: the state at one moment, encoded while commands continue.

async function withReplica<T>(act: (replica: Replica<typeof counter>) => Promise<T>): Promise<T> {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const limits = { chunkBytesMax: 64 }
  await using replica = await openReplica({
    machine: counter,
    group: 'captured',
    transport,
    voters: [1],
    limits,
  })

  await replica.ready()
  return await act(replica)
}

test('a capture does not include commands that are applied later', () =>
  withReplica(async (replica) => {
    await replica.submit.add(5)
    const { applied } = replica.status

    const captured = await replica.admin.capture()
    await replica.submit.add(7)
    const { index, state } = await stateAtEnd(counter, captured)

    assert.equal([index, state], [applied, { value: 5, names: [] }])
    assert.equal(captured.owner, { group: 'captured', nodeid: 1, machine: 'counter' })
    assert.equal([captured.start.index, captured.entries, captured.record.commit], [applied, [], applied])
  }))

test('encoding a capture yields to the event loop after each chunk', () =>
  withReplica(async (replica) => {
    let turns = 0
    const counting = setImmediate(function count() {
      turns += 1
      next = setImmediate(count)
    })
    let next = counting
    const chunks: number[] = []

    for await (const { length } of (
      (await replica.admin.capture()).snapshot as NonNullable<Stored['snapshot']>
    ).chunks) {
      chunks.push(length)
    }

    clearImmediate(next)

    assert.ok(chunks.length > 3 && Math.max(...chunks) <= 64, `${chunks}`)
    assert.ok(turns >= chunks.length - 1, `${turns} turns for ${chunks.length} chunks`)
  }))

// `ChunkBuffers`

const chunk = (...bytes: number[]): Uint8Array => Uint8Array.from(bytes)

test('chunks are copied into shared buffers', () => {
  const source = chunk(1, 2, 3)
  const kept = new ChunkBuffers().keep(source)

  source.fill(0)

  equal(kept, chunk(1, 2, 3))
  is(kept.buffer instanceof SharedArrayBuffer, true)
})

for (const [fate, dispose] of [
  ['is replaced', () => undefined],
  ['was released', (memory: ChunkBuffers) => memory.release()],
] as const) {
  test(`the buffers of a snapshot that ${fate} are reused if they are large enough`, () => {
    const memory = new ChunkBuffers()
    const before = [memory.keep(chunk(1, 2, 3)), memory.keep(chunk(4))]

    dispose(memory)
    memory.reuse()

    const after = [memory.keep(chunk(5, 6)), memory.keep(chunk(7, 8)), memory.keep(chunk(9))]
    equal(after, [chunk(5, 6), chunk(7, 8), chunk(9)])
    // Two bytes fit into the old buffer of three bytes, but not into the buffer of one byte.
    is(after[0]?.buffer, before[0]?.buffer)
    is(after[1]?.buffer === before[1]?.buffer, false)
  })
}

test.run()
