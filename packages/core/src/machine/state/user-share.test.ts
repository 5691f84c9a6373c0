// Users may only fill a share of each limit. Deferred work that a user causes stays within that share, and
// other timers have room beyond what commands can fill (R10.11).

import { test } from 'uvu'
import { equal, is, not, ok } from 'uvu/assert'
import type { EntryBody } from '../../model/entry.ts'
import { searchCron } from '../cron/cron.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { Context, When } from '../define/reducer-context.ts'
import { incarnation, process, type Submitted, throwFailure, tick, view } from '../machine.test-support.ts'
import { Table } from '../tables/table.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { type Applied, ReplicatedState } from './replicated-state.ts'

const schedules = {
  after: { afterMs: 1_000 },
  at: { at: 2_000 },
  // Due only once within a test.
  cron: { cron: '30 0 0 * * *' },
  lease: { ttlMs: 1_000 },
} satisfies Record<string, When>

type State = { rows: Table<string> }
const text = 'x'.repeat(20_000)

/** Ways to consume capacity. Fewer than 20 of any one kind fit into the share. */
const loads = {
  rows: (state, key) => state.rows.set(key, text),
  effects: (_, key, ctx) => ctx.start(key, 'hold'),
  'large timers': (_, key, ctx) => ctx.schedule(key, { afterMs: 1e9 }, 'hold', text),
  timers(_, key, ctx) {
    for (let count = 0; count < 10; count++) ctx.schedule(`${key} ${count}`, { afterMs: 1e9 }, 'hold')
  },
} satisfies Record<string, (state: State, key: string, ctx: Context) => unknown>

/** A chain of timers and effects. Its last function adds the load, and emits its `dueAt`. */
interface Plan {
  readonly chain: readonly (keyof typeof schedules | 'done')[]
  readonly load?: keyof typeof loads

  /** How often the load is added. Default: once. */
  readonly times?: number
}

let calls = 0

function follow(state: State, plan: Plan, ctx: Context): void {
  calls += 1
  const [link, ...chain] = plan.chain
  const key = ctx.id()

  if (link === undefined) {
    ctx.emit(ctx.dueAt)
    const { load, times = 1 } = plan
    if (load !== undefined) {
      for (let count = 0; count < times; count++) loads[load](state, `load ${key} ${count}`, ctx)
    }
  } else if (link === 'done') {
    ctx.start(key, 'follow', { ...plan, chain })
    ctx.stop(key)
  } else {
    ctx.schedule(key, schedules[link], 'follow', { ...plan, chain })
  }
}

const define = (limits: { timersMax: number; effectsMax: number }) => ({
  name: 'chains',
  initial: (): State => ({ rows: new Table<string>() }),
  limits,
  timers: {
    follow,
    hold() {},
    repeat(_: State, __: unknown, ctx: Context) {
      ctx.start(`load ${ctx.id()}`, 'hold')
      ctx.schedule('repeat', schedules.after, 'repeat')
    },
    reject: (_: State, __: unknown, ctx: Context) => ctx.rejection('no'),
  },
  effects: {
    hold: { done() {} },
    follow: { done: (state: State, plan: Plan, _: unknown, ctx: Context) => follow(state, plan, ctx) },
  },
  reducers: {
    follow,
    schedule: (_: State, name: string, ctx: Context) => ctx.schedule('named', { afterMs: 5_000 }, name),
    free(state: State, keys: string[], ctx: Context) {
      state.rows.clear()
      for (const key of keys) {
        ctx.cancel(key)
        ctx.stop(key)
      }
    },
  },
})

class Group extends TestGroup {
  /** The `dueAt` of each finished chain, or `null` if a command finished it. Cluster time starts at 1,000. */
  readonly finished: unknown[] = []

  constructor({ State = ReplicatedState, timersMax = 200, effectsMax = 20, stateBytesMax = 400_000 } = {}) {
    const previous = defineMachine({ ...define({ timersMax, effectsMax }), version: 1 })
    const machine = defineMachine({
      ...define({ timersMax, effectsMax }),
      version: 2,
      previous,
      migrate(old, ctx: Context) {
        ctx.schedule('named', schedules.after, 'follow', { chain: [], load: 'effects' })
        return old
      },
    })

    super(machine, { State })
    this.apply(view({ participants: [process(1)] }))
    this.limitMemory(stateBytesMax)
  }

  get postponed(): number {
    return this.replicated.timers.postponedCount
  }

  override apply(body: EntryBody, own?: number): Applied {
    const applied = throwFailure(super.apply(body, own))
    this.finished.push(...applied.events)
    return applied
  }

  send(command: Submitted, name = 'root'): void {
    const attributed: Submitted = ['$as', [{ name, role: 'client' }, ...command]]
    const [outcome] = this.applyCommands([attributed], { timeMs: this.replicated.timeMs }).outcomes
    is(outcome?.type, 'result')
  }

  limitMemory(stateBytesMax: number): void {
    this.send(['$report', { failureDetectionMs: 0, isStopping: false, stateBytesMax }])
  }

