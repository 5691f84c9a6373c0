// Replicas perform the effects of a machine, in this process and on a virtual clock.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import {
  defineMachine,
  type EffectAttempt,
  type EffectOutcome,
  type openReplica,
  QuorateError,
  Rejection,
} from '@quorate/core'
import { spawnLeased } from '@quorate/lease/process'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { assertNoticed } from '../../packages/core/seeded-faults/assert-noticed.ts'
import type { SeededFault } from '../../packages/core/seeded-faults/catalogue.ts'
import { importFaulty } from '../../packages/core/seeded-faults/faulty-copy.ts'
import { VirtualGroup } from '../support/virtual-group.ts'

const test = suite('effects performed by replicas')

const machine = defineMachine({
  name: 'jobs',
  version: 1,
  initial: () => ({ outcomes: {} as Record<string, unknown> }),
  effects: {
    run: {
      timeoutMs: 60_000,
      retry: { attempts: 2, backoffMs: 500 },
      // The job `a ssd` needs the label `ssd`.
      labels: (job: string) => job.split(' ').slice(1),
      done(state, job: string, outcome: EffectOutcome<string>) {
        state.outcomes[job] = outcome.status === 'done' ? outcome.result : outcome.status
      },
    },
    tidy: { done() {} },
  },
  reducers: {
    run: (_state, job: string, { start }) => start(job, 'run', job),
    stop: (_state, job: string, { stop }) => stop(job),
  },
})

/** Three replicas, and the effects that they are running. */
class Group extends VirtualGroup<typeof machine> {
  /** Running attempts, by `job@node`. */
  readonly running = new Map<string, EffectAttempt>()

  constructor(open?: typeof openReplica) {
    super(machine, open)
  }

  get outcomes(): Readonly<Record<string, unknown>> {
    return this.replica(1).state.outcomes
  }

  /** Performs jobs on a node until they are aborted. */
  performUntilAborted(nodeid: number): () => Promise<void> {
    return this.replica(nodeid).perform(
      {
        run: (job, attempt) =>
          new Promise((_, reject) => {
            const name = `${job}@${nodeid}`
            this.running.set(name, attempt)
            attempt.signal.addEventListener('abort', () => {
              this.running.delete(name)
              reject(attempt.signal.reason)
            })
          }),
      },
      { concurrency: 10 },
    )
  }

  async submit(name: 'run' | 'stop', job: string): Promise<void> {
    await this.replica(1).submit[name](job)
    await this.cluster.clock.advance(1)
  }
}

type Scenario = (group: Group) => Promise<void>

const onGroup = (scenario: Scenario) => () => new Group().run(scenario)

/** Tests a rule of docs/protocol: `scenario` must succeed, but fail on replicas with the seeded fault. */
function testRule(name: string, fault: SeededFault, scenario: Scenario): void {
  test(name, onGroup(scenario))

  test(`… which fails with the seeded fault '${fault}'`, async () => {
    const { openReplica } = await importFaulty(fault, 'replica/open/open-replica.ts')
    await assertNoticed(fault, () => new Group(openReplica).run(scenario))
  })
}

test(
  'an effect runs on a replica that offers to perform it, and every replica gets the result',
  onGroup(async (group) => {
    const tokens: number[] = []

    group.replica(2).perform({
      run: async (job, { token, attempt }) => {
        tokens.push(token)
        return `${job} ${attempt}`
      },
    })

    for (const job of ['a', 'b']) await group.submit('run', job)
    await group.cluster.clock.advance(10)

    // Each result names the job and its attempt.
    for (const { state } of group.replicas) equal(state.outcomes, { a: 'a 1', b: 'b 1' })
    ok((tokens[0] as number) < (tokens[1] as number))
  }),
)

test(
  'an attempt that throws is retried after a backoff, until no attempts remain',
  onGroup(async (group) => {
    let attempts = 0

    group.replica(2).perform({
      run: () => {
        attempts += 1
        throw new Error('no')
      },
    })

    await group.submit('run', 'a')
    await group.cluster.clock.advance(400)
    equal([attempts, group.outcomes], [1, {}])

    await group.cluster.clock.advance(200)
    equal([attempts, group.outcomes], [2, { a: 'failed' }])
  }),
)

test(
  'a failed attempt reports the thrown error and its causes',
  onGroup(async (group) => {
    const thrown = new TypeError('fetch failed', { cause: new AggregateError([new Error('refused')]) })
    const failed = group.replica(2).once('effect-failed')

    group.replica(2).perform({ run: () => Promise.reject(thrown) })
    await group.submit('run', 'a')
    const { error, cause } = await failed

    is(error, 'fetch failed: refused')
    is(cause, thrown)
  }),
)

test(
  'only a handler that ignores its signal causes a warning',
  onGroup(async (group) => {
    const ignored: unknown[] = []
    group
      .replica(2)
      .on('warning', (warning) => ignored.push(warning.notice === 'signal-ignored' && warning.key))
    const run = (job: string, { signal }: EffectAttempt) =>
      once(signal, job === 'deaf' ? 'never' : 'abort').then(String)
    group.replica(2).perform({ run }, { concurrency: 2 })

    for (const job of ['deaf', 'obedient']) await group.submit('run', job)
    await group.cluster.clock.advance(140_000)

    // Both attempts time out after 60 s, and each causes a warning.
    equal(ignored, ['deaf', 'deaf'])
  }),
)

