// Events, subscriptions, events of the machine, and diagnostics channels.

import { channel } from 'node:diagnostics_channel'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Obstacle } from '../../protocol/output.ts'
import { type CounterReplica, failureOf, onCluster, onOneNode } from '../cluster.test-support.ts'
import { describeObstacle } from './describe.ts'
import type { ReplicaEventName } from './events.ts'
import type { Emitted } from './machine-events.ts'

const test = suite('events')
type Three = [CounterReplica, CounterReplica, CounterReplica]

const names: readonly ReplicaEventName[] = [
  'quorum',
  'no-quorum',
  'leader',
  'catching-up',
  'current',
  'down',
  'stopped',
]

const lastView = (published: readonly string[]) => published.findLast((each) => each.startsWith('view'))

/** Collects uncaught exceptions until `end` is called. */
function noteUncaught(): { thrown: unknown[]; end(): void } {
  const thrown: unknown[] = []
  const note = (error: unknown): void => void thrown.push(error)
  process.on('uncaughtException', note)
  return { thrown, end: () => process.off('uncaughtException', note) }
}

function record(replica: CounterReplica): string[] {
  const published: string[] = []
  for (const name of names) replica.on(name, () => published.push(name))
  replica.on('view', ({ members }) => published.push(`view ${members.map(({ nodeid }) => nodeid)}`))
  return published
}

test(
  'a replica publishes its events in order when it is cut off and when it returns',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as Three
    const published = record(replica)

    cluster.network.partition([[1], [2, 3]])
    await replica.once('no-quorum')
    cluster.network.heal()
    await replica.once('quorum')
    await waitUntil(() => published.at(-1) === 'quorum', 'all is published')

    // On a slow host, the first rounds after the heal may fail, so that `no-quorum` is published again.
    const once = published.filter((each, place) =>
      each.startsWith('view')
        ? each !== lastView(published.slice(0, place))
        : each !== 'no-quorum' || published.indexOf(each) === place,
    )

    assert.equal(once, ['view 1', 'no-quorum', 'view 1,2,3', 'quorum'])
  }),
)

test(
  'status and events can be encoded as JSON without loss',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as Three
    const published: unknown[] = []

    for (const name of [...names, 'view', 'tuned'] as const) {
      replica.on(name, (event) => published.push(event))
    }

    replica.admin.tune({ limits: { batchCommandsMax: 7 } })
    cluster.network.partition([[1], [2, 3]])
    await replica.once('no-quorum')
    cluster.network.heal()
    await replica.once('quorum')
    published.push(replica.status)
    assert.equal(JSON.parse(JSON.stringify(published)), published)

    await replica.close()
    const { ended } = JSON.parse(JSON.stringify(replica.status))
    assert.equal(ended, { name: 'QuorateError', code: 'Closed', message: replica.status.ended?.message })
  }),
)

test(
  'a new replica publishes `current` when it is up to date',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1)
    const published = record(replica)

    await replica.once('current')

    assert.equal(published.slice(-2), ['quorum', 'current'])
  }),
)

test(
  'a subscription is notified only if the selected value has changed',
  onCluster(async (cluster) => {
    const [replica, other] = (await cluster.openAll()) as Three
    const heard: unknown[] = []
    const end = replica.subscribe(
      (state) => state.value,
      (value, before) => heard.push([before, value]),
    )

    await other.submit.add(3)
    await other.submit.register('not selected')
    await other.submit.add(4)
    await replica.read(() => {})
    assert.equal(heard, [
      [0, 3],
      [3, 7],
    ])

    end()
    await replica.submit.add(1)
    assert.is(heard.length, 2)
  }),
)

test(
  'a subscription compares values with the given function',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as Three
    const heard: unknown[] = []
    const even = (a: number, b: number) => a % 2 === b % 2

    replica.subscribe(
      (state) => state.value,
      (value) => heard.push(value),
      even,
    )

    for (let i = 0; i < 4; i++) await replica.submit.add(i)
    await replica.read(() => {})

    assert.equal(heard, [1, 6])
  }),
)

