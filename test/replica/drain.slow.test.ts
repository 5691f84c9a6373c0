// Tests draining and lease TTLs on three replicas with a virtual clock.

import { defineMachine, type EffectOutcome, type QuorateError } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { VirtualGroup } from '../support/virtual-group.ts'

const done = (state: { outcomes: Record<string, string> }, job: string, { status }: EffectOutcome): void => {
  state.outcomes[job] = status
}

const machine = defineMachine({
  name: 'drains',
  version: 1,
  initial: () => ({ outcomes: {} as Record<string, string> }),
  effects: {
    run: { retry: { attempts: 1 }, whenLost: 'fail', done },
    watch: { retry: { attempts: 1 }, whenLost: 'fail', whenDraining: 'move', done },
  },
  reducers: {
    run: (_state, job: string, { start }) => start(job, 'run', job),
    watch: (_state, job: string, { start }) => start(job, 'watch', job),
    draining: (_state, _, { isDraining }) => [1, 2, 3].filter((nodeid) => isDraining(nodeid)),
    leaseMs: (_state, _, { leaseMs }) => leaseMs,
  },
})

class Group extends VirtualGroup<typeof machine> {
  /** Maps each running attempt, as `job@node`, to the function that completes it. */
  readonly running = new Map<string, () => void>()

  perform(nodeid: number): void {
    const handler = (job: string, { signal }: { readonly signal: AbortSignal }) =>
      new Promise<void>((resolve) => {
        this.running.set(`${job}@${nodeid}`, resolve)
        signal.addEventListener('abort', () => resolve())
      }).finally(() => this.running.delete(`${job}@${nodeid}`))
    this.replica(nodeid).perform({ run: handler, watch: handler }, { concurrency: 10 })
  }

  get placements(): string[] {
    return [...this.running.keys()].sort()
  }

  advance(ms = 100): Promise<void> {
    return this.cluster.clock.advance(ms)
  }

  async submit(name: 'run' | 'watch', job: string): Promise<void> {
    await this.replica(1).submit[name](job)
    await this.advance()
  }
}

const onGroup = (scenario: (group: Group) => Promise<void>) => () =>
  new Group(machine).run(async (group) => {
    await group.advance(1_000)
    await scenario(group)
  })

/** Returns an object whose `outcome` is `pending`, `done`, or the code of the error. */
function observe(call: Promise<unknown>): { outcome: string } {
  const seen = { outcome: 'pending' }
  call.then(
    () => Object.assign(seen, { outcome: 'done' }),
    ({ code }: QuorateError) => Object.assign(seen, { outcome: code }),
  )
  return seen
}

test(
  'a draining node finishes its effects, gets no new ones, and hands its leadership over',
  onGroup(async (group) => {
    group.perform(2)
    group.replica(2).whileLeading(() => {})
    await group.submit('run', 'old')
    await group.submit('watch', 'endless')

    group.perform(3)
    group.replica(3).whileLeading(() => {})
    const events: unknown[] = []
    group.replica(2).on('drain', ({ until }) => events.push(until))

    const drain = observe(group.replica(1).admin.drain({ nodeid: 2 }))
    for (const job of ['a', 'b', 'c']) await group.submit('run', job)
    await group.advance(120_000)

    // The `watch` effect has `whenDraining: 'move'`, so only 'old' stays on node 2.
    equal(group.placements, ['a@3', 'b@3', 'c@3', 'endless@3', 'old@2'])
    const { drains, leader } = group.replica(3).status
    equal(drains, [{ nodeid: 2, until: 'resume', effects: ['old'], isLeading: false }])
    equal([leader?.nodeid, drain.outcome], [3, 'pending'])

    group.running.get('old@2')?.()
    await group.advance()
    equal([drain.outcome, group.replica(1).state.outcomes], ['done', { old: 'done' }])

    await group.replica(3).admin.resume({ nodeid: 2 })
    await group.submit('run', 'd')
    ok(group.running.has('d@2'))
    equal(events, ['resume', null])
  }),
)

test(
  "an operator's drain survives a restart, and effects wait until the node is resumed",
  onGroup(async (group) => {
    await group.replica(2).admin.drain()
    await Promise.all([group.cluster.closeService(2), group.advance(7_000)])
    await group.cluster.repair()

    group.perform(2)
    await group.submit('run', 'a')
    await group.advance(60_000)
    // No effect runs, and node 2 is still draining.
    equal([group.placements, await group.replica(1).submit.draining()], [[], [2]])

    await group.replica(2).admin.resume()
    await group.advance()
    equal(group.placements, ['a@2'])
  }),
)

