// `replica.changes`: which changes of a table it reports, and when.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { Table, type TableChange } from '../../machine/tables/table.ts'
import { TurnClock } from '../open/clock.test-support.ts'
import { openReplica } from '../open/open-replica.ts'
import type { ReplicaOptions } from '../open/options.ts'
import type { Replica } from '../replica.ts'

const test = suite('changes of a table')

// Replicas compare digests in each new second, so a pause of this process must not start one.
const clock = new TurnClock()

const outside = { skewedNode: 0 }

/** @param nodeid the machine's node. On `outside.skewedNode`, `put` stores counts that are 1 too high */
const stock = (nodeid: number) =>
  defineMachine({
    name: 'stock',
    version: 1,
    initial: (): {
      readonly items: Table<{ readonly count: number }>
      readonly later?: Table<string>
      n: number
    } => ({
      items: new Table(),
      n: 0,
    }),
    reducers: {
      put(state, counts: Readonly<Record<string, number>>) {
        const skew = outside.skewedNode === nodeid ? 1 : 0
        for (const [item, count] of Object.entries(counts)) state.items.set(item, { count: count + skew })
      },
      remove: (state, item: string) => state.items.delete(item),
      touch: (state) => void state.n++,
    },
  })

type Stock = Replica<ReturnType<typeof stock>>

async function withReplicas(
  run: (replicas: readonly [Stock, Stock, Stock], network: MemoryNetwork) => Promise<void>,
  limits: ReplicaOptions<ReturnType<typeof stock>>['limits'] = {},
): Promise<void> {
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const open = (nodeid: number): Promise<Stock> =>
    openReplica({
      machine: stock(nodeid),
      group: 'stock',
      voters: [1, 2, 3],
      transport: network.node(nodeid),
      limits,
      clock,
      guard: false,
      timeouts: { noQuorumMs: 120_000 },
    })

  const replicas = await Promise.all([open(1), open(2), open(3)])

  try {
    await Promise.all(replicas.map((replica) => replica.ready()))
    await run(replicas, network)
  } finally {
    await Promise.all(replicas.map((replica) => replica.close()))
  }
}

/** Formats a change as `key before after`, with `-` for a missing value. */
const formatChange = ({ key, before, after }: TableChange<{ readonly count: number }>): string =>
  `${key} ${before?.count ?? '-'} ${after?.count ?? '-'}`

test('added, changed and removed entries are reported in key order', () =>
  withReplicas(async ([replica, other]) => {
    await other.submit.put({ old: 1 })
    await replica.read(() => {})

    const reported: string[] = []
    const unsubscribe = replica.changes(
      ({ items }) => items,
      (change) => reported.push(formatChange(change)),
    )

    await other.submit.put({ c: 3, a: 1, b: 2 })
    await other.submit.touch()
    await other.submit.put({ a: 1, b: 5 })
    await other.submit.remove('old')
    await replica.read(() => {})
    assert.equal(reported, ['a - 1', 'b - 2', 'c - 3', 'b 2 5', 'old 1 -'])

    unsubscribe()
    await replica.submit.remove('a')
    assert.is(reported.length, 5)
  }))

test('a listener that unsubscribes receives no further changes, even from the same command', () =>
  withReplicas(async ([replica]) => {
    const reported: string[] = []
    const unsubscribe = replica.changes(
      ({ items }) => items,
      (change) => {
        reported.push(formatChange(change))
        unsubscribe()
      },
    )

    await replica.submit.put({ a: 1, b: 2 })
    await replica.submit.touch()

    assert.equal(reported, ['a - 1'])
  }))

test('a missing table counts as empty, and a value that is not a table is rejected', () =>
  withReplicas(async ([replica]) => {
    replica.changes(
      ({ later }) => later,
      () => assert.unreachable(),
    )
    await replica.submit.touch()

    assert.throws(
      () => replica.changes((({ n }: { n: number }) => n) as never, () => {}),
      /select must return a table .*got 1\)/,
    )
    assert.throws(
      () => replica.changes(({ items }) => items, undefined as never),
      /replica.changes: listener must be a function/,
    )
  }))

test('a replica that receives a snapshot reports the differences from its previous state', () =>
  withReplicas(
    async ([first, , third], network) => {
      await first.submit.put({ same: 1, changed: 1, removed: 1 })
      await third.read(() => {})

      const reported: string[] = []
      third.changes(
        ({ items }) => items,
        (change) => reported.push(formatChange(change)),
      )

      network.partition([[1, 2], [3]])
      await waitUntil(() => first.status.members.length === 2, 'node 3 is away')
      await first.submit.put({ added: 1, changed: 2, same: 1 })
      await first.submit.remove('removed')
      for (let i = 0; i < 20; i++) await first.submit.touch()

      const current = third.once('current')
      network.heal()
      assert.ok(((await current).snapshot ?? 0) > 0, 'it has received a snapshot')

      await waitUntil(() => reported.length >= 3, 'all changes')
      assert.equal(reported, ['added - 1', 'changed 1 2', 'removed 1 -'])
    },
    { retainedEntriesMax: 1, retainedBytesMax: 1 },
  ))

test('a replica that diverged and starts over reports only the table entries that were wrong', () =>
  withReplicas(
    async ([first, , third], network) => {
      for (let i = 0; i < 20; i++) await first.submit.put({ [`k${i}`]: 1 })
      outside.skewedNode = 3
      await first.submit.put({ wrong: 1 })
      await third.read(() => {})
      outside.skewedNode = 0

      const reported: string[] = []
      third.changes(
        ({ items }) => items,
        (change) => reported.push(formatChange(change)),
      )

      const diverged = third.once('diverged')
      const current = third.once('current')
      // A new epoch makes the replicas compare their digests.
      network.reform([1, 2, 3])
      await diverged
      await current
      await third.submit.put({ last: 1 })
      await waitUntil(() => reported.length > 1, 'the changes')

      assert.equal(reported, ['wrong 2 1', 'last - 1'])
    },
    { chunkBytesMax: 1000 },
  ))

test.run()
