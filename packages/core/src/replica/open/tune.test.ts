// `replica.admin.tune`: when changed limits and timeouts take effect, and which changes are rejected.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { QuorateError } from '../../errors.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { type CounterReplica, counter, failureOf, onCluster, onOneNode } from '../cluster.test-support.ts'
import type { Tunables } from './change-bounds.ts'
import { openReplica } from './open-replica.ts'

const test = suite('tuning')

/** Runs a test on a replica that is the only voter. */
const onSingleReplica = (run: (replica: CounterReplica) => Promise<void> | void) =>
  onOneNode(async (cluster) => run((await cluster.openAll())[0] as CounterReplica))

/** Submits ten commands together, and returns the number of entries that contain them. */
async function countEntriesForTenCommands(replica: CounterReplica): Promise<number> {
  const before = replica.status.applied
  await Promise.all(Array.from({ length: 10 }, () => replica.submit.add(1)))
  return replica.status.applied - before
}

test(
  'a new batchCommandsMax applies from the next batch',
  onSingleReplica(async (replica) => {
    assert.is(await countEntriesForTenCommands(replica), 1)

    replica.admin.tune({ limits: { batchCommandsMax: 2 } })
    assert.is(await countEntriesForTenCommands(replica), 5)

    // `undefined` restores the default.
    replica.admin.tune({ limits: { batchCommandsMax: undefined } })
    assert.is(await countEntriesForTenCommands(replica), 1)
  }),
)

test(
  'commands that wait for room are sent when openCommandsMax is raised',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll(() => ({ limits: { openCommandsMax: 2 } }))) as [CounterReplica]

    cluster.network.partition([[1], [2, 3]])
    const responses = Array.from({ length: 5 }, () => replica.submit.add(1))
    assert.is(replica.status.pending.waiting, 3)

    replica.admin.tune({ limits: { openCommandsMax: 4 } })
    assert.is(replica.status.pending.waiting, 1)

    // Lowering the limit does not take back commands that were already admitted.
    replica.admin.tune({ limits: { openCommandsMax: 1 } })
    assert.is(replica.status.pending.waiting, 1)

    cluster.network.heal()
    assert.equal(await Promise.all(responses), [1, 2, 3, 4, 5])
  }),
)

test(
  'lowering noQuorumMs also shortens a wait in progress',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as [CounterReplica]

    cluster.network.partition([[1], [2, 3]])
    await waitUntil(() => !replica.status.primary, 'node 1 knows that it is alone')
    const read = failureOf(replica.read((state) => state.value))
    replica.admin.tune({ timeouts: { noQuorumMs: 1 } })

    assert.is(await read, 'NoQuorum')
  }),
)

test('a batch always fits into one message of the transport', async () => {
  const transport = new MemoryNetwork({ nodes: [1], messageBytesMax: 10_000 }).node(1)
  const replica = await openReplica({ machine: counter, group: 'small', transport, voters: [1] })

  replica.admin.tune({ limits: { batchBytesMax: 1_000_000 } })
  const names = Array.from({ length: 40 }, (_, i) => `${i}`.repeat(400))
  await Promise.all(names.map((name) => replica.submit.register(name)))

  assert.equal(replica.state.names, names)

  await replica.close()
})

test(
  'a lower unreadEventsMax applies to open event streams',
  onSingleReplica(async (replica) => {
    const events = replica.events()

    replica.admin.tune({ limits: { unreadEventsMax: 1 } })
    for (const name of ['a', 'b']) await replica.submit.register(name)
    await events.next()

    assert.match(String(await events.next().catch(String)), /1 events were not read in time/)
  }),
)

test(
  '`tuned` lists the changed options, and is not published if there are none',
  onSingleReplica(async (replica) => {
    const published: unknown[] = []

    replica.on('tuned', ({ changed, limits, timeouts }) =>
      published.push([changed, limits.batchCommandsMax, timeouts.tickMs]),
    )
    replica.admin.tune({ limits: { batchCommandsMax: 7 }, timeouts: { tickMs: 200 } })
    replica.admin.tune({ limits: { batchCommandsMax: 7 } })
    replica.admin.tune({ limits: { batchCommandsMax: undefined } })
    replica.admin.tune({})
    await replica.submit.add(1)

    assert.equal(published, [
      [['limits.batchCommandsMax', 'timeouts.tickMs'], 7, 200],
      // 512 is the default.
      [['limits.batchCommandsMax'], 512, 200],
    ])
    assert.is(replica.admin.bounds.timeouts.tickMs, 200)
  }),
)