  start(name: string, plan: Plan, count = 1): void {
    for (let left = count; left > 0; left--) this.send(['follow', plan], name)
  }

  /** Starts as many effects as users may have: 80% of effectsMax. */
  fillEffects(): void {
    this.start('user:bob', { chain: [], load: 'effects' }, 16)
    this.finished.length = 0
  }

  free(): void {
    const { timers, effects } = this.replicated
    const keys = [...timers.all(), ...effects.all()].map(({ key }) => key)
    this.send(['free', keys.filter((key) => key.startsWith('load'))])
  }

  /** Restores a snapshot, and then applies the entries that a group would. Returns the number of TICKs. */
  pass(ms: number): number {
    const { replicated } = this
    const describe = () => [replicated.digest(), replicated.nextTimerMs, replicated.memory]
    const before = describe()

    // A copy with a seeded fault cannot encode the tables of the original.
    if (replicated instanceof ReplicatedState) replicated.restore(replicated.snapshot())
    equal(describe(), before)

    const endMs = replicated.timeMs + ms

    for (let ticks = 0; ; ticks++) {
      ok(ticks < 1_000, 'the timers spin')

      const searchResults = replicated.cronSearches(100).map(searchCron)
      if (searchResults.length > 0) this.send(['$cron', searchResults])

      const { nextTimerMs } = replicated
      if (nextTimerMs === null || nextTimerMs > endMs) return ticks
      this.apply(tick(nextTimerMs))
    }
  }
}

const chains: readonly Plan['chain'][] = [
  ['after'],
  ['at'],
  ['cron'],
  ['lease', 'after'],
  ['after', 'at', 'done', 'after'],
]

testRule(
  test,
  "a user's timers leave room for others, and each runs once when there is room",
  'timers-escape-share',
  (State) => {
    for (const load of Object.keys(loads) as (keyof typeof loads)[]) {
      for (const chain of chains) {
        const group = new Group({ State })
        const label = `${load} through ${chain}`

        group.start('user:ann', { chain, load }, 24)
        group.pass(chain.includes('cron') ? 30_000 : 5_000)
        ok(group.finished.length < 20, label)
        is(group.finished.length + group.postponed, 24, label)

        group.start('root', { chain: [], load })
        group.free()
        group.pass(3_000)
        equal([group.finished.length, group.postponed], [25, 0], label)
      }
    }
  },
)

test("lease expiries, done callbacks and other callers' timers do not wait for the users' share", () => {
  const group = new Group()

  group.start('user:ann', { chain: ['lease'], load: 'effects' })
  group.start('user:ann', { chain: ['lease', 'done'], load: 'effects' })
  group.start('root', { chain: ['after'], load: 'effects' })
  group.fillEffects()
  group.limitMemory(1)
  group.pass(1_500)

  is(group.finished.length, 3)
})

testRule(
  test,
  'count limits never fail a function that cannot be retried',
  'counts-drop-expiries',
  (State) => {
    const plans = [
      ['user:ann', ['lease']],
      ['user:ann', ['lease', 'done']],
      ['root', ['lease']],
      ['root', ['lease', 'done']],
    ] as const

    for (const load of ['effects', 'timers'] as const) {
      for (const [name, chain] of plans) {
        const group = new Group({ State })

        group.start(name, { chain, load }, 30)

        not.throws(() => group.pass(1_500))
        is(group.finished.length, 30, `${load} through ${chain}`)

        // The migration schedules a timer.
        group.apply(view({ participants: [process(1)], version: 2 }))
      }
    }
  },
)

testRule(
  test,
  'timers that no user caused wait for room, too, and each runs once',
  'timers-ignore-counts',
  (State) => {
    for (const load of ['effects', 'timers'] as const) {
      for (const chain of chains) {
        const label = `${load} through ${chain}`
        const group = new Group({ State, timersMax: 100, effectsMax: 10 })
        group.start('root', { chain, load }, 30)
        // A full memory must not stop these timers.
        group.limitMemory(1)

        group.pass(chain.includes('cron') ? 30_000 : 5_000)
        // The limits have room for 20 loads, less what the chains' own timers take.
        ok(group.finished.length >= 17 && group.finished.length <= 20, label)
        is(group.finished.length + group.postponed, 30, label)

        group.free()
        group.pass(3_000)
        equal([group.finished.length, group.postponed], [30, 0], label)
      }
    }
  },
)

test('a periodic timer without a worker stops at twice effectsMax, and continues when there is room', () => {
  const group = new Group()
  group.send(['schedule', 'repeat'])

  group.pass(100_000)
  equal([group.replicated.effects.size, group.postponed], [40, 1])

  group.free()
  group.pass(5_000)
  equal([group.replicated.effects.size, group.postponed], [5, 0])
})

testRule(test, 'commands that fill effectsMax starve no timer', 'commands-starve-timers', (State) => {
  for (const chain of chains) {
    const group = new Group({ State })
    group.start('root', { chain, load: 'effects' }, 3)
    group.start('root', { chain: [], load: 'effects', times: 20 })
    group.finished.length = 0

    group.pass(chain.includes('cron') ? 30_000 : 5_000)

    equal([group.finished.length, group.postponed], [3, 0], `${chain}`)
  }
})

