// Machines with several versions: migrations, pending timers and effects, and the compiler's rules.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { EffectOutcome } from '../effects/effects.ts'
import { commands, errorOf, incarnation, process, startedState, tick, view } from '../machine.test-support.ts'
import { encodeVariants } from '../run/commands.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { Table } from '../tables/table.ts'
import { declareEvents } from './declare-events.ts'
import { defineMachine } from './define-machine.ts'
import type { Commands, Machine } from './machine.ts'

const own = incarnation(1)

const first = defineMachine({
  name: 'tally',
  version: 1,
  initial: () => ({ count: 0 }),
  reducers: {
    add(state, by: number) {
      state.count += by
      return state.count
    },
  },
})

const second = defineMachine({
  name: 'tally',
  version: 2,
  previous: first,
  initial: () => ({ counts: [0], steps: ['none'] }),
  migrate: ({ count }) => ({ counts: [count], steps: ['1 to 2'] }),
  reducers: { add: (state, by: number) => state.counts.push(2 * by) },
})

const third = defineMachine({
  ...second.definition,
  version: 3,
  previous: second,
  migrate: (old) => ({ ...old, steps: [...old.steps, '2 to 3'] }),
  reducers: { add: (state, by: number) => state.counts.push(3 * by) },
  limits: { sessionTimeoutMs: 5 },
})

function atVersion(version: number): Parameters<typeof view>[0] {
  return { participants: [process(1)], version }
}

test('a newer build that runs an older version reaches the same state as the older build', () => {
  const older = new ReplicatedState(first)
  const newer = new ReplicatedState(third)

  for (const replicated of [older, newer]) {
    replicated.apply(1, view(atVersion(1)), own)
    replicated.apply(2, commands([['add', 5]]), own)
  }

  assert.is(newer.digest(), older.digest())
  assert.equal(newer.state, { count: 5 })
})

test('a VIEW entry that raises the version migrates step by step, then the new reducers run', () => {
  const replicated = new ReplicatedState(third)

  replicated.apply(1, view(atVersion(1)), own)
  replicated.apply(2, commands([['add', 5]]), own)
  replicated.apply(3, view(atVersion(3)), own)
  assert.equal(replicated.state, { counts: [5], steps: ['1 to 2', '2 to 3'] })

  replicated.apply(4, commands([['add', 1]], { first: 2 }), own)
  assert.equal(replicated.state, { counts: [5, 3], steps: ['1 to 2', '2 to 3'] })
  assert.is(replicated.versions.machine, 3)
})

test('after a trial migration, the old reducers run again', () => {
  const replicated = startedState(third)

  assert.equal(replicated.tryMigration(), { version: 3, failure: null })

  replicated.apply(2, commands([['add', 5]]), own)
  assert.equal(replicated.state, { count: 5 })
})

test('each step of a migration draws different random numbers, even if one entry runs several steps', () => {
  const common = { name: 'drawing', initial: () => ({ ids: [] as string[] }), reducers: {} }
  const once = defineMachine({
    ...common,
    version: 2,
    previous: defineMachine({ ...common, version: 1 }),
    migrate: (_, { id }) => ({ ids: [id()] }),
  })

  const drawing = defineMachine({
    ...common,
    version: 3,
    previous: once,
    migrate: ({ ids }, { id }) => ({ ids: [...ids, id()] }),
  })

  const replicated = new ReplicatedState(drawing)
  replicated.apply(1, view(atVersion(1)), own)
  replicated.apply(2, view(atVersion(3)), own)

  assert.is(new Set(replicated.state.ids).size, 2)
})

test('an older snapshot is restored as it is, and migrated when the group raises its version', () => {
  const older = new ReplicatedState(first)
  older.apply(1, view(atVersion(1)), own)

  const newer = new ReplicatedState(third)
  newer.restore(older.snapshot())
  assert.equal([newer.versions.machine, newer.state], [1, { count: 0 }])

  newer.apply(2, view(atVersion(2)), own)
  assert.equal(newer.state, { counts: [0], steps: ['1 to 2'] })
})

