// Definitions, the types that follow from them, and upgrades. Each `@ts-expect-error` marks what the compiler must
// refuse.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import * as z from 'zod'
import type { Replica } from '../replica/replica.ts'
import { type Commands, defineMachine, type EffectsOf, type StateOf } from './define-machine.ts'
import type { EffectOutcome } from './effects.ts'
import { commands, errorOf, incarnation, process, same, view } from './machine.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'
import { type ReadonlyTable, Table } from './tables/table.ts'

const bank = defineMachine({
  name: 'bank',
  version: 1,
  initial: () => ({ total: 0, owners: new Map<string, { readonly name: string }>() }),
  reducers: {
    add(state, by: number, ctx) {
      const now: number = ctx.now
      state.total += by
      return state.total + now
    },
    open(state, input: { name: string; deposit?: number }) {
      // @ts-expect-error the state has no such field
      state.missing = 1
      state.owners.set(input.name, { name: input.name })
    },
    round(state, digits?: number) {
      return `${state.total}${digits}`
    },
    reset(state, _, ctx) {
      state.total = ctx.index
      return true
    },
    count(state) {
      return state.owners.size
    },
  },
  onMembership(state, { joined }, ctx) {
    state.total += joined.length
    ctx.emit(joined)
  },
})

test('submit has the types of the reducers', () => {
  type Submit = Commands<typeof bank>
  same<Submit['add'], (input: number) => Promise<number>>(true)
  same<Submit['open'], (input: { name: string; deposit?: number }) => Promise<void>>(true)
  same<Submit['round'], (input?: number | undefined) => Promise<string>>(true)
  same<Submit['reset'], () => Promise<boolean>>(true)
  same<Submit['count'], () => Promise<number>>(true)
  same<keyof Submit, 'add' | 'open' | 'round' | 'reset' | 'count'>(true)
  same<StateOf<typeof bank>['total'], number>(true)
})

test('the compiler refuses calls that do not fit a reducer', () => {
  const submit = {} as Commands<typeof bank>
  const wrong = [
    // @ts-expect-error the input must be a number
    () => submit.add('5'),
    // @ts-expect-error the input is missing
    () => submit.add(),
    // @ts-expect-error there is no such command
    () => submit.subtract(5),
    // @ts-expect-error the command has no input
    () => submit.reset(1),
    // @ts-expect-error no such field
    () => submit.open({ name: 'a', surname: 'b' }),
  ]
  assert.is(wrong.length, 5)
})

test('the compiler knows the timers and their inputs in reducers', () => {
  const machine = defineMachine({
    name: 'alarm',
    version: 1,
    initial: () => ({ rung: 0 }),
    timers: {
      ring(state, times: number, ctx) {
        state.rung += times
        // @ts-expect-error there is no such timer
        if (times < 0) ctx.schedule('again', { afterMs: 1 }, 'rong')
      },
    },
    reducers: {
      set(_state, afterMs: number, ctx) {
        ctx.schedule('alarm', { afterMs }, 'ring', 2)
        // @ts-expect-error the timer needs a number
        if (afterMs < 0) ctx.schedule('alarm', { afterMs }, 'ring', 'twice')
        // @ts-expect-error the timer needs an input
        if (afterMs < 0) ctx.schedule('alarm', { afterMs }, 'ring')
        // @ts-expect-error `set` is a command, and not a timer
        if (afterMs < 0) ctx.schedule('alarm', { afterMs }, 'set', 5)
      },
    },
  })
  same<keyof Commands<typeof machine>, 'set'>(true)
})

