// The replicated part of effects: which process performs each one, and which outcome its `done` receives.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { EntryBody } from '../../model/entry.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import { listEffects } from '../history/pending-work.ts'
import { process, tick, view } from '../machine.test-support.ts'
import type { Applied } from '../state/replicated-state.ts'
import { TestGroup } from '../test-group.test-support.ts'
import type { Effect, EffectOutcome, Offer, Settlement } from './effects.ts'

const machine = defineMachine({
  name: 'jobs',
  version: 1,
  initial: () => ({ outcomes: [] as string[] }),
  limits: { effectsMax: 3 },
  effects: {
    run: {
      done(state, job: string, outcome: EffectOutcome<number>, { start, stop }) {
        state.outcomes.push(`${job} ${outcome.status === 'done' ? outcome.result : outcome.status}`)
        if (job === 'faulty') throw new Error('a bug')
        if (job === 'again') start(job, 'run', 'the last time')
        if (job === 'first') for (const other of ['a', 'b']) stop(other)
      },
    },
    print: { done() {} },
    build: {
      labels: (needs: readonly string[]) => needs,
      done(_state, _needs: readonly string[]) {},
    },
    copy: {
      avoid: (nodeids: readonly number[]) => nodeids,
      done(_state, _nodeids: readonly number[]) {},
    },
  },
  reducers: {
    run: (_state, job: string, { start }) => start(job, 'run', job),
    print: (_state, job: string, { start }) => start(job, 'print'),
    build: (_state, [job, ...needs]: readonly string[], { start }) => start(job as string, 'build', needs),
    copy: (_state, avoid: readonly number[], { start }) => start('copy', 'copy', avoid),
    nest(_state, levels: number, { start }) {
      const nested = (left: number): unknown => (left === 0 ? 1 : [nested(left - 1)])
      return start('nested', 'run', nested(levels) as never)
    },
    stop: (_state, job: string, { stop }) => stop(job),
    spoil(_state, job: string, { start, stop }) {
      start('spoiled', 'run', 'spoiled')
      stop(job)
      throw new Error('a bug')
    },
  },
})

const leaseMs = 10_000

/** Nodes 1 to 3, each with a process that can submit commands. */
class Group extends TestGroup<StateOf<typeof machine>> {
  timeMs = 1000

  constructor() {
    super(machine)
    this.members(1, 2, 3)
  }

  /** The outcomes that `done` received for `run`, as 'JOB RESULT', or as 'JOB STATUS' without a result. */
  get outcomes(): readonly string[] {
    return this.replicated.state.outcomes
  }

  members(...nodeids: number[]): void {
    const participants = nodeids.map((nodeid) => process(nodeid))
    this.apply(view({ participants, timeMs: this.timeMs }))
  }

  submit(nodeid: number, name: string, input?: unknown): Applied {
    return this.applyCommands([[name, input]], { origin: nodeid, timeMs: this.timeMs })
  }

  /** Offers to perform `run`, or renews the lease. */
  offer(nodeid: number, concurrency = 1, attemptsIfLost = 3): void {
    this.#offer(nodeid, { run: { concurrency, attemptsIfLost } })
  }

  /** Offers to perform `build` with these labels, or renews the lease. */
  offerBuilds(nodeid: number, concurrency: number, ...labels: string[]): void {
    this.#offer(nodeid, { build: { concurrency, attemptsIfLost: 3 } }, labels)
  }

  /** Offers to perform `run`, `print` and `copy`, one of each at a time. */
  offerAll(...nodeids: number[]): void {
    const oneAtATime = { concurrency: 1, attemptsIfLost: 3 }
    for (const nodeid of nodeids) {
      this.#offer(nodeid, { run: oneAtATime, print: oneAtATime, copy: oneAtATime })
    }
  }