test(
  'a drain until restart lasts while the node is down, and is cleared by its next start',
  onGroup(async (group) => {
    group.perform(2)
    await group.submit('run', 'old')

    const drain = observe(group.replica(2).admin.drain({ until: 'restart' }))
    await group.submit('run', 'new')
    await group.replica(1).admin.resume({ nodeid: 2 })
    await group.advance(60_000)
    equal([group.placements, drain.outcome], [['old@2'], 'pending'])

    group.running.get('old@2')?.()
    await group.advance()
    equal([drain.outcome, group.replica(1).state.outcomes], ['done', { old: 'done' }])

    await Promise.all([group.cluster.closeService(2), group.advance(7_000)])
    equal(await group.replica(1).submit.draining(), [2])

    await group.cluster.repair()
    group.perform(2)
    await group.advance(1_000)
    equal([group.placements, await group.replica(1).submit.draining()], [['new@2'], []])
  }),
)

test(
  'without a quorum, a drain until restart waits only for running effects, and at most for their lease',
  onGroup(async (group) => {
    group.perform(2)
    group.replica(3).whileLeading(() => {})
    await group.submit('run', 'a')

    group.cluster.network.partition([[1], [2], [3]])
    const [busy, leading] = [2, 3].map((nodeid) =>
      observe(group.replica(nodeid).admin.drain({ until: 'restart' })),
    )
    await group.advance()
    equal([busy?.outcome, leading?.outcome], ['pending', 'done'])

    // This is the default TTL of a lease.
    await group.advance(15_000)
    is(busy?.outcome, 'done')
  }),
)

test(
  'the last running node does not wait for a full lease once its work has finished',
  onGroup(async (group) => {
    group.cluster.network.setFailureDetection(2, 24_000)
    group.perform(2)
    await group.submit('run', 'a')

    const drain = observe(group.replica(2).admin.drain({ until: 'restart' }))
    for (const nodeid of [1, 3]) group.cluster.kill(nodeid)
    await group.advance()
    group.running.get('a@2')?.()
    await group.advance(11_000)

    is(drain.outcome, 'done')
  }),
)

test(
  'waiting for a drain stops on a deadline, an abort, a resume or a close',
  onGroup(async (group) => {
    group.perform(2)
    await group.submit('run', 'a')

    const stop = new AbortController()
    const drain = (nodeid: number, options: object) =>
      observe(group.replica(nodeid).admin.drain({ nodeid: 2, ...options }))
    const calls = [{ deadlineMs: 500 }, { signal: stop.signal }, { wait: false }, {}].map((options) =>
      drain(1, options),
    )
    calls.push(drain(3, {}))

    await group.advance(1_000)
    stop.abort()
    await Promise.all([group.cluster.closeService(3), group.advance(1_000)])
    await group.replica(1).admin.resume({ nodeid: 2 })
    await group.advance()

    // In order: the deadline, the signal, `wait: false`, the resume, and the close of node 3.
    equal(
      calls.map(({ outcome }) => outcome),
      ['DeadlineExceeded', 'Aborted', 'done', 'Aborted', 'Closed'],
    )

    const invalidOptions = [
      { nodeid: 9 },
      { nodeid: '2' },
      { until: 'restart' },
      { until: 'later' },
      { wait: 0 },
      { node: 2 },
    ]

    const rejected = invalidOptions.map((options) => drain(1, options))
    await group.advance()
    for (const { outcome } of rejected) is(outcome, 'BadOption')
  }),
)

test(
  'the default lease follows the longest failure detection time among the live voters',
  onGroup(async (group) => {
    const { network } = group.cluster

    const leaseMs = async (): Promise<number> => {
      await group.advance(1_000)
      for (const { status } of group.replicas) is(status.leaseMs, group.replica(1).status.leaseMs)
      return group.replica(1).submit.leaseMs()
    }

    // The TTL is 7 s plus 2.5 times the failure detection time, but at least 15 s.
    is(await leaseMs(), 15_000)

    network.setFailureDetection(1, 8_000)
    network.setFailureDetection(3, 24_000)
    is(await leaseMs(), 67_000)

    group.cluster.kill(3)
    is(await leaseMs(), 27_000)

    await group.cluster.repair()
    is(await leaseMs(), 67_000)

    network.setFailureDetection(3, 4_000)
    is(await leaseMs(), 27_000)
  }),
)

/** Blocks all commits for `ms`, as happens while Corosync waits for a dead host. */
async function stall(group: Group, ms: number): Promise<void> {
  group.cluster.network.partition([[1], [2], [3]])
  await group.advance(ms)
  group.cluster.network.heal()
  await group.advance(1_000)
}

// Corosync's failure detection times for three nodes, with a token timeout of 3 s and of 10 s.
for (const detectionMs of [8_030, 23_430]) {
  test(
    `effects and leadership survive a stall of ${detectionMs} ms, whenever it starts after a reload`,
    onGroup(async (group) => {
      group.perform(2)
      group.replica(2).whileLeading(() => {})
      await group.submit('run', 'a')
      const { leader } = group.replica(1).status
      group.cluster.network.setFailureDetection(3, detectionMs)

      for (let afterMs = 100; afterMs < detectionMs; afterMs += detectionMs / 7) {
        await group.advance(afterMs)
        await stall(group, 1.25 * detectionMs)
        equal([group.placements, group.replica(1).status.leader], [['a@2'], leader])
      }
    }),
  )
}

test.run()
