import { isSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { noTimeOfDay } from '../../model/time-of-day.ts'
import { noVersions } from '../../model/versions.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { defineMachine } from '../define/define-machine.ts'
import { defaultMachineLimits } from '../define/limits.ts'
import { Effects } from '../effects/effects.ts'
import { Ledger, one } from '../ledger.test-support.ts'
import { commands, startedState, tick } from '../machine.test-support.ts'
import { EntryContext } from '../run/context.ts'
import { findEntryRules } from '../run/entry-rules.ts'
import { MetadataRecords } from './metadata.ts'
import { ReplicatedState } from './replicated-state.ts'
import { type Timer, Timers } from './timers.ts'

const command = new Uint8Array(0)

function schedule(timers: Timers, key: string, atMs: number, isTimeOfDay = false): void {
  timers.schedule({ key, atMs, isTimeOfDay, ttlMs: null, command, cron: null, isByUser: false })
}

/** Removes a timer, as happens when it fires. Returns whether it was still scheduled. */
const remove = (timers: Timers, timer: Timer | undefined): boolean =>
  timers.replace(timer as Timer, undefined)

function keys(timers: readonly Timer[]): string[] {
  return timers.map(({ key }) => key)
}

test('timers fire in time order, with ties broken by scheduling order', () => {
  const timers = new Timers()

  for (const [key, atMs] of [
    ['c', 30],
    ['b', 10],
    ['d', 40],
    ['a', 10],
  ] as const) {
    schedule(timers, key, atMs)
  }

  // The two zeros, here and below, are the offset of the time of day, and the margin of leases.
  assert.is(timers.nextMs(0, 0), 10)
  assert.equal(keys(timers.due(30, 0, 0)), ['b', 'a', 'c'])
  assert.equal(keys(timers.all()), ['b', 'a', 'c', 'd'])
})

test('a timer is no longer scheduled once it is replaced, removed or cancelled', () => {
  const timers = new Timers()

  schedule(timers, 'a', 10)
  const [old] = timers.all()
  schedule(timers, 'a', 20)
  assert.equal(timers.due(15, 0, 0), [])
  assert.not(remove(timers, old))

  const [due] = timers.due(20, 0, 0)
  assert.ok(remove(timers, due))
  assert.not(remove(timers, due))

  schedule(timers, 'b', 5)
  timers.cancel('b')
  assert.is(timers.nextMs(0, 0), Number.POSITIVE_INFINITY)
})

test('a rollback undoes all changes since an earlier changeCount', () => {
  const timers = new Timers()
  schedule(timers, 'a', 10)
  timers.journal.finalize()
  const mark = timers.journal.changeCount

  schedule(timers, 'a', 99)
  schedule(timers, 'b', 5)
  timers.cancel('a')
  timers.journal.rollback(mark)

  assert.equal(timers.all(), [
    {
      key: 'a',
      atMs: 10,
      isTimeOfDay: false,
      ttlMs: null,
      sequence: 1,
      command,
      cron: null,
      isByUser: false,
      postponedMs: null,
    },
  ])
  assert.is(timers.nextMs(0, 0), 10)
  assert.is(timers.scheduled, 1)
})

test('after random changes, the due timers are the same as in a plain list', () => {
  const choose = choiceFrom(3)
  for (let run = 0; run < (isSample ? 50 : 300); run++) {
    const timers = new Timers()
    for (let step = 0; step < 60; step++) {
      changeAtRandom(timers, choose)

      const offsetMs = choose(40) - 20
      const clusterAt = ({ atMs, isTimeOfDay }: Timer): number => (isTimeOfDay ? atMs - offsetMs : atMs)
      const all = [...timers.all()].sort((a, b) => clusterAt(a) - clusterAt(b) || a.sequence - b.sequence)
      assert.is(
        timers.nextMs(offsetMs, 0),
        all[0] === undefined ? Number.POSITIVE_INFINITY : clusterAt(all[0]),
      )

      const nowMs = choose(100)
      const due = all.filter((timer) => clusterAt(timer) <= nowMs)
      assert.equal(timers.due(nowMs, offsetMs, 0), due)
      assert.equal(timers.due(nowMs, offsetMs, 0, 2), due.slice(0, 2))
    }
  }
})

function changeAtRandom(timers: Timers, choose: (count: number) => number): void {
  const mark = timers.journal.changeCount

  for (let count = choose(4); count > 0; count--) {
    const key = `key ${choose(12)}`
    if (choose(3) === 0) timers.cancel(key)
    else schedule(timers, key, choose(100), choose(2) === 0)
  }

  if (choose(3) === 0) timers.journal.rollback(mark)
  else if (choose(2) === 0) for (const timer of timers.due(choose(60), 0, 0)) remove(timers, timer)
  timers.journal.finalize()
}

test('a timer keeps only the bytes of its command in memory, not the buffer around them', () => {
  const timers = new Timers()
  const context = new EntryContext({
    metadata: new MetadataRecords(),
    index: 1,
    nowMs: 0,
    timeOfDay: noTimeOfDay,
    firstRevision: 1,
    timers,
    effects: new Effects(),
    limits: defaultMachineLimits,
    rules: findEntryRules(null, noVersions),
    seed: 1,
    revision: 0,
    application: { bytes: 0, functions: { timers: new Map([['end', () => {}]]), placements: new Map() } },
  })

  context.beginCall(0, 'test')
  context.schedule('a', { afterMs: 10 }, 'end', 'input'.repeat(100))

  const { buffer, length } = (timers.all()[0] as Timer).command
  assert.is(buffer.byteLength, length)
})

// Timers in a replicated state

test('no type of entry moves cluster time backwards', () => {
  const ledger = new Ledger()

  for (const body of [tick(2000), tick(1500), tick(2500), commands([], { timeMs: 2600 }), tick(100)]) {
    ledger.apply(body)
  }

  assert.is(ledger.replicated.timeMs, 2600)
})

test('due timers fire in order, before the commands of the entry that makes them due', () => {
  const ledger = new Ledger()

  ledger.submit(['later', { key: 'a', at: 3000, by: 1 }], ['later', { key: 'b', at: 2000, by: 10 }])
  assert.is(ledger.replicated.nextTimerMs, 2000)

  ledger.apply(tick(1999))
  assert.is(ledger.total, 0)

  const { outcomes } = ledger.apply(commands([['add', 0]], { first: 3, timeMs: 2000 }))
  assert.equal(outcomes, [{ type: 'result', number: 3, result: 10 }])
  assert.is(ledger.replicated.nextTimerMs, 3000)
})

test('a timer that schedules itself for the current time fires once per entry', () => {
  const ledger = new Ledger()

  ledger.submit(['again'])
  ledger.apply(tick(1000))
  ledger.apply(tick(1000))

  // The command adds 1, and so does each of the two ticks.
  assert.is(ledger.total, 3)
})

test('an entry fires at most timersPerEntryMax timers, and the next entries fire the others', () => {
  const machine = defineMachine({
    name: 'crowd',
    version: 1,
    initial: () => ({ fired: [] as number[] }),
    limits: { timersPerEntryMax: 2 },
    timers: {
      fire(state, id: number) {
        state.fired.push(id)
      },
    },
    reducers: {
      plan(_state, _, ctx) {
        for (const id of [1, 2, 3, 4, 5]) {
          ctx.schedule(`${id}`, { afterMs: 2000 - ctx.now }, 'fire', id)
        }
      },
    },
  })

  const replicated = startedState(machine)
  replicated.apply(2, commands([['plan']]), one)
  replicated.apply(3, tick(2000), one)
  assert.equal([replicated.state.fired, replicated.nextTimerMs], [[1, 2], 2000])

  const restored = new ReplicatedState(machine)
  restored.restore(replicated.snapshot())
  for (const index of [4, 5]) {
    for (const replica of [replicated, restored]) replica.apply(index, tick(2000), one)
  }
  assert.equal([replicated.state.fired, replicated.nextTimerMs], [[1, 2, 3, 4, 5], null])
  assert.is(restored.digest(), replicated.digest())
})

test('a scheduled timer can be replaced and cancelled', () => {
  const ledger = new Ledger()

  ledger.submit(['later', { key: 'a', at: 2000, by: 1 }], ['later', { key: 'a', at: 3000, by: 10 }])
  ledger.apply(tick(2500))
  assert.is(ledger.total, 0)

  ledger.submit(['stop', 'a'], ['stop', 'unknown'])
  assert.is(ledger.replicated.nextTimerMs, null)
})

test('a timer that throws a Rejection changes nothing, and the failure is reported', () => {
  const spoiler = defineMachine({
    name: 'spoiler',
    version: 1,
    initial: () => ({ n: 0 }),
    timers: {
      spoil(state) {
        state.n = 100
        throw new Rejection('no')
      },
      add(state) {
        state.n += 1
      },
    },
    reducers: {
      start(_state, _, ctx) {
        ctx.schedule('a', { afterMs: 2000 - ctx.now }, 'spoil')
        ctx.schedule('b', { afterMs: 2000 - ctx.now }, 'add')
      },
    },
  })

  const replicated = startedState(spoiler)
  replicated.apply(2, commands([['start']]), one)

  const { failures } = replicated.apply(3, tick(2000), one)
  assert.equal([replicated.state.n, replicated.nextTimerMs], [1, null])
  assert.equal(
    failures.map(({ name }) => name),
    ['spoil'],
  )
})

test('a command that schedules too many timers is rejected, and the other commands are applied', () => {
  const machine = defineMachine({
    name: 'bounded',
    version: 1,
    initial: () => ({ planned: 0 }),
    limits: { timersMax: 1 },
    timers: { fire() {} },
    reducers: {
      plan(state, key: string, ctx) {
        state.planned += 1
        ctx.schedule(key, { afterMs: 2000 }, 'fire')
      },
    },
  })

  const replicated = startedState(machine)
  const { outcomes } = replicated.apply(2, commands(['a', 'b', 'a'].map((key) => ['plan', key])), one)

  assert.equal(
    outcomes.map((outcome) => (outcome.type === 'rejected' ? outcome.rejection.code : outcome.type)),
    ['result', 'too-many-timers', 'result'],
  )
  assert.is(replicated.state.planned, 2)
})

// Listing timers

test('timesOf returns times of day, even for a timer on cluster time', () => {
  const timers = new Timers()

  schedule(timers, 'after', 10)
  schedule(timers, 'at', 2_000, true)
  const cron = {
    expression: '',
    timeZone: 'UTC',
    missed: 'all',
    times: [5, 7],
    lastMs: 0,
    searchedMs: 7,
    notBeforeMs: 0,
  } as const

  timers.schedule({ key: 'cron', atMs: 5, isTimeOfDay: true, ttlMs: null, command, cron, isByUser: false })

  const times = ['after', 'at', 'cron', 'none'].map((key) => timers.timesOf(key, 1_000))
  assert.equal(times, [[1_010], [2_000], [5, 7], []])
})

test('inOrder returns timers in firing order, whether they use cluster time or the time of day', () => {
  const timers = new Timers()
  const offsetMs = 1_000
  const keysInOrder = (): string[] => [...timers.inOrder(offsetMs)].map(({ key }) => key)

  schedule(timers, 'day 30', 1_030, true)
  schedule(timers, 'cluster 20', 20)
  assert.equal(keysInOrder(), ['cluster 20', 'day 30'])

  schedule(timers, 'cluster 30', 30)
  schedule(timers, 'day 10', 1_010, true)
  assert.equal(keysInOrder(), ['day 10', 'cluster 20', 'day 30', 'cluster 30'])

  schedule(timers, 'cluster 40', 40)
  schedule(timers, 'day 50', 1_050, true)
  schedule(timers, 'day 60', 1_060, true)
  assert.equal(keysInOrder().slice(-3), ['cluster 40', 'day 50', 'day 60'])
})

test("listing one part's timers again reads no timer of another part", () => {
  let reads = 0
  const scheduled = new Timers()
  for (let atMs = 0; atMs < 100; atMs++) schedule(scheduled, `locks/${atMs}`, atMs)
  const countReads = (timer: Timer): Timer =>
    new Proxy(timer, {
      get(target, field) {
        reads += 1
        return Reflect.get(target, field)
      },
    })
  const timers = new Timers(scheduled.all().map(countReads), scheduled.scheduled)
  schedule(timers, 'jobs/a', 200)
  assert.equal(keys([...timers.inOrder(0, 'jobs/')]), ['jobs/a'])
  schedule(timers, 'jobs/b', 150, true)

  reads = 0
  const listed = [...timers.inOrder(0, 'jobs/')]

  assert.is(reads, 0)
  assert.equal(keys(listed), ['jobs/b', 'jobs/a'])
})

test("a part's timers follow every change, rollback and copy", () => {
  const choose = choiceFrom(1)
  let timers = new Timers()

  for (let step = 0; step < 1_000; step++) {
    const key = `${choose(2) === 0 ? 'jobs' : 'locks'}/${choose(10)}`
    const timer = timers.get(key)
    const original = timers
    const changes = [
      () => schedule(timers, key, choose(20), choose(2) === 0),
      () =>
        timers.schedule({ key, atMs: 9, isTimeOfDay: false, ttlMs: 9, command, cron: null, isByUser: false }),
      () => timer !== undefined && timers.replace(timer, { ...timer, postponedMs: step }),
      () => timers.cancel(key),
      () => timers.journal.finalize(),
      () => timers.journal.rollback(),
      () => {
        timers = timers.copy()
        original.cancel(key)
      },
    ]

    changes[choose(changes.length)]?.()

    const expected = [...timers.inOrder(5)].filter(({ key }) => key.startsWith('jobs/'))
    assert.equal([...timers.inOrder(5, 'jobs/')], expected)
  }
})

test.run()