  #offer(nodeid: number, effects: Offer['effects'], labels: readonly string[] = []): void {
    const offer: Offer = { leaseMs, effects, labels: new Set(labels) }
    this.submit(nodeid, '$offer', offer)
  }

  /** Reports the outcome of an effect as its worker does. */
  settle(effect: Effect, outcome: EffectOutcome | null, retryAfterMs: number | null = null): Applied {
    const settlement: Settlement = { key: effect.key, token: effect.token, outcome, retryAfterMs }
    return this.submit(effect.worker as number, '$settle', settlement)
  }

  wait(ms: number): Applied {
    this.timeMs += ms
    return this.apply(tick(this.timeMs))
  }

  effect(key: string): Effect {
    const effect = this.replicated.effects.get(key)
    assert.ok(effect !== undefined, `${key} has ended`)
    return effect
  }

  /** Maps the key of each effect to the node that performs it, or to `null` while it waits. */
  workers(): Record<string, number | null> {
    return Object.fromEntries(this.replicated.effects.all().map(({ key, worker }) => [key, worker]))
  }

  override apply(body: EntryBody, own?: number): Applied {
    const applied = super.apply(body, own)
    this.checkSnapshot()

    const { nextTimerMs } = this.replicated
    assert.ok(nextTimerMs === null || nextTimerMs > this.timeMs, 'a timer is overdue')

    return applied
  }
}

const done = (result: number): EffectOutcome => ({ status: 'done', result })

test('an effect waits for a worker, and `done` receives its result once', () => {
  const group = new Group()

  group.submit(1, 'run', 'a')
  assert.equal(group.workers(), { a: null })

  group.offer(2)
  const effect = group.effect('a')
  assert.equal([effect.worker, effect.attempt], [2, 1])

  group.settle(effect, done(5))
  group.settle(effect, done(6))
  assert.equal([group.outcomes, group.workers()], [['a 5'], {}])
})

test('an effect whose key is in use does not start', () => {
  const group = new Group()
  const first = group.submit(1, 'run', 'a')

  const second = group.submit(1, 'run', 'a')

  assert.equal(
    [...first.outcomes, ...second.outcomes].map((outcome) => 'result' in outcome && outcome.result),
    [true, false],
  )
})

test('an effect goes to the least busy worker, and waits while all workers are full', () => {
  const group = new Group()

  group.offer(3, 1)
  group.offer(2, 2)
  for (const job of ['a', 'b', 'c']) group.submit(1, 'run', job)
  assert.equal(group.workers(), { a: 2, b: 3, c: 2 })

  group.settle(group.effect('b'), done(1))
  group.submit(1, 'run', 'd')
  group.settle(group.effect('c'), done(1))
  group.submit(1, 'run', 'e')
  group.submit(1, 'print', 'f')
  assert.equal(group.workers(), { a: 2, d: 3, e: 2 }, 'f must not start, because effectsMax is 3')
})

test('an entry reports the effects that failed for good, but no retries, successes or stops', () => {
  const group = new Group()
  group.offer(2, 1, 0)
  const failed = { status: 'failed', error: 'no' } as const
  const start = (job: string) => {
    group.submit(1, 'run', job)
    return group.effect(job)
  }

  assert.equal(group.settle(start('a'), done(1)).failedEffects, [])
  assert.equal(group.settle(start('a'), failed, 0).failedEffects, [])
  assert.equal(group.settle(group.effect('a'), failed).failedEffects, ['run'])
  assert.equal(group.settle(start('a'), { status: 'timed-out' }).failedEffects, ['run'])
  assert.equal(group.settle(start('faulty'), failed).failedEffects, ['run'])

  const stopped = start('a')
  group.submit(1, 'stop', 'a')
  assert.equal(group.settle(stopped, failed).failedEffects, [])

  start('lost')
  assert.equal(group.wait(leaseMs).failedEffects, ['run'])
})

test('the counts by name survive rollbacks, copies and snapshots', () => {
  const group = new Group()
  for (const job of ['a', 'b']) group.submit(1, 'run', job)
  group.submit(1, 'spoil', 'a')
  group.submit(1, 'print', 'c')
  group.submit(1, 'stop', 'c')
  const { replicated } = group

  assert.equal([...replicated.effects.countsByName], [['run', 2]])
  assert.equal([...replicated.effects.copy().countsByName], [['run', 2]])

  replicated.restore(replicated.snapshot())
  assert.equal([...replicated.effects.countsByName], [['run', 2]])
})