test('the compiler knows the effects, their inputs and their results', () => {
  const machine = defineMachine({
    name: 'jobs',
    version: 1,
    initial: () => ({ codes: [] as number[] }),
    timers: {
      again(_state, id: string, ctx) {
        ctx.start(id, 'run', { id })
        // @ts-expect-error there is no such effect
        if (id === '') ctx.start(id, 'walk', { id })
      },
    },
    effects: {
      run: {
        timeoutMs: 1000,
        done(state, { id }: { id: string }, outcome: EffectOutcome<{ code: number }>, ctx) {
          if (outcome.status === 'done') state.codes.push(outcome.result.code)
          else ctx.schedule(id, { afterMs: 1000 }, 'again', id)
          // @ts-expect-error the state has no such field
          if (id === '') state.missing = 1
          // @ts-expect-error the timer needs a string
          if (id === '') ctx.schedule(id, { afterMs: 1000 }, 'again', 5)
        },
      },
      clean: {
        done(state, _, outcome) {
          if (outcome.status === 'failed') state.codes.push(outcome.error.length)
        },
      },
    },
    reducers: {
      start(_state, id: string, ctx) {
        const isNew: boolean = ctx.start(id, 'run', { id })
        ctx.start('clean', 'clean')
        // @ts-expect-error the effect needs an input
        if (id === '') ctx.start(id, 'run')
        // @ts-expect-error the effect's input needs the field `id`
        if (id === '') ctx.start(id, 'run', { name: id })
        // @ts-expect-error there is no such effect
        if (id === '') ctx.start(id, 'walk')
        return isNew
      },
    },
  })
  type Work = EffectsOf<typeof machine>
  same<Work['run'], (input: { id: string }) => { code: number }>(true)
  same<Work['clean'], () => unknown>(true)
  same<keyof EffectsOf<typeof bank>, never>(true)
})

test('a schema gives a command the types of its input', () => {
  const machine = defineMachine({
    name: 'checked',
    version: 1,
    initial: () => ({ total: 0 }),
    reducers: {
      add(state, { by }) {
        state.total += by
        return state.total
      },
      plain: (state, by: number) => (state.total += by),
    },
    inputs: { add: z.object({ by: z.number().int().default(1) }) },
  })
  same<Commands<typeof machine>['add'], (input: { by?: number | undefined }) => Promise<number>>(true)
  same<Commands<typeof machine>['plain'], (input: number) => Promise<number>>(true)
  assert.equal(machine.parseInput('add', {}), { by: 1 })
  assert.is(machine.parseInput('plain', 'anything'), 'anything')
  const error = errorOf(() => machine.parseInput('add', { by: 1.5 }))
  assert.equal([error.code, error.outcome], ['InvalidInput', 'unapplied'])
  assert.match(error.message, /^The input of 'add' is not valid: by: .*int/)
})

const sound = { name: 'sound', version: 1, initial: () => ({}), reducers: {} }

/** Passes a definition that the types forbid, as a JavaScript program can. */
function define(definition: object): unknown {
  return defineMachine({ ...sound, ...definition } as typeof sound)
}

test('defineMachine says what is wrong with a definition', () => {
  const bad: readonly (readonly [object, RegExp])[] = [
    [{ name: '' }, /needs a name/],
    [{ version: 0 }, /version of machine 'sound' must be a positive integer \(got 0\)/],
    [{ version: '1' }, /version of machine 'sound' must be a positive integer \(got '1'\)/],
    [
      { version: 2, minimumVersion: 3 },
      /minimumVersion of machine 'sound' must be between 1 and its version 2 \(got 3\)/,
    ],
    [{ version: 2, minimumVersion: 1 }, /needs migrate\(state, from\)/],
    [{ initial: {} }, /machine 'sound' needs initial\(\)/],
    [{ reducers: { add: 5 } }, /the reducer 'add' must be a function \(got 5\)/],
    [{ reducers: { async add() {} } }, /the reducer 'add' must be a plain, synchronous function/],
    [{ reducers: { add: null } }, /the reducer 'add' must be a function \(got null\)/],
    [{ reducers: { async *add() {} } }, /the reducer 'add' must be a plain/],
    [{ reducers: { *add() {} } }, /the reducer 'add' must be a plain/],
    // biome-ignore lint/suspicious/noThenProperty: defineMachine must refuse this name.
    [{ reducers: { then() {} } }, /no command can be named 'then'/],
    [{ reducers: undefined }, /machine 'sound' needs reducers/],
    [{ onMembership: 5 }, /onMembership must be a function if it is set/],
    [{ version: 2, minimumVersion: 1, migrate: {} }, /migrate must be a function if it is set/],
    [{ limits: () => ({ timersMax: 0 }) }, /limits\.timersMax must be a positive integer \(got 0\)/],
    [{ limits: () => ({ timerMax: 5 }) }, /there is no limits.timerMax. Did you mean timersMax/],
    [{ limits: () => 5 }, /limits\(version\) must return an object \(got 5\)/],
    [{ onMembershp() {} }, /there is no option onMembershp. Did you mean onMembership/],
    [{ timers: 5 }, /timers must be an object/],
    [{ timers: { ring: 5 } }, /the timer 'ring' must be a function \(got 5\)/],
    [{ reducers: { $add() {} } }, /the reducer '\$add' needs another name/],
    [{ effects: 5 }, /effects must be an object/],
    [{ effects: { run: {} } }, /effects\.run needs done\(state, input, outcome\)/],
    [{ effects: { run: { async done() {} } } }, /effects\.run needs done.*a synchronous function/],
    [{ effects: { $run: { done() {} } } }, /the effect '\$run' needs another name/],
    [
      { effects: { run: { done() {}, timoutMs: 5 } } },
      /there is no effects\.run\.timoutMs. Did you mean timeoutMs/,
    ],
    [
      { effects: { run: { done() {}, timeoutMs: 0 } } },
      /effects\.run\.timeoutMs must be a positive integer \(got 0\)/,
    ],
    [
      { effects: { run: { done() {}, retry: null } } },
      /effects\.run\.retry must be an object .*\(got null\)/,
    ],
    [
      { effects: { run: { done() {}, retry: { attempts: null } } } },
      /effects\.run\.retry\.attempts must be a positive integer \(got null\)/,
    ],
    [{ effects: { run: { done() {}, whenLost: 'no' } } }, /whenLost must be 'retry' or 'fail' \(got 'no'\)/],
    [{ inputs: { add: z.string() } }, /inputs\.add was given, but there is no reducer 'add'/],
    [{ reducers: { add() {} }, inputs: { add: {} } }, /inputs\.add must be a Standard Schema/],
    [{ since: 2 }, /since must be an object .*\(got 2\)/],
  ]
  for (const [definition, message] of bad) {
    const error = errorOf(() => define(definition))
    assert.is(error.code, 'BadOption')
    assert.match(error.message, message)
  }
})