test(
  'events of the machine arrive in order on every replica, and the stream ends with the replica',
  onCluster(async (cluster) => {
    const [first, second] = (await cluster.openAll()) as Three
    const streams = [first, second].map((replica) => replica.events())

    for (const name of ['a', 'b']) await first.submit.register(name)
    assert.is(await first.submit.register('b').catch((error: Error) => error.message), 'b is taken')

    await second.read(() => {})
    await Promise.all([first.close(), second.close()])

    for (const stream of streams) {
      const events: Emitted[] = []

      for await (const emitted of stream) events.push(emitted)

      assert.equal(
        events.map(({ event }) => event),
        [{ registered: 'a' }, { registered: 'b' }],
      )
      assert.ok((events[0]?.index ?? 0) < (events[1]?.index ?? 0))
    }

    assert.equal(await first.events().next(), { done: true, value: undefined })
  }),
)

test(
  'a stream throws Overloaded if too many events are unread',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1, { limits: { unreadEventsMax: 2 } })
    const events = replica.events()

    for (const name of ['a', 'b', 'c', 'd']) await replica.submit.register(name)

    assert.equal((await events.next()).value?.event, { registered: 'a' })
    assert.equal((await events.next()).value?.event, { registered: 'b' })
    assert.is(await failureOf(events.next()), 'Overloaded')
  }),
)

test(
  'a stream can be ended at any time, even before its first event',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1)
    const waiting = replica.events()
    const next = waiting.next()
    const unread = replica.events()

    await Promise.all([waiting.return?.(), unread.return?.()])
    assert.equal(await next, { done: true, value: undefined })

    await replica.submit.register('a')
    for (const stream of [waiting, unread]) {
      assert.equal(await stream.next(), { done: true, value: undefined })
    }

    for (const stream of [replica.events(), replica.events()]) {
      const two = [stream.next(), stream.next()]
      for (const name of ['x', 'y']) await replica.submit.register(`${name}${replica.state.names.length}`)
      assert.equal(
        (await Promise.all(two)).map(({ done }) => done),
        [false, false],
      )
    }
  }),
)

test(
  'a replica that returns with an empty state does not emit the events that it missed',
  onCluster(async (cluster) => {
    const [first, , third] = (await cluster.openAll()) as Three

    await first.submit.register('before')
    await third.close()
    await first.submit.register('meanwhile')
    const again = await cluster.open(3)
    const next = again.events().next()
    await again.ready()
    await first.submit.register('now')

    assert.equal((await next).value?.event, { registered: 'now' })
  }),
)

test(
  '`once` rejects when its signal fires',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1)
    const controller = new AbortController()
    const waiting = failureOf(replica.once('stopped', { signal: controller.signal }))

    controller.abort()
    assert.is(await waiting, 'Aborted')

    const early = replica.once('stopped', { signal: AbortSignal.abort() })
    assert.is(await failureOf(early), 'Aborted unapplied')
  }),
)

test(
  'if a listener throws, the others still receive the event, unless they were removed',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1)

    await replica.ready()
    const { thrown, end } = noteUncaught()
    const heard: string[] = []
    replica.on('view', () => {
      endLast()
      throw new Error('of a listener')
    })
    replica.on('view', () => heard.push('second'))
    const endLast = replica.on('view', () => heard.push('ended'))
    cluster.network.reform([1])
    await waitUntil(() => heard.length > 0 && thrown.length > 0, 'both listeners were called')
    end()

    assert.is(String(thrown[0]), 'Error: of a listener')
    assert.not(heard.includes('ended'))
  }),
)

test(
  'a subscription that throws disturbs neither the replica nor other subscriptions',
  onOneNode(async (cluster) => {
    const replica = await cluster.open(1)

    await replica.ready()
    const { thrown, end } = noteUncaught()
    let selections = 0
    const heard: number[] = []
    replica.subscribe(
      () => {
        if (selections++ > 0) throw new Error('of a selector')
      },
      () => {},
    )

    replica.subscribe(
      (state) => state.value,
      () => {
        throw new Error('of a listener')
      },
    )

    replica.subscribe(
      (state) => state.value,
      (value) => heard.push(value),
    )
    assert.is(await replica.submit.add(1), 1)

    await waitUntil(() => thrown.length === 2, 'both errors are thrown')
    end()
    assert.equal(thrown.map(String).sort(), ['Error: of a listener', 'Error: of a selector'])
    assert.equal(heard, [1])
  }),
)