test('a command that starts too many effects is rejected', () => {
  const group = new Group()

  for (const job of ['a', 'b', 'c', 'c']) group.submit(1, 'run', job)

  const [outcome] = group.submit(1, 'run', 'd').outcomes
  assert.ok(outcome?.type === 'rejected')
  assert.is(outcome.rejection.code, 'too-many-effects')
})

test('each attempt has a higher token, and a report with an old token changes nothing', () => {
  const group = new Group()

  group.offer(2)
  group.submit(1, 'run', 'a')
  const first = group.effect('a')
  group.settle(first, { status: 'failed', error: 'no' }, 500)
  assert.is(group.replicated.nextTimerMs, group.timeMs + 500)

  group.wait(499)
  assert.is(group.effect('a').worker, null)

  group.wait(1)
  const second = group.effect('a')
  assert.is(second.attempt, 2)
  assert.ok(second.token > first.token)

  group.settle(first, done(1))
  assert.equal(group.outcomes, [])

  group.settle(second, { status: 'failed', error: 'no' })
  assert.equal(group.outcomes, ['a failed'])
})

test('a report changes nothing if it comes from a process that is not the worker', () => {
  const group = new Group()

  group.offer(2)
  group.submit(1, 'run', 'a')
  group.settle({ ...group.effect('a'), worker: process(3).incarnation }, done(1))

  assert.equal([group.outcomes, group.workers()], [[], { a: 2 }])
})

// Choosing a worker

test('the next attempt goes to another worker if possible', () => {
  const group = new Group()
  group.offer(2)
  group.offer(3, 2)
  group.submit(1, 'run', 'a')

  for (const nodeid of [2, 3, 2]) {
    assert.is(group.effect('a').worker, nodeid)
    group.settle(group.effect('a'), { status: 'failed', error: 'no' }, 0)
  }
})

test('an effect is tried on every node before any node gets it again, even a less busy one', () => {
  const group = new Group()
  group.offer(3, 2)
  group.submit(1, 'run', 'long')
  group.offer(1)
  group.offer(2)
  group.submit(1, 'run', 'a')

  for (const nodeid of [1, 2, 3, 1, 2]) {
    assert.is(group.effect('a').worker, nodeid)
    group.settle(group.effect('a'), { status: 'failed', error: 'no' }, 0)
  }
})

test('idle workers are used round-robin, even if one is running an endless effect of another kind', () => {
  const group = new Group()
  group.offerAll(1, 2, 3)
  group.submit(1, 'print', 'endless')

  for (const nodeid of [2, 3, 1, 2, 3, 1]) {
    group.submit(1, 'run', 'a')
    assert.is(group.effect('a').worker, nodeid)

    group.settle(group.effect('a'), done(1))
    group.offerAll(nodeid)
  }
})

test('an avoided node is used only if all nodes are avoided, and then the first one listed is chosen', () => {
  const group = new Group()
  group.offerAll(1, 2, 3)

  for (const [expectedWorker, ...avoid] of [
    [3, 1, 2],
    [3, 2, 1],
    [2, 2, 3, 1],
  ]) {
    group.submit(1, 'copy', avoid)
    assert.is(group.effect('copy').worker, expectedWorker)
    group.settle(group.effect('copy'), done(1))
  }

  // A command fails unless `avoid` is a list of at most 200 node ids.
  for (const avoid of [null, ['1'], [1.5], Array(201).fill(1)]) {
    assert.match(String(group.submit(1, 'copy', avoid).failures[0]?.error), /effects.copy.avoid/)
  }
})

test('an effect waits for a worker with all its labels, and delays no other effects', () => {
  const group = new Group()

  group.offerBuilds(2, 2, 'linux', 'ssd')
  group.offerBuilds(3, 2, 'linux')
  group.submit(1, 'build', ['a', 'linux', 'gpu'])
  group.submit(1, 'build', ['b', 'ssd', 'linux'])
  group.submit(1, 'build', ['c', 'linux'])
  assert.equal(group.workers(), { a: null, b: 2, c: 3 })

  group.offerBuilds(3, 2, 'linux', 'gpu')
  assert.equal(group.workers(), { a: 3, b: 2, c: 3 })
})