test(
  'a whileLeading callback that ignores its signal causes a warning',
  onGroup(async (group) => {
    const ignored: unknown[] = []
    group
      .replica(2)
      .on('warning', (warning) => ignored.push(warning.notice === 'signal-ignored' && warning.key))

    const stop = group.replica(2).whileLeading(() => new Promise(() => {}))
    await group.cluster.clock.advance(1000)
    void stop()
    await group.cluster.clock.advance(10_000)

    // The warning's key is `null` for `whileLeading`.
    equal(ignored, [null])
  }),
)

test(
  'an attempt that throws a Rejection is not retried',
  onGroup(async (group) => {
    let attempts = 0

    group.replica(2).perform({
      run: () => {
        attempts += 1
        throw new Rejection('gone')
      },
    })

    await group.submit('run', 'a')
    await group.cluster.clock.advance(10_000)

    equal([attempts, group.outcomes], [1, { a: 'failed' }])
  }),
)

testRule(
  'an effect whose result cannot be stored or sent fails, and is not retried',
  'unfit-result-reported-for-ever',
  async (group) => {
    // Values may nest 500 levels deep, which this one exceeds once a command wraps it.
    let deep: unknown = null
    for (let level = 0; level < 499; level++) deep = [deep]
    const unstorable = { symbol: Symbol('x'), long: 'x'.repeat(2 ** 24), deep, response: new Response() }

    const calls: string[] = []
    const failures: string[] = []
    const run = async (job: string): Promise<string> => {
      calls.push(job)
      return unstorable[job as 'long']
    }
    group.replica(2).on('effect-failed', ({ key }) => failures.push(key))
    group.replica(2).perform({ run }, { concurrency: 4 })

    // @ts-expect-error: no result of this type can be stored
    group.replica(2).perform({ tidy: async () => new Response() })

    for (const job of Object.keys(unstorable)) await group.submit('run', job)
    await group.cluster.clock.advance(1000)

    equal(group.outcomes, { symbol: 'failed', long: 'failed', deep: 'failed', response: 'failed' })
    equal([calls, failures.sort()], [Object.keys(unstorable), Object.keys(unstorable).sort()])
  },
)

test(
  'a long effect keeps its lease, and is aborted after its timeout',
  onGroup(async (group) => {
    group.performUntilAborted(2)
    group.performUntilAborted(3)
    await group.submit('run', 'a')
    await group.cluster.clock.advance(59_000)
    equal([...group.running.keys()], ['a@2'])

    await group.cluster.clock.advance(2000)
    equal([...group.running.keys()], ['a@3'])
    is(group.running.get('a@3')?.attempt, 2)

    await group.cluster.clock.advance(60_000)
    equal([group.running.size, group.outcomes], [0, { a: 'timed-out' }])
  }),
)

testRule(
  'a replica that is cut off aborts its effects before another replica starts them',
  'effect-without-lease',
  async (group) => {
    group.performUntilAborted(2)
    group.performUntilAborted(3)
    await group.submit('run', 'a')
    const first = group.running.get('a@2') as EffectAttempt
    ok(first.lease.expiresAtNs() > process.hrtime.bigint())

    group.cluster.network.partition([[1, 3], [2]])
    for (let ms = 0; ms < 15_000; ms += 100) {
      await group.cluster.clock.advance(100)
      ok(group.running.size <= 1, [...group.running.keys()].join())
    }

    equal([...group.running.keys()], ['a@3'])
    is(first.lease.expiresAtNs(), 0n)
    const second = group.running.get('a@3') as EffectAttempt
    ok(second.token > first.token)
    equal([second.id, second.key], [first.id, 'a'])

    group.cluster.network.heal()
    await group.cluster.clock.advance(10_000)
    equal([...group.running.keys()], ['a@3'])

    await group.submit('run', 'b')
    ok(group.running.has('b@2'), 'the replica offers to perform effects again when it is back')
  },
)

testRule(
  'even if a clock leaps, a replica that is cut off aborts its effects before another replica starts them',
  'lease-without-clock-margin',
  async (group) => {
    group.performUntilAborted(2)
    group.performUntilAborted(3)
    await group.submit('run', 'a')

    group.cluster.network.partition([[1, 3], [2]])
    await group.cluster.clock.advance(100)

    // The longest accepted leap (R11.9). An entry spreads it before a round can correct it (R11.13).
    group.cluster.leapClock(3, 4900)
    group.replica(3).setLabels(['leapt'])
    for (let ms = 0; ms < 20_000; ms += 100) {
      await group.cluster.clock.advance(100)
      ok(group.running.size <= 1, [...group.running.keys()].join())
    }

    equal([...group.running.keys()], ['a@3'])
  },
)

