// Tests leadership of in-process replicas on a virtual clock. The leader runs the `whileLeading` callbacks.

import { once } from 'node:events'
import { defineMachine, type Leader, type Term, type Warning } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { VirtualGroup } from '../support/virtual-group.ts'

const test = suite('leadership')

const machine = defineMachine({ name: 'idle', version: 1, initial: () => ({}), reducers: {} })

class Group extends VirtualGroup<typeof machine> {
  /** The active terms, by node. */
  readonly leading = new Map<number, Term>()

  constructor() {
    super(machine)
  }

  /** Makes a replica a candidate. Once elected, it leads until the signal of its term fires. */
  campaign(nodeid: number): () => Promise<void> {
    return this.replica(nodeid).whileLeading(async (term) => {
      this.leading.set(nodeid, term)
      await new Promise<void>((resolve) => {
        term.signal.addEventListener('abort', () => resolve())
      })
      this.leading.delete(nodeid)
    })
  }

  /** Returns the leader's node id as each replica sees it. */
  leaders(): (number | undefined)[] {
    return this.replicas.map(({ status }) => status.leader?.nodeid)
  }
}

const onGroup = (scenario: (group: Group) => Promise<void>) => () => new Group().run(scenario)

test(
  'all replicas know the leader, which still leads after another member has left and returned',
  onGroup(async (group) => {
    const events: (Leader | null)[] = []
    group.replica(1).on('leader', ({ leader }) => events.push(leader))
    equal(group.leaders(), [undefined, undefined, undefined])

    group.campaign(2)
    await group.cluster.clock.advance(10)
    group.campaign(1)
    await group.cluster.clock.advance(60_000)
    equal([...group.leading.keys()], [2])
    equal(group.leaders(), [2, 2, 2])

    const { token, signal } = group.leading.get(2) as Term
    equal(events, [{ nodeid: 2, token, self: false }])

    group.cluster.network.partition([[1, 2], [3]])
    await group.cluster.clock.advance(5000)
    equal(group.leaders(), [2, 2, undefined])

    group.cluster.network.heal()
    await group.cluster.clock.advance(60_000)
    ok(!signal.aborted)
    equal([...group.leading.keys()], [2])
  }),
)

test(
  'a leader that is cut off stops its work before another replica leads',
  onGroup(async (group) => {
    for (const nodeid of [1, 2, 3]) group.campaign(nodeid)
    await group.cluster.clock.advance(10)
    const [[first, { token }]] = [...group.leading] as [[number, Term]]

    group.cluster.network.partition([[first], [1, 2, 3].filter((nodeid) => nodeid !== first)])
    for (let ms = 0; ms < 15_000; ms += 100) {
      await group.cluster.clock.advance(100)
      ok(group.leading.size <= 1)
    }

    const [[second, later]] = [...group.leading] as [[number, Term]]
    ok(second !== first && later.token > token)
  }),
)

test(
  'a leader that closes or resigns is replaced immediately',
  onGroup(async (group) => {
    const stops = [1, 2, 3].map((nodeid) => group.campaign(nodeid))
    await group.cluster.clock.advance(10)
    const [first] = group.leading.keys() as unknown as [number]

    const stopped = stops[first - 1]?.()
    await group.cluster.clock.advance(10)
    await stopped
    const [second] = group.leading.keys() as unknown as [number]
    ok(second !== first)

    const closed = group.replica(second).close()
    await group.cluster.clock.advance(10)
    await closed
    is(group.leading.size, 1)
    ok(!group.leading.has(first) && !group.leading.has(second))
  }),
)

test(
  'a replica whose callback fails gives up the leadership, and reports the failure',
  onGroup(async (group) => {
    const warnings: Warning[] = []
    group.replica(1).on('warning', (warning) => warnings.push(warning))

    group.replica(1).whileLeading(() => {
      throw new Error('no')
    })
    const stop = group.campaign(1)
    await group.cluster.clock.advance(10)
    equal([group.leading.size, warnings.length], [0, 1])
    ok(warnings[0]?.notice === 'leading-failed')

    group.campaign(2)
    await group.cluster.clock.advance(2000)
    equal([...group.leading.keys()], [2])

    await stop()
  }),
)

test(
  "a new leader starts only after the previous leader's callback has returned",
  onGroup(async (group) => {
    const { clock } = group.cluster
    const stop = group.replica(1).whileLeading(async (term) => {
      group.leading.set(1, term)
      await once(term.signal, 'abort')
      await new Promise<void>((resolve) => {
        clock.setTimer(2000, resolve)
      })
      group.leading.delete(1)
    })

    await clock.advance(10)
    group.campaign(2)
    const stopped = stop()
    await clock.advance(1900)
    equal([...group.leading.keys()], [1])

    await clock.advance(200)
    equal([...group.leading.keys()], [2])

    await stopped
  }),
)

test(
  'a leader steps down if one callback fails, even if another ignores its signal',
  onGroup(async (group) => {
    group.replica(1).whileLeading(() => new Promise(() => {}))
    await group.cluster.clock.advance(10)
    group.campaign(2)

    group.replica(1).whileLeading(() => {
      throw new Error('no')
    })
    await group.cluster.clock.advance(7000)

    equal(group.leaders(), [2, 2, 2])
  }),
)

test(
  'the leader runs all its callbacks, and stopping one leaves the others running',
  onGroup(async (group) => {
    const stop = group.campaign(1)
    await group.cluster.clock.advance(10)

    const calls: string[] = []
    group.replica(1).whileLeading(({ signal }) => {
      calls.push('begins')
      signal.addEventListener('abort', () => calls.push('ends'))
    })
    equal(calls, [])

    await group.cluster.clock.advance(10)
    await stop()
    await group.cluster.clock.advance(60_000)
    // The second callback was not aborted, the first has returned, and node 1 still leads.
    equal([calls, group.leading.size, group.leaders()], [['begins'], 0, [1, 1, 1]])

    // A callback that is not a function is rejected.
    throws(() => group.replica(1).whileLeading(5 as never), /whileLeading: lead/)
  }),
)

test(
  'a whileLeading callback is not called if stop() comes first',
  onGroup(async (group) => {
    group.campaign(1)
    await group.cluster.clock.advance(10)

    let calls = 0
    const stop = group.replica(1).whileLeading(() => {
      calls += 1
      return new Promise(() => {})
    })
    await stop()

    is(calls, 0)
  }),
)

test(
  'every stop() call waits for the callback to return, even if the replica no longer leads',
  onGroup(async (group) => {
    const { clock } = group.cluster
    const replica = group.replica(1)
    const ended: string[] = []
    const campaignSlowly = (name: string) =>
      replica.whileLeading(async ({ signal }) => {
        await once(signal, 'abort')
        await new Promise<void>((resolve) => {
          clock.setTimer(2000, resolve)
        })
        ended.push(name)
      })

    const stopA = campaignSlowly('a')
    const stopB = campaignSlowly('b')

    group.campaign(1)
    await clock.advance(10)
    void stopA()
    void stopA().then(() => ended.push('a stopped'))
    await clock.advance(2010)
    equal(ended, ['a', 'a stopped'])

    // A failing callback makes the replica step down before `stopB` is called.
    replica.whileLeading(() => {
      throw new Error('no')
    })
    await clock.advance(10)
    void stopB().then(() => ended.push('b stopped'))
    await clock.advance(2010)
    equal(ended, ['a', 'a stopped', 'b', 'b stopped'])
  }),
)

test.run()