test('limits change with the version that the group runs, not with the build', () => {
  const replicated = new ReplicatedState(third)
  const viewWithoutSelf = (timeMs: number, version: number) =>
    view({ participants: [process(2)], timeMs, version })

  replicated.apply(1, view(atVersion(2)), own)
  replicated.apply(2, viewWithoutSelf(2000, 2), own)
  replicated.apply(3, viewWithoutSelf(2100, 3), own)

  // Session 0 means that there is none: an absence of 100 ms exceeds version 3's session timeout of 5 ms.
  assert.is(replicated.session(own), 0)
})

test('a build rejects a group or a snapshot whose version is too new', () => {
  const newer = new ReplicatedState(third)
  newer.apply(1, view(atVersion(2)), own)
  const older = new ReplicatedState(first)

  for (const action of [
    () => older.restore(newer.snapshot()),
    () => older.apply(1, view(atVersion(2)), own),
  ]) {
    const error = errorOf(action)
    assert.is(error.code, 'VersionTooNew')
    assert.match(
      error.message,
      /has version 2, but this build has version 1 of machine 'tally' \(lowest supported: 1\)\. Start a newer build/,
    )
  }
})

test('a build rejects a snapshot whose version is too old', () => {
  const older = new ReplicatedState(first)
  older.apply(1, view(atVersion(1)), own)

  const latest = defineMachine({ name: 'tally', version: 4, initial: () => ({}), reducers: {} })
  const error = errorOf(() => new ReplicatedState(latest).restore(older.snapshot()))
  assert.is(error.code, 'VersionTooOld')
  assert.match(error.message, /First upgrade the group with a build that runs versions 1 to 4\./)
})

test('a migration that fails leaves the state unchanged', () => {
  const broken = defineMachine({
    ...first.definition,
    version: 2,
    previous: first,
    migrate() {
      throw new Error('no way')
    },
  })

  const replicated = new ReplicatedState(broken)
  replicated.apply(1, view(atVersion(1)), own)

  const before = replicated.snapshot()
  const error = errorOf(() => replicated.apply(2, view(atVersion(2)), own))
  assert.match(error.message, /failed at entry 2, in migrate: no way/)
  assert.equal(replicated.snapshot(), before)
})

test('a migration that returns no state fails', () => {
  const forgetful = defineMachine({
    ...first.definition,
    version: 2,
    previous: first,
    migrate: () => undefined as never,
  })
  assert.match(String(startedState(forgetful).tryMigration().failure?.error), /A state must be an object/)
})

test('each version applies its own variant of a command, and skips a command that has none', () => {
  const variants = [
    [
      { input: 1, versions: [1] },
      { input: 10, versions: [2, 3] },
    ],
    [{ input: 100, versions: [1] }],
  ]

  const body = {
    ...commands([['add'], ['add']]),
    commands: Buffer.concat(variants.map((commandVariants) => encodeVariants('add', commandVariants))),
  }

  const old = startedState(third)
  old.apply(2, body, own)
  assert.equal(old.state, { count: 101 })

  const switched = startedState(third)
  switched.apply(2, view(atVersion(2)), own)
  const { outcomes } = switched.apply(3, body, own)
  // Version 2 doubles its variant of the first command, 10, and has no variant of the second.
  assert.equal(
    [switched.state.counts, outcomes.map(({ type }) => type)],
    [
      [0, 20],
      ['result', 'other-version'],
    ],
  )

  const restored = new ReplicatedState(third)
  restored.restore(switched.snapshot())
  assert.equal(restored.storedOutcomes(own), outcomes)
})

// Timers and effects that are pending during a migration

const busy = defineMachine({
  name: 'busy',
  version: 1,
  initial: () => ({ log: [] as string[] }),
  timers: { ring: (state, text: string) => state.log.push(`old ${text}`) },
  effects: {
    call: {
      done: (state, _text: string, _outcome: EffectOutcome<number>) => void state.log.push('old done'),
    },
  },
  reducers: {
    ring: (_, text: string, { schedule }) => schedule('bell', { afterMs: 10 }, 'ring', text),
    call: (_, text: string, { start }) => start('phone', 'call', text),
  },
})
const idle = { name: 'busy', version: 2, previous: busy, initial: busy.definition.initial, reducers: {} }