test(
  'events are also published on diagnostics channels, with group and node',
  onOneNode(async (cluster) => {
    const published: unknown[] = []
    const note = (message: unknown) => published.push(message)
    const quorum = channel('quorate:quorum')

    quorum.subscribe(note)
    const replica = await cluster.open(1)
    await replica.ready()
    quorum.unsubscribe(note)

    assert.equal(published, [{ group: 'test', nodeid: 1 }])
  }),
)

test(
  'the `nodeid` of a warning is the node that publishes it, even if the warning is about another node',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as Three
    const published: unknown[] = []
    const note = (message: unknown) => published.push(message)
    const warning = channel('quorate:warning')

    warning.subscribe(note)
    replica.admin.reportFenced(2)
    warning.unsubscribe(note)

    assert.equal(published, [{ group: 'test', nodeid: 1, notice: 'fencing-rejected', fenced: 2 }])
  }),
)

const described: readonly (readonly [Obstacle, RegExp])[] = [
  [
    { reason: 'no-quorum', missing: [2] },
    /^node 2 is missing, or this node is cut off from it: .* restore the network\. .* replica\.admin\.force$/,
  ],
  [{ reason: 'no-quorum', missing: [] }, /quorum service reports no quorum: see corosync-quorumtool/],
  [
    { reason: 'bootstrap', missing: [2, 3] },
    /has not started, .* start nodes 2, 3, or restart them if they already run$/,
  ],
  [{ reason: 'bootstrap', missing: [] }, /have no state, .* replica\.admin\.force/],
  [{ reason: 'ambiguous', index: 7, missing: [3] }, /at entry 7, .* start node 3\. .* name the log/],
  [
    { reason: 'ambiguous', index: 7, missing: [] },
    /at entry 7, and no node can tell which is right: see replica\.admin\.force, and name/,
  ],
  [{ reason: 'groups', nodeids: [1, 2] }, /two groups of the same name: back up both/],
  [{ reason: 'strangers', nodeids: [2, 3], data: 'both' }, /another group of the same name: back up both/],
  [{ reason: 'strangers', nodeids: [2, 3], data: 'none' }, /^nodes 2, 3 have a different list of voters/],
  [
    { reason: 'strangers', nodeids: [1, 2], data: 'there', policy: 'votequorum' },
    /: keep the data of nodes 1, 2, and restart this node with the policy votequorum/,
  ],
  [
    { reason: 'strangers', nodeids: [2], data: 'here', policy: 'majority' },
    /: keep the data of this node, and restart node 2 with the policy votequorum/,
  ],
  [{ reason: 'siblings', sides: [[1], [2, 3]] }, /on node 1 and on nodes 2, 3, .* logOf: 1 .* logOf: 2 /],
  [{ reason: 'two-votes', nodeids: [1] }, /^node 1 runs two voting processes, .* stop one of the processes/],
  [{ reason: 'two-votes', nodeids: [1, 2] }, /^nodes 1, 2 each run two .* stop one process on each node/],
  [{ reason: 'broken-order', index: 7 }, /two different entries .* at index 7, .* report the bug/],
  [
    { reason: 'version', needed: { protocol: 1, machine: 5 }, nodeids: [3] },
    /^node 3 cannot run machine version 5 with protocol version 1: start a build there that supports/,
  ],
  [{ reason: 'no-such-log', nodeid: 4 }, /the log of node 4, .* start the node, or name another/],
  [{ reason: 'no-voter', voters: [1, 2] }, /lets only nodes 1, 2 vote, .* name other voters/],
]

test('each obstacle is described with what is missing and what to do', () => {
  for (const [obstacle, words] of described) assert.match(describeObstacle(obstacle), words)
})

test.run()
