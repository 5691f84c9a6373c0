// Timers with a TTL (R11.12, R11.15).

import { isSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { protocolVersions } from '../../model/versions.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { Context, When } from '../define/reducer-context.ts'
import { listTimers } from '../history/pending-work.ts'
import { process, type Submitted, tick, view } from '../machine.test-support.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

type State = { fired: [key: string, dueAt: number | null][] }

const definition = {
  name: 'leases',
  initial: (): State => ({ fired: [] }),
  limits: { timersPerEntryMax: 2 },
  timers: {
    fire(state: State, key: string, ctx: Context) {
      state.fired.push([key, ctx.dueAt])
    },
  },
  reducers: {
    set: (_: State, [key, when]: [string, When], ctx: Context) => ctx.schedule(key, when, 'fire', key),
    cancel: (_: State, key: string, ctx: Context) => ctx.cancel(key),
  },
}

const previous = defineMachine({ ...definition, version: 1 })
const machine = defineMachine({
  ...definition,
  version: 2,
  previous,
  migrate: (state) => ({ fired: [...state.fired] as State['fired'] }),
})

class Group extends TestGroup<StateOf<typeof machine>> {
  nowMs = 0
  ticks = 0

  constructor(State = ReplicatedState, protocol = protocolVersions.highest) {
    super(machine, { State })
    this.install(1, protocol)
  }

  install(version: number, protocol = protocolVersions.highest): void {
    this.apply(view({ participants: [process(1)], timeMs: this.nowMs, version, protocol }))
  }

  submit(...command: Submitted) {
    return this.applyCommands([command], { timeMs: this.nowMs })
  }

  set(key: string, when: When) {
    return this.submit('set', [key, when])
  }

  /**
   * Lets time pass in a healthy group. Each TICK comes `delayMs` after it is due, and after the previous
   * entry.
   */
  advance(ms: number, delayMs = 0): void {
    const untilMs = this.nowMs + ms

    for (;;) {
      const atMs = Math.max(
        this.replicated.nextTimerMs ?? Number.POSITIVE_INFINITY,
        this.replicated.timeMs + delayMs,
      )
      if (atMs > untilMs) break

      this.apply(tick(atMs))
      this.ticks += 1
    }

    this.nowMs = untilMs
  }

  stall(ms: number): void {
    this.nowMs += ms
    this.apply(tick(this.nowMs))
  }

  expiry(key: string): number | undefined {
    return this.replicated.timesOf(key)[0]
  }
}

test('a lease expires after its TTL, and ticks once per second during its last half or last 30 s', () => {
  for (const [ttlMs, ticks] of [
    [10_000, 7],
    [3_600_000, 32],
  ] as const) {
    const group = new Group()

    group.set('a', { ttlMs })
    group.advance(2 * ttlMs)

    equal(
      [group.replicated.state.fired, group.ticks, group.replicated.nextTimerMs],
      [[['a', ttlMs]], ticks, null],
    )
  }
})

testRule(
  test,
  'a lease lasts its TTL although the member that granted it is half a second behind',
  'leases-without-margin',
  (Replicated) => {
    for (const entry of ['tick', 'command', 'view']) {
      const group = new Group(Replicated)
      const { fired } = group.replicated.state

      group.set('a', { ttlMs: 3_000 })
      group.nowMs += 500
      group.advance(2_999)

      if (entry === 'tick') group.stall(0)
      if (entry === 'command') group.submit('cancel', 'b')
      if (entry === 'view') group.install(1)
      equal(group.replicated.state.fired, fired, entry)

      group.restart()
      group.advance(1)
      equal(group.replicated.state.fired, [['a', 3_000]], entry)
    }
  },
)

test('a lease in its margin does not delay other timers, and can be renewed', () => {
  const group = new Group()

  group.set('lease', { ttlMs: 1_000 })
  group.set('timer', { afterMs: 1_100 })
  group.advance(1_100)
  group.set('lease', { ttlMs: 1_000 })
  group.advance(1_000)

  equal(group.replicated.state.fired, [['timer', 1_100]])
})

test('leases have no margin before protocol version 5, and pending ones get it at the switch', () => {
  const group = new Group(ReplicatedState, 4)

  group.set('old', { ttlMs: 1_000 })
  group.set('pending', { ttlMs: 2_000 })
  group.advance(1_000)
  equal(group.replicated.state.fired, [['old', 1_000]])

  group.install(1, 5)
  group.advance(1_499)
  is(group.expiry('pending'), 2_000)

  group.advance(1)
  is(group.expiry('pending'), undefined)
})

test('a lease causes no TICK if it is renewed in time or expires far in the future', () => {
  const group = new Group()

  group.set('distant', { ttlMs: 3_600_000 })
  for (let count = 0; count < 100; count++) {
    group.set('renewed', { ttlMs: 15_000 })
    group.advance(5_000)
  }

  equal([group.ticks, group.expiry('distant')], [0, 3_600_000])
})

test('a renewal never shortens a lease, unless the lease is cancelled first', () => {
  const group = new Group()

  group.set('a', { ttlMs: 10_000 })
  group.set('a', { ttlMs: 1_000 })
  is(group.expiry('a'), 10_000)

  group.submit('cancel', 'a')
  is(group.replicated.nextTimerMs, null)

  group.set('a', { ttlMs: 1_000 })
  is(group.expiry('a'), 1_000)
})

test('an invalid TTL fails the command', () => {
  for (const ttlMs of [-1, Number.NaN, Number.POSITIVE_INFINITY, null as never]) {
    is(new Group().set('a', { ttlMs }).failures.length, 1)
  }
})

test('a stall postpones leases, but no other timers', () => {
  const group = new Group()

  group.set('lease', { ttlMs: 5_000 })
  group.set('missed', { afterMs: 5_000 })
  group.set('later', { afterMs: 8_500 })
  group.advance(3_500)
  group.stall(4_500)
  // The first 500 ms of a stall count against a lease, so this one is postponed by 4,000 ms.
  equal(
    [...listTimers(group.replicated, '')].map(({ key, dueMs }) => `${key} ${dueMs}`),
    ['later 8500', 'lease 9000'],
  )

  group.advance(2_000)
  equal(group.replicated.state.fired, [
    ['missed', 5_000],
    ['later', 8_500],
    ['lease', 9_000],
  ])
})

test('stall time survives snapshots and migrations, including a stall just before the migration', () => {
  const group = new Group()

  group.set('a', { ttlMs: 5_000 })
  group.stall(8_000)
  group.restart()
  // The first TICK was due at 2,500, and a stall is measured from one second earlier. The lease gains those
  // 6,500 ms, less the 500 ms that count against it.
  is(group.expiry('a'), 11_000)

  // A stall that ends with a new epoch is added in full.
  group.nowMs += 10_000
  group.install(2)
  is(group.expiry('a'), 21_000)
})

test('an entry that throws postpones nothing', () => {
  const group = new Group()

  group.set('a', { ttlMs: 5_000 })
  const digest = group.replicated.digest()
  group.nowMs = 8_000

  throws(() => group.submit('unknown'))
  equal([group.expiry('a'), group.replicated.digest()], [5_000, digest])
})

test('neither slow commits nor a backlog of due leases count as a stall', () => {
  const group = new Group()

  for (let key = 0; key < 20; key++) group.set(`${key}`, { ttlMs: 4_100 })
  group.set('last', { ttlMs: 20_100 })
  group.advance(21_000, 900)

  equal([group.replicated.state.fired.length, group.replicated.state.fired.at(-1)], [21, ['last', 20_100]])
})

testRule(
  test,
  'an abandoned lease expires however slow the commits are',
  'slow-commits-stop-leases',
  (Replicated) => {
    // A commit counts as a stall from 1,500 ms on: the TICK interval of 1 s, plus a threshold of 500 ms.
    for (const commitMs of [1_499, 1_500, 1_600, 5_000, 60_000]) {
      const group = new Group(Replicated)

      group.set('a', { ttlMs: 10_000 })
      group.advance(10_500 + 13 * commitMs, commitMs)

      is(group.replicated.state.fired.length, 1, `commits of ${commitMs} ms`)
    }
  },
)

testRule(test, 'epochs that commit nothing do not use up a lease', 'views-use-up-leases', (Replicated) => {
  const group = new Group(Replicated)

  group.set('a', { ttlMs: 10_000 })
  for (group.nowMs = 3_000; group.nowMs < 100_000; group.nowMs += 3_000) group.install(1)

  equal(group.replicated.state.fired, [])
})

test('under random stalls, a lease lasts at least its TTL, and at most its TTL plus the stalls', () => {
  for (let seed = 0; seed < (isSample ? 10 : 50); seed++) {
    const choose = choiceFrom(seed)
    const group = new Group()
    const bounds = new Map<string, { min: number; max: number }>()

    for (let step = 0; step < 60; step++) {
      const key = `${choose(5)}`
      const ms = choose(8_000)
      const kind = choose(5)

      if (kind === 0) {
        // A stall is measured from one second before the missed TICK, so a lease can gain up to a second more
        // than `ms`.
        for (const bound of bounds.values()) bound.max += ms + 1_000
        group.stall(ms)
        group.advance(0)
      } else if (kind === 1) {
        group.restart()
      } else if (kind === 2) {
        group.advance(ms)
      } else {
        group.set(key, { ttlMs: ms + 1 })
        const { min = 0, max = 0 } = bounds.get(key) ?? {}
        bounds.set(key, {
          min: Math.max(min, group.nowMs + ms + 1),
          max: Math.max(max, group.nowMs + ms + 1),
        })
      }

      checkExpiries(group, bounds, `seed ${seed}, step ${step}`)
    }
  }
})

/** Asserts that each lease expires within its bounds, and forgets the leases that have expired. */
function checkExpiries(
  group: Group,
  bounds: Map<string, { min: number; max: number }>,
  message: string,
): void {
  for (const [key, { min, max }] of bounds) {
    const expiry = group.expiry(key)
    if (expiry === undefined) bounds.delete(key)
    ok(expiry === undefined ? min <= group.nowMs : min <= expiry && expiry <= max, message)
  }
}

test.run()