function withPending<State>(machine: Machine<State>, ...names: readonly string[]): ReplicatedState<State> {
  const replicated = startedState(machine)
  replicated.apply(2, commands(names.map((name) => [name, 'x'])), own)
  return replicated
}

test('pending timers and effects continue with the functions of the new version', () => {
  const next = defineMachine({
    ...idle,
    timers: { ring: (state, text: string) => state.log.push(`new ${text}`) },
    effects: {
      call: {
        done: (state, _text: string, { status }: EffectOutcome<number>) =>
          void state.log.push(`new ${status}`),
      },
    },
    migrate(old, { stop }) {
      stop('phone')
      return old
    },
  })

  const replicated = withPending(next, 'ring', 'call')

  // The timer is already due at the switch.
  replicated.apply(3, view({ ...atVersion(2), timeMs: 2000 }), own)
  replicated.apply(4, tick(2000), own)

  assert.equal(replicated.state.log, ['new stopped', 'new x'])
})

for (const [name, problem] of [
  ['ring', /the pending timer 'bell' needs timers\.ring, which version 2 lacks/],
  ['call', /the pending effect 'phone' needs effects\.call, which version 2 lacks/],
] as const) {
  test(`a trial migration fails if the new version lacks the pending '${name}'`, () => {
    const replicated = withPending(defineMachine(idle), name)
    const before = replicated.snapshot()

    const { version, failure } = replicated.tryMigration()

    assert.is(version, 1)
    assert.match(String(failure?.error), problem)
    assert.match(String(failure?.error), /ctx\.cancel or ctx\.stop/)
    assert.equal(replicated.snapshot(), before)
  })
}

test('an earlier trial migration does not affect the result of the version switch', () => {
  const timed = defineMachine({
    ...idle,
    timers: { ring() {} },
    migrate(_, { now, revision, id, emit, schedule }) {
      schedule('later', { afterMs: 5 }, 'ring')
      emit('migrated')
      return { log: [`${now} ${revision} ${id()}`] }
    },
  })

  const [tried, untried] = [true, false].map((hasTrial) => {
    const replicated = withPending(timed, 'ring')
    if (hasTrial) replicated.tryMigration()
    const { events } = replicated.apply(3, view({ ...atVersion(2), timeMs: 9000 }), own)
    return { events, log: replicated.state.log, snapshot: replicated.snapshot() }
  })

  assert.equal(tried, untried)
  assert.equal(tried?.events, ['migrated'])
})

test('an effect that is stopped by an intermediate migration still calls `done`', () => {
  const effects = {
    call: {
      done: (state: { log: string[] }, _text: string, _outcome: EffectOutcome<number>) =>
        void state.log.push('ended'),
    },
  }

  const stopping = defineMachine({
    ...idle,
    effects,
    migrate(old, { stop }) {
      stop('phone')
      return old
    },
  })

  const replicated = withPending(defineMachine({ ...idle, version: 3, previous: stopping, effects }), 'call')
  replicated.apply(3, view(atVersion(3)), own)

  assert.equal([replicated.state.log, replicated.effects.size], [['ended'], 0])
})

test('the result of a trial migration is discarded when another entry is applied', () => {
  const replicated = withPending(defineMachine({ ...idle, timers: { ring() {} } }), 'ring')

  replicated.tryMigration()
  replicated.apply(3, tick(1e6), own)
  const { state } = replicated
  replicated.apply(4, view(atVersion(2)), own)

  assert.equal([replicated.state, replicated.nextTimerMs], [state, null])
})