test('defineMachine without a definition says what a definition needs', () => {
  const nothing = undefined as unknown as typeof sound
  assert.match(errorOf(() => defineMachine(nothing)).message, /at least name, version, initial and reducers/)
})

// Upgrades

const own = incarnation(1)

interface Old {
  count: number
}
interface New {
  counts: number[]
  steps: string[]
}

const first = defineMachine({
  name: 'tally',
  version: 1,
  initial: (): Old => ({ count: 0 }),
  reducers: {
    add(state, by: number) {
      state.count += by
      return state.count
    },
  },
})

/** Can run versions 1 to 3. From version 2 on, the state has another shape. */
const third = defineMachine({
  name: 'tally',
  version: 3,
  minimumVersion: 1,
  initial: (version): Old | New => (version === 1 ? { count: 0 } : { counts: [], steps: [] }),
  reducers: {
    add(state, by: number, ctx) {
      if ('count' in state) {
        state.count += by
        return state.count
      }
      state.counts.push(by * ctx.version)
      return state.counts.length
    },
  },
  migrate(state, from, ctx) {
    if (from === 1) return { counts: [state.count], steps: [`1 to ${ctx.version}`] }
    state.steps.push(`${from} to ${ctx.version}`)
    return undefined
  },
  limits: (version) => (version === 3 ? { sessionTimeoutMs: 5 } : {}),
})

function participants(version: number): Parameters<typeof view>[0] {
  return { participants: [process(1)], version }
}

test('a newer program that runs an older version has the same states as the older program', () => {
  const [older, newer] = [new ReplicatedState(first), new ReplicatedState(third)]
  for (const replicated of [older, newer]) {
    replicated.apply(1, view(participants(1)), own)
    replicated.apply(2, commands([['add', 5]]), own)
  }
  assert.is(newer.digest(), older.digest())
  assert.equal(newer.state, { count: 5 })
})

test('a VIEW entry that raises the version migrates step by step, then the new reducers run', () => {
  const replicated = new ReplicatedState(third)
  replicated.apply(1, view(participants(1)), own)
  replicated.apply(2, commands([['add', 5]]), own)
  replicated.apply(3, view(participants(3)), own)
  assert.equal(replicated.state, { counts: [5], steps: ['1 to 2', '2 to 3'] })
  replicated.apply(4, commands([['add', 1]], { first: 2 }), own)
  assert.equal(replicated.state, { counts: [5, 3], steps: ['1 to 2', '2 to 3'] })
  assert.is(replicated.versions.machine, 3)
})

