// Built-in commands with malformed input. A replica never submits these, but any admitted process could.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { Effect } from '../effects/effects.ts'
import { commands, process, tick, view } from '../machine.test-support.ts'
import { TestGroup } from '../test-group.test-support.ts'

const test = suite('forged built-in commands')

const machine = defineMachine({
  name: 'forged',
  version: 1,
  initial: () => ({ ended: 0 }),
  timers: { ring() {} },
  effects: {
    run: {
      done(state) {
        state.ended += 1
      },
    },
  },
  reducers: {
    begin(_state, _, { start, schedule }) {
      for (const key of ['performed', 'waiting']) start(key, 'run')
      schedule('alarm', { cron: '0 2 * * *' }, 'ring')
    },
  },
})

const forgedRun = { concurrency: 1, attemptsIfLost: 1 }
const offer = { leaseMs: 10_000, effects: { run: forgedRun }, labels: new Set() }

/** A group in which one effect is running, another waits, and a cron timer's times are not known yet. */
class Group extends TestGroup<StateOf<typeof machine>> {
  constructor() {
    super(machine)
    this.apply(view({ participants: [process(1)] }))
    this.submit('$offer', offer)
    this.submit('begin')
  }

  submit(name: string, input?: unknown): void {
    this.applyCommands([[name, input]])
  }

  get quorateState(): unknown {
    return [this.replicated.effects.save(), this.replicated.cronSearches(1), this.replicated.metadata]
  }
}

/** Returns a copy of `valid` for each of `values`, with this value in `field`. */
const withEach = (valid: object, field: string, values: readonly unknown[]): object[] =>
  values.map((value) => ({ ...valid, [field]: value }))

const nonsense = [undefined, null, Number.NaN, Number.POSITIVE_INFINITY, -1, 1e15, '1', 1n, {}, [1]]

function assertIgnored(name: string, inputs: readonly unknown[]): void {
  const group = new Group()
  const before = group.quorateState

  for (const [index, input] of [null, undefined, 5, 'text', ...inputs].entries()) {
    group.submit(name, input)
    assert.equal(group.quorateState, before, `input ${index}`)
  }

  // The lease expires, and the effect that was waiting is performed.
  group.apply(tick(11_000))
  group.submit('$offer', offer)

  assert.is(group.replicated.state.ended, 1)
  assert.is(group.replicated.effects.get('waiting')?.worker, 1)
}

test('a malformed offer changes nothing', () => {
  const manyLabels = Array.from({ length: 1_000 }, (_, label) => `${label}`)

  assertIgnored('$offer', [
    ...withEach(offer, 'leaseMs', nonsense),
    ...withEach(offer, 'effects', [null, { run: null }, { $other: forgedRun }]),
    ...withEach(forgedRun, 'concurrency', nonsense).map((forgedRun) => ({
      ...offer,
      effects: { run: forgedRun },
    })),
    ...withEach(forgedRun, 'attemptsIfLost', [Number.NaN, '1', {}]).map((forgedRun) => ({
      ...offer,
      effects: { run: forgedRun },
    })),
    ...withEach(offer, 'labels', [undefined, null, {}, ['a'], new Set([5]), new Set(manyLabels)]),
  ])
})

test('a malformed metadata update changes nothing', () => {
  const change = { key: 'owner', before: null, after: '"ann"' }
  const deep = `${'['.repeat(100_000)}${']'.repeat(100_000)}`

  assertIgnored('$metadata', [
    ...withEach(change, 'key', [undefined, null, 5, {}]),
    ...withEach(change, 'before', [undefined, 5, {}, '"bob"']),
    ...withEach(change, 'after', [undefined, 5, {}, '', 'ann', deep]),
  ])
})

test('a metadata update is applied once, even if a later command in its entry fails', () => {
  const { replicated } = new Group()
  const change = { key: 'owner', before: null, after: '"ann"' }
  const body = commands(
    [
      ['$metadata', change],
      ['$drain', null],
    ],
    // The constructor has already submitted commands 1 and 2.
    { first: 3 },
  )

  const { outcomes } = replicated.apply(replicated.index + 1, body, process(1).incarnation)

  assert.equal(outcomes[0], { number: 3, type: 'result', result: 'done' })
})

test('a malformed report about an effect changes nothing', () => {
  const { token } = new Group().replicated.effects.get('performed') as Effect
  const settlement = { key: 'performed', token, outcome: { status: 'timed-out' }, retryAfterMs: 1000 }
  const notNull = nonsense.filter((value) => value !== null)

  assertIgnored('$settle', [
    ...withEach(settlement, 'key', nonsense),
    ...withEach(settlement, 'outcome', [...notNull, { status: 'odd' }, { status: 'failed', error: {} }]),
    ...withEach(settlement, 'retryAfterMs', notNull),
  ])
})

test('a malformed process report or drain request changes nothing', () => {
  const report = { failureDetectionMs: 8_000, isStopping: false, stateBytesMax: null }
  // A huge detection time is valid. The next test covers it.
  const times = nonsense.filter((value) => value !== 1e15)
  assertIgnored('$report', [
    ...withEach(report, 'failureDetectionMs', times),
    ...withEach(report, 'isStopping', nonsense),
    ...withEach(report, 'stateBytesMax', [undefined, -1, Number.NaN, '1', {}]),
  ])

  const drainRequest = { nodeid: 1, isDraining: true }
  assertIgnored('$drain', [
    ...withEach(drainRequest, 'nodeid', nonsense),
    ...withEach(drainRequest, 'isDraining', nonsense),
  ])
})

test('no report makes a lease last longer than an hour', () => {
  const group = new Group()

  group.submit('$report', { failureDetectionMs: 1e15, isStopping: false, stateBytesMax: null })

  assert.is(group.replicated.effects.nodes.leaseMs, 3_600_000)
})

test('malformed cron times change nothing', () => {
  const [timer] = new Group().replicated.cronSearches(1)
  const searchResult = {
    key: 'alarm',
    sequence: timer?.sequence,
    searchedMs: timer?.cron?.searchedMs,
    times: [],
  }
  // 1e15 is a valid time, whereas 1e16 is beyond the range of a Date.
  const times = nonsense.filter((value) => value !== 1e15).map((value) => [value])
  const manyTimes = Array.from({ length: 1_000 }, (_, index) => 1e12 + index)

  assertIgnored(
    '$cron',
    withEach(searchResult, 'times', [null, 5, 'soon', ...times, [1e16], manyTimes]).map((result) => [result]),
  )
})

test.run()