test(
  'an effect runs only on a replica with its labels, and continues if the replica loses them',
  onGroup(async (group) => {
    for (const nodeid of [2, 3]) group.performUntilAborted(nodeid)
    group.replica(3).setLabels(['x', 'ssd'])
    await group.submit('run', 'a ssd')

    group.replica(3).setLabels([])
    await group.cluster.clock.advance(10)
    await group.submit('run', 'b ssd')
    await group.cluster.clock.advance(30_000)
    equal([...group.running.keys()], ['a ssd@3'])

    group.replica(2).setLabels(['ssd'])
    await group.cluster.clock.advance(10)
    equal([...group.running.keys()], ['a ssd@3', 'b ssd@2'])
  }),
)

test(
  'if a replica is closed, another replica takes over its effects immediately',
  onGroup(async (group) => {
    group.performUntilAborted(2)
    group.performUntilAborted(3)
    await group.submit('run', 'a')

    const closing = group.replica(2).close()
    await group.cluster.clock.advance(10)

    equal([...group.running.keys()], ['a@3'])

    await closing
  }),
)

test(
  'a replica can stop performing effects, and a hung handler delays this by only a few seconds',
  onGroup(async (group) => {
    const stop = group.performUntilAborted(2)
    await group.submit('run', 'a')

    const stopped = stop()
    await group.cluster.clock.advance(10)
    await stopped
    equal([...group.running.keys()], [])

    const stopHanging = group.replica(3).perform({ run: () => new Promise(() => {}) })
    await group.cluster.clock.advance(10)
    const stoppedHanging = stopHanging()
    await group.cluster.clock.advance(10_000)
    await stoppedHanging

    group.performUntilAborted(1)
    await group.cluster.clock.advance(10)
    // The two attempts that were given back do not count.
    is(group.running.get('a@1')?.attempt, 1)
  }),
)

test(
  'a reducer can stop an effect',
  onGroup(async (group) => {
    group.performUntilAborted(2)
    await group.submit('run', 'a')

    await group.submit('stop', 'a')
    await group.cluster.clock.advance(10)

    equal([group.running.size, group.outcomes], [0, { a: 'stopped' }])
  }),
)

testRule(
  'the child process of a stopped effect can clean up, and the effect finishes only afterwards',
  'attempt-ends-before-its-work',
  async (group) => {
    // The script prints a line once its trap is set. Exit code 7 shows that the cleanup ran to its end.
    const script = 'trap "sleep 0.3; exit 7" TERM; echo; while :; do sleep 0.01; done'
    let child = {} as ChildProcess

    group.replica(2).perform({
      run: async (_, { lease, signal }) => {
        child = spawnLeased('sh', ['-c', script], { lease })
        // This handler does not wait for its child.
        await once(signal, 'abort')
        return 'ended'
      },
    })

    await group.submit('run', 'a')
    const exited = once(child, 'exit')
    await once(child.stdout as Readable, 'data')

    await group.submit('stop', 'a')
    await group.submit('run', 'a')
    equal(group.outcomes, {})
    equal(await exited, [7, null])

    await group.cluster.clock.advance(10)
    equal(group.outcomes, { a: 'stopped' })
  },
)

test(
  'perform rejects invalid handlers and options, and setLabels rejects invalid labels',
  onGroup(async (group) => {
    const replica = group.replica(1)
    const assertRejected = (act: () => unknown, message: RegExp): void =>
      throws(act, (error: unknown) => error instanceof QuorateError && message.test(error.message))

    assertRejected(
      () => replica.perform({ walk: () => {} } as object),
      /no effect in machine 'jobs' named walk/,
    )
    assertRejected(
      () => replica.perform({ run: 5 } as object),
      /the handler of 'run' must be a function \(got 5\)/,
    )
    assertRejected(
      () => replica.perform({}, { concurrency: 0 }),
      /concurrency must be an integer from 1 to 1000 \(got 0\)/,
    )
    assertRejected(() => replica.setLabels('ssd' as never), /the labels must be an array \(got 'ssd'\)/)
    assertRejected(
      () => replica.setLabels(['']),
      /a label must be a string of 1 to 200 characters \(got ''\)/,
    )

    replica.perform({ tidy: () => {} })
    assertRejected(() => replica.perform({ tidy: () => {} }), /performs 'tidy' already/)
    assertRejected(
      () => (replica.submit as unknown as Record<string, unknown>)['$offer'],
      /no command '\$offer'/,
    )
  }),
)

test(
  'a shorter default does not shorten the lease of a worker',
  onGroup(async (group) => {
    const { network, clock } = group.cluster
    network.setFailureDetection(3, 24_000)
    group.performUntilAborted(2)
    await clock.advance(1_000)
    await group.submit('run', 'a')

    network.setFailureDetection(3, 0)
    await clock.advance(100)
    group.performUntilAborted(1)
    network.partition([[1, 3], [2]])

    // Node 2 may have missed the renewal. It then relies on the 67 s that it was granted before.
    await clock.advance(50_000)
    equal([...group.running.keys()], ['a@2'])

    await clock.advance(20_000)
    equal([...group.running.keys()], ['a@1'])
  }),
)

test.run()