test('each step of a migration draws different random numbers, even if one entry runs several steps', () => {
  const drawing = defineMachine({
    name: 'drawing',
    version: 3,
    minimumVersion: 1,
    initial: () => ({ ids: [] as string[] }),
    reducers: {},
    migrate(state, _from, { id }) {
      state.ids.push(id())
    },
  })
  const replicated = new ReplicatedState(drawing)
  replicated.apply(1, view(participants(1)), own)
  replicated.apply(2, view(participants(3)), own)
  assert.is(new Set(replicated.state.ids).size, 2)
})

test('an older snapshot is restored as it is, and migrated when the group raises its version', () => {
  const older = new ReplicatedState(first)
  older.apply(1, view(participants(1)), own)
  const newer = new ReplicatedState(third)
  newer.restore(older.snapshot())
  assert.equal([newer.versions.machine, newer.state], [1, { count: 0 }])
  newer.apply(2, view(participants(2)), own)
  assert.equal(newer.state, { counts: [0], steps: ['1 to 2'] })
})

test('limits change with the version that the group runs, not with the program', () => {
  const replicated = new ReplicatedState(third)
  const away = (timeMs: number, version: number) => view({ participants: [process(2)], timeMs, version })
  replicated.apply(1, view(participants(2)), own)
  replicated.apply(2, away(2000, 2), own)
  replicated.apply(3, away(2100, 3), own)
  assert.is(replicated.session(own), 0)
})

test('a program that is too old for a group or a snapshot refuses it', () => {
  const newer = new ReplicatedState(third)
  newer.apply(1, view(participants(2)), own)
  const older = new ReplicatedState(first)
  for (const act of [
    () => older.restore(newer.snapshot()),
    () => older.apply(1, view(participants(2)), own),
  ]) {
    const error = errorOf(act)
    assert.is(error.code, 'VersionTooNew')
    assert.match(
      error.message,
      /has version 2, but this program has version 1 of machine 'tally' \(lowest supported: 1\)\. Start a newer program/,
    )
  }
})

test('a program that is too new for a snapshot refuses it', () => {
  const older = new ReplicatedState(first)
  older.apply(1, view(participants(1)), own)
  const latest = defineMachine({ name: 'tally', version: 4, initial: () => ({}), reducers: {} })
  const error = errorOf(() => new ReplicatedState(latest).restore(older.snapshot()))
  assert.is(error.code, 'VersionTooOld')
  assert.match(error.message, /First upgrade the group with a program that runs versions 1 to 4$/)
})

test('a migration that fails leaves the state unchanged', () => {
  const broken = defineMachine({
    name: 'tally',
    version: 2,
    minimumVersion: 1,
    initial: () => ({ count: 0 }),
    reducers: {},
    migrate(state) {
      state.count = -1
      throw new Error('no way')
    },
  })
  const replicated = new ReplicatedState(broken)
  replicated.apply(1, view(participants(1)), own)
  const before = replicated.snapshot()
  const error = errorOf(() => replicated.apply(2, view(participants(2)), own))
  assert.match(error.message, /failed at entry 2, in migrate: no way/)
  assert.equal(replicated.snapshot(), before)
})

test('readers get tables without the methods that write', () => {
  const shop = defineMachine({
    name: 'shop',
    version: 1,
    initial: () => ({ items: new Table<{ price: number }>().indexedBy({ price: ({ price }) => price }) }),
    reducers: { offer: ({ items }, name: string) => void items.set(name, { price: 1 }) },
  })
  const { items } = new ReplicatedState(shop).state
  same<typeof items, ReadonlyTable<{ price: number }, { price: number }>>(true)
  assert.equal([...items, ...items.where('price', 1), ...items.changesSince(items)], [])
  const writes = [
    // @ts-expect-error only reducers write
    () => items.set('a', { price: 1 }),
    // @ts-expect-error only reducers write
    () => items.update('a', () => {}),
    // @ts-expect-error only reducers write
    () => items.delete('a'),
    // @ts-expect-error only reducers write
    () => items.clear(),
  ]
  for (const write of writes) assert.is(errorOf(write).code, 'BadOption')
  void ((replica: Replica<typeof shop>) =>
    replica.changes(
      (state) => state.items,
      ({ after }) => same<typeof after, { readonly price: number } | undefined>(true),
    ))
})

test.run()