test('effects with different labels are served in the order in which they were started', () => {
  const group = new Group()
  for (const build of [['a', 'x'], ['b'], ['c', 'x']]) group.submit(1, 'build', build)

  for (const performed of [{ a: 2 }, { b: 2 }, { c: 2 }]) {
    group.offerBuilds(2, 1, 'x')

    const [key] = Object.keys(performed) as [string]
    assert.equal({ [key]: group.workers()[key] }, performed)

    group.settle(group.effect(key), done(1))
  }
})

test('a worker that loses a label keeps its effects', () => {
  const group = new Group()

  group.offerBuilds(2, 2, 'x')
  for (const job of ['a', 'b']) {
    group.submit(1, 'build', [job, 'x'])
    group.offerBuilds(2, 2)
  }

  assert.equal(group.workers(), { a: 2, b: null })
})

test('a command fails if it starts an effect with invalid labels', () => {
  const group = new Group()

  // An effect may have up to 200 labels, each a string of 1 to 200 characters.
  for (const needs of [[''], [5], ['x'.repeat(201)], Array(201).fill('x')]) {
    const { failures } = group.submit(1, 'build', ['a', ...needs])
    assert.match(String(failures[0]?.error), /labels of the effect 'build'/)
  }

  assert.equal(group.workers(), {})
})

test('the input of an effect can be nested 499 levels deep: the limit is 500, and `replica.history` adds one', () => {
  const group = new Group()

  const failureCounts = [499, 500].map((levels) => group.submit(1, 'nest', levels).failures.length)

  assert.equal(failureCounts, [0, 1])
})

// Leases and lost attempts

test('a worker that does not renew its lease loses all its effects, and its offer', () => {
  const group = new Group()

  group.offer(2, 2)
  group.submit(1, 'run', 'a')
  group.wait(leaseMs - 1)
  group.offer(2, 2)
  group.submit(1, 'run', 'b')
  group.offer(3, 2)
  group.wait(leaseMs - 1)
  assert.equal(group.workers(), { a: 2, b: 2 })

  group.wait(1)
  assert.equal(group.workers(), { a: 3, b: 3 })

  group.settle(group.effect('b'), done(1))
  group.submit(1, 'run', 'c')
  assert.equal(group.workers(), { a: 3, c: 3 })
})

test('an idle worker does not have to renew its lease', () => {
  const group = new Group()

  group.offer(2)
  assert.is(group.replicated.nextTimerMs, null)

  group.wait(5 * leaseMs)
  group.submit(1, 'run', 'a')
  assert.is(group.effect('a').worker, 2)
  assert.is(group.replicated.nextTimerMs, group.timeMs + leaseMs)
})

test('an effect has the outcome `lost` if its last attempt is lost', () => {
  const group = new Group()

  // Each worker performs one effect at a time, and allows two attempts.
  group.offer(2, 1, 2)
  group.offer(3, 1, 2)
  group.submit(1, 'run', 'a')
  group.settle(group.effect('a'), { status: 'lost' })
  assert.equal([group.effect('a').attempt, group.outcomes], [2, []])

  group.wait(leaseMs)
  assert.equal(group.outcomes, ['a lost'])
})

test('an attempt does not count if its worker gives the effect back', () => {
  const group = new Group()
  group.offer(2, 1, 1)
  group.offer(3, 1, 1)
  group.submit(1, 'run', 'a')

  for (const nodeid of [2, 3, 2]) {
    assert.equal([group.effect('a').worker, group.effect('a').attempt], [nodeid, 1])
    // A report without an outcome gives the effect back.
    group.settle(group.effect('a'), null)
  }
})

test('a worker that leaves keeps its effects until its lease expires, and gets no new ones', () => {
  const group = new Group()

  group.offer(2, 2)
  group.offer(3, 2)
  group.submit(1, 'run', 'a')
  group.members(1)
  group.submit(1, 'run', 'b')
  assert.equal(group.workers(), { a: 2, b: null })

  group.members(1, 2, 3)
  assert.equal(group.workers(), { a: 2, b: 2 })

  group.members(1)
  group.wait(leaseMs)
  group.members(1, 2, 3)
  assert.equal(group.workers(), { a: null, b: null })
})