test('migrate can cancel the timers and effects that the new version lacks', () => {
  const tidy = defineMachine({
    ...idle,
    migrate(old, { cancel, stop }) {
      cancel('bell')
      stop('phone')
      return old
    },
  })

  const replicated = withPending(tidy, 'ring', 'call')
  const before = replicated.snapshot()

  assert.equal(replicated.tryMigration(), { version: 2, failure: null })
  assert.equal(replicated.snapshot(), before)
  assert.equal(replicated.apply(3, view(atVersion(2)), own).failures, [])
  assert.equal([replicated.nextTimerMs, replicated.effects.size, replicated.state.log], [null, 0, []])
})

test('the compiler checks a version against the previous one', () => {
  const newTable = () => new Table<{ owner: string }>().indexedBy({ owner: ({ owner }) => owner })
  const v1 = defineMachine({
    name: 'typed',
    version: 1,
    initial: () => ({ leases: newTable(), count: 0 }),
    events: declareEvents<string>(),
    rejections: ['taken'],
    timers: {
      expire({ leases }, key: string, ctx) {
        leases.delete(key)
        ctx.start(key, 'tell', key)
      },
    },
    effects: { tell: { done: (_, key: string, _outcome: EffectOutcome<number>, ctx) => ctx.emit(key) } },
    reducers: {
      take(state, key: string, ctx) {
        if (state.leases.has(key)) throw ctx.rejection('taken')
        state.leases.set(key, { owner: 'ann' })
        ctx.schedule(key, { afterMs: 10 }, 'expire', key)
        return ++state.count
      },
    },
  })

  const next = { ...v1.definition, version: 2, previous: v1 }
  const indexed = () => ({
    count: 0,
    leases: new Table<{ owner: string }>().indexedBy({
      owner: ({ owner }) => owner,
      size: ({ owner }) => owner.length,
    }),
  })

  const larger = () => ({ ...indexed(), notes: new Table<string>().indexedBy({ text: (text) => text }) })
  const v2 = defineMachine({
    ...next,
    initial: larger,
    migrate: (old) => ({ ...old, notes: new Table([['a', `${old.count}`]]) }),
    timers: { ...v1.definition.timers, forget: ({ notes }) => notes.clear() },
    effects: {
      ...v1.definition.effects,
      shout: { done: ({ notes }, text: string) => void notes.delete(text) },
    },
    reducers: {
      ...v1.definition.reducers,
      note(state, text: string, ctx) {
        state.notes.set(text, text)
        ctx.schedule('notes', { afterMs: 10 }, 'forget')
        ctx.start(text, 'shout', text)
        ctx.emit(text)
      },
    },
  })

  const previous: typeof v1 = v2.previous
  assert.is(previous, v1)

  const take: Commands<typeof v2>['take'] = async (key: string) => key.length

  // @ts-expect-error: a reused reducer keeps the type of its input.
  void take(5)
  assert.equal([...v2.functions.reducers.keys()], ['take', 'note'])

  // @ts-expect-error: the old state lacks `notes`.
  defineMachine({ ...next, initial: larger })

  // @ts-expect-error: the old table lacks an index.
  defineMachine({ ...next, initial: indexed })

  defineMachine({ ...next, initial: indexed, migrate: (old) => old })

  // @ts-expect-error: the result lacks `notes`.
  defineMachine({ ...next, initial: larger, migrate: (old) => old })

  // @ts-expect-error: the table has other values.
  defineMachine({ ...next, initial: larger, migrate: (old) => ({ ...old, notes: old.leases }) })

  // @ts-expect-error: the old events are not valid new ones.
  defineMachine({
    name: 'typed',
    version: 2,
    previous: v1,
    initial: () => ({}),
    events: declareEvents<number>(),
    reducers: {},
  })

  // @ts-expect-error: a pending timer has a string.
  defineMachine({ ...idle, timers: { ring: (_, _times: number) => {} } })
  defineMachine({ ...idle, timers: { ring: (_, _text: string | number) => {} } })

  // @ts-expect-error: a pending effect has a string.
  defineMachine({ ...idle, effects: { call: { done(_, _to: number, _outcome: EffectOutcome<number>) {} } } })

  // @ts-expect-error: the old `done` needs a number.
  defineMachine({ ...idle, effects: { call: { done(_, _to: string, _outcome: EffectOutcome<string>) {} } } })
})

test.run()