test('cron timers can still schedule their follow-ups if commands have filled timersMax', () => {
  const group = new Group({ timersMax: 5 })
  group.start('root', { chain: ['cron', 'after'] }, 5)

  group.pass(31_000)

  equal([group.finished.length, group.postponed], [5, 0])
})

test('a timer that no user caused is not dropped if it exceeds a limit on its own', () => {
  const group = new Group()
  group.start('root', { chain: ['after'], load: 'effects', times: 50 }, 2)

  group.pass(5_000)

  equal([group.replicated.effects.size, group.postponed], [50, 1])
})

test('a timer that only replaces itself keeps running while the share is exceeded', () => {
  const group = new Group({ timersMax: 11 })

  group.start('user:ann', { chain: ['after', 'after', 'after'] })
  group.start('root', { chain: [], load: 'timers' })
  group.limitMemory(1)
  group.pass(3_000)

  equal(group.finished, [null, 4_000])
})

testRule(
  test,
  'postponed timers cost one call per second, and delay no other timer',
  'postponed-timers-spin',
  (State) => {
    const group = new Group({ State, timersMax: 1_000, stateBytesMax: 1e9 })

    group.fillEffects()
    group.start('user:ann', { chain: ['after'], load: 'effects' }, 250)
    group.pass(1_000)
    calls = 0
    // Three seconds take three TICKs, with one call each.
    equal([group.pass(3_000), calls], [3, 3])

    group.start('user:bob', { chain: ['after'] })
    group.pass(1_000)
    equal(group.finished, [6_000])
  },
)

test('postponed timers all run without a pause once there is room', () => {
  const group = new Group({ timersMax: 1_000 })

  group.start('user:ann', { chain: ['after'], load: 'rows' }, 250)
  group.limitMemory(1)
  group.pass(1_000)
  group.limitMemory(1e9)
  group.pass(1_000)

  equal([group.finished.length, group.postponed], [250, 0])
})

test("a user's timer that exceeds the share on its own fails once, however full the share is", () => {
  for (const load of ['effects', 'timers'] as const) {
    for (const others of [0, 1, 15]) {
      const label = `${load} beside ${others} others`
      const group = new Group({ stateBytesMax: 1e9 })
      group.start('user:bob', { chain: [], load }, others)
      // The share has room for 16 loads.
      group.start('user:ann', { chain: ['after'], load, times: 17 })

      const { replicated } = group
      const { failures } = replicated.apply(replicated.index + 1, tick(2_000), incarnation(1))
      equal([failures.length, group.postponed], [1, 0], label)

      group.start('user:ann', { chain: ['after'], load, times: 16 })
      group.pass(2_000)
      is(group.postponed, Math.min(others, 1), label)

      group.free()
      group.pass(1_000)
      equal([group.finished.length, group.postponed], [others + 1, 0], label)
    }
  }
})

test('postponed timers are retried round-robin, keep their due time, and can be cancelled', () => {
  const group = new Group({ timersMax: 1_000, stateBytesMax: 1e9 })

  group.fillEffects()
  group.start('user:ann', { chain: ['after'], load: 'effects' }, 5)
  group.start('user:bob', { chain: ['after'], load: 'rows' })
  group.limitMemory(1)
  group.pass(1_000)
  group.limitMemory(1e9)
  group.pass(6_000)
  equal([group.finished, group.postponed], [[2_000], 5])

  group.send(['free', [...group.replicated.timers.inOrder(0)].map(({ key }) => key)])
  is(group.replicated.nextTimerMs, null)
})

test('a postponed cron timer runs once for its time, even if the clocks are set back', () => {
  for (const steps of [[-900, -1_800], [-10_000]]) {
    const group = new Group()

    group.fillEffects()
    group.start('user:ann', { chain: ['cron'], load: 'effects' })
    group.pass(29_000)
    for (const aheadMs of steps) {
      group.apply(view({ participants: [process(1)], clocks: [{ nodeid: 1, aheadMs }] }))
    }

    is(group.replicated.timeOfDayOffsetMs, steps.at(-1))

    group.free()
    group.pass(20_000)
    equal(group.finished, [30_000])
  }
})

test("a user's timer still counts against the share after a migration, even one that replaces it", () => {
  const group = new Group()

  group.fillEffects()
  group.start('user:ann', { chain: ['after'], load: 'effects' })
  group.send(['schedule', 'hold'], 'user:ann')
  group.pass(1_000)
  group.apply(view({ participants: [process(1)], version: 2 }))
  group.pass(2_000)

  equal([group.finished, group.postponed], [[], 2])
})

test("a user's timer that rejects for another reason fails, and is not postponed", () => {
  const group = new Group()

  group.send(['schedule', 'reject'], 'user:ann')

  const { replicated } = group
  const { failures } = replicated.apply(replicated.index + 1, tick(6_000), incarnation(1))
  equal([failures.length, replicated.timers.size], [1, 0])
})

test.run()