// Stopping and finishing

test('a stopped effect finishes immediately if it is waiting, and otherwise when its worker reports', () => {
  const group = new Group()

  group.submit(1, 'run', 'a')
  group.submit(1, 'stop', 'a')
  assert.equal([group.outcomes, group.workers()], [['a stopped'], {}])

  group.offer(2)
  group.submit(1, 'run', 'b')
  group.submit(1, 'stop', 'b')
  group.submit(1, 'run', 'b')
  assert.equal(group.workers(), { b: 2 })

  group.settle(group.effect('b'), { status: 'failed', error: 'aborted' }, 1000)
  group.submit(1, 'run', 'c')
  group.submit(1, 'stop', 'c')
  group.settle(group.effect('c'), done(3))
  assert.equal([group.outcomes, group.workers()], [['a stopped', 'b stopped', 'c 3'], {}])
})

test('`done` can start an effect with the same key', () => {
  const group = new Group()

  group.offer(2)
  group.submit(1, 'run', 'again')
  group.settle(group.effect('again'), done(1))
  group.settle(group.effect('again'), done(2))

  assert.equal([group.outcomes, group.workers()], [['again 1', 'the last time 2'], {}])
})

test('`done` can stop a waiting effect, but not one that has already finished', () => {
  const group = new Group()

  // The worker performs two effects, and allows only one attempt. The `done` of 'first' stops 'a' and 'b'.
  group.offer(2, 2, 1)
  for (const job of ['first', 'a', 'b']) group.submit(1, 'run', job)
  assert.equal(group.workers(), { first: 2, a: 2, b: null })

  group.wait(leaseMs)
  assert.equal([group.outcomes, group.workers()], [['first lost', 'a lost', 'b stopped'], {}])
})

test('if `done` throws, its changes are undone, the failure is reported, and the effect is gone', () => {
  const group = new Group()

  group.offer(2, 2)
  group.submit(1, 'run', 'faulty')
  group.submit(1, 'run', 'a')

  const { failures } = group.settle(group.effect('faulty'), done(1))
  assert.equal(
    failures.map(({ phase, name }) => [phase, name]),
    [['effects', 'run']],
  )
  assert.equal([group.outcomes, group.workers()], [[], { a: 2 }])
})

test('a failed command changes no effects', () => {
  const group = new Group()

  group.offer(2)
  group.submit(1, 'run', 'a')
  group.submit(1, 'run', 'b')
  const before = group.replicated.effects.save()
  for (const job of ['a', 'b']) group.submit(1, 'spoil', job)
  assert.equal(group.replicated.effects.save(), before)

  group.settle(group.effect('a'), done(1))
  assert.equal(group.workers(), { b: 2 })
})

test('leadership is an effect that never finishes, and moves to another worker when the leader resigns', () => {
  const group = new Group()
  const offer: Offer = {
    leaseMs,
    effects: { $lead: { concurrency: 1, attemptsIfLost: Number.MAX_SAFE_INTEGER } },
    labels: new Set(),
  }

  group.submit(3, '$offer', offer)
  group.submit(2, '$offer', offer)
  const [first] = group.replicated.effects.all() as [Effect]
  assert.is(first.worker, 3)

  group.submit(3, '$offer', { ...offer, effects: {} })
  group.submit(1, 'stop', first.key)
  group.settle(first, { status: 'failed', error: 'no' })
  const [second] = group.replicated.effects.all() as [Effect]
  assert.is(second.worker, 2)
  assert.ok(second.token > first.token)
})

test('a lost attempt is shown with slow commits as a possible cause, but the state keeps its message', () => {
  const group = new Group()
  group.offer(1)
  group.submit(1, 'run', 'a')

  group.wait(leaseMs)

  const [stored] = group.replicated.effects.values()
  const [shown] = listEffects(group.replicated, '')
  assert.is(stored?.lastError, 'Its node was lost or restarted')
  assert.match(`${shown?.lastError}`, 'commits were too slow to renew its lease')
})

test.run()