const invalidCases: readonly [description: string, changes: unknown, message: RegExp][] = [
  ['null instead of changes', null, /needs an object with limits or timeouts \(got null\)/],
  ['an unknown option', { limit: {} }, /there is no option limit. Did you mean limits/],
  ['an unknown limit', { limits: { batchMax: 1 } }, /there is no limits.batchMax. Valid names: /],
  ['a number as limits', { limits: 5 }, /limits must be an object \(got 5\)/],
  ['null as limits', { limits: null }, /limits must be an object \(got null\)/],
  [
    'a string as timeout',
    { timeouts: { tickMs: '5' } },
    /timeouts.tickMs must be a positive integer \(got '5'\)/,
  ],
  [
    'a changed chunkBytesMax',
    { limits: { chunkBytesMax: 1 } },
    /chunkBytesMax cannot change while a replica runs/,
  ],
  [
    'a collectionMsMax in which no round can finish',
    { timeouts: { collectionMsMax: 5 } },
    /collectionMsMax must be at least 100 \(got 5\)/,
  ],
  ['a changed chunksInFlightMax', { limits: { chunksInFlightMax: 1 } }, /chunksInFlightMax cannot change/],
  [
    'a queuedBytesMax below openBytesMax',
    { limits: { queuedBytesMax: 1 } },
    // 16777216 (16 MiB) is the default of `openBytesMax`.
    /queuedBytesMax must be at least 16777216 \(got 1\)/,
  ],
  [
    'an openCommandsMax above that of the machine',
    { limits: { openCommandsMax: 1e9 } },
    /raise openCommandsMax in the mach/,
  ],
]

for (const [description, changes, message] of invalidCases) {
  test(
    `tune rejects ${description} and changes nothing`,
    onSingleReplica((replica) => {
      const before = replica.admin.bounds
      const withValidChange = { timeouts: { stallMs: 7 }, ...(changes as Tunables) }
      const tunables = changes === null ? changes : withValidChange

      assert.throws(
        () => replica.admin.tune(tunables as Tunables),
        (error: QuorateError) => error.code === 'BadOption' && message.test(error.message),
      )
      assert.equal(replica.admin.bounds, before)
    }),
  )
}

test(
  'limits that depend on each other can be raised together',
  onSingleReplica((replica) => {
    const openBytesMax = 2 ** 30

    assert.throws(() => replica.admin.tune({ limits: { openBytesMax } }), /queuedBytesMax must be at least/)

    replica.admin.tune({
      limits: { openBytesMax, queuedBytesMax: openBytesMax, backlogBytesMax: openBytesMax },
    })
    assert.is(replica.admin.bounds.limits.openBytesMax, openBytesMax)
  }),
)

test(
  'a closed replica cannot be tuned',
  onSingleReplica(async (replica) => {
    await replica.close()

    assert.throws(
      () => replica.admin.tune({ limits: { batchCommandsMax: 1 } }),
      (error: QuorateError) => error.code === 'Closed',
    )
  }),
)

test('a reducer that calls tune fails, and its error suggests ctx.emit', async () => {
  const machine = defineMachine({
    name: 'tuner',
    version: 1,
    initial: () => ({}),
    reducers: {
      tune() {
        replica.admin.tune({ limits: { batchCommandsMax: 1 } })
      },
    },
  })

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica: { admin: { tune(changes: Tunables): void }; close(): Promise<void> } = await openReplica({
    machine,
    group: 'tuner',
    transport,
    voters: [1],
  })

  const { submit } = replica as unknown as { submit: { tune(): Promise<void> } }
  const error = await submit.tune().catch((thrown: unknown) => thrown)

  assert.instance(error, QuorateError)
  assert.match(String(error), /replica\.admin\.tune in a reducer .* Emit an event with ctx\.emit/)

  await replica.close()
})

test.run()
