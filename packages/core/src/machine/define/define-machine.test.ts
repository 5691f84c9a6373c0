// Machine definitions and the types inferred from them. Each `@ts-expect-error` marks code that the compiler
// must reject.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import * as z from 'zod'
import type { Replica } from '../../replica/replica.ts'
import type { EffectOutcome } from '../effects/effects.ts'
import { errorOf, same } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { type ReadonlyTable, Table } from '../tables/table.ts'
import { defineMachine } from './define-machine.ts'
import type { Commands, EffectsOf, StateOf } from './machine.ts'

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

test('the types of submit are inferred from the reducers', () => {
  type Submit = Commands<typeof bank>
  same<Submit['add'], (input: number) => Promise<number>>(true)
  same<Submit['open'], (input: { name: string; deposit?: number }) => Promise<void>>(true)
  same<Submit['round'], (input?: number | undefined) => Promise<string>>(true)
  same<Submit['reset'], () => Promise<boolean>>(true)
  same<Submit['count'], () => Promise<number>>(true)
  same<keyof Submit, 'add' | 'open' | 'round' | 'reset' | 'count'>(true)
  same<StateOf<typeof bank>['total'], number>(true)
})

test('the compiler rejects calls that do not match a reducer', () => {
  const submit = {} as Commands<typeof bank>

  const invalidCalls = [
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

  assert.is(invalidCalls.length, 5)
})

test('the compiler checks timer names and inputs in reducers', () => {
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

test('the compiler checks effect names, inputs and results', () => {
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

  type Effects = EffectsOf<typeof machine>
  same<Effects['run'], (input: { id: string }) => { code: number }>(true)
  same<Effects['clean'], () => unknown>(true)
  same<keyof EffectsOf<typeof bank>, never>(true)
})

test("a command's input type is inferred from its schema", () => {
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

const validDefinition = { name: 'sound', version: 1, initial: () => ({}), reducers: {} }

/** Passes a definition that the types forbid, as a JavaScript caller can. */
function define(definition: object): unknown {
  return defineMachine({ ...validDefinition, ...definition } as typeof validDefinition)
}

test('defineMachine says what is wrong with a definition', () => {
  const invalidDefinitions: readonly (readonly [object, RegExp])[] = [
    [{ name: '' }, /needs a name/],
    [{ version: 0 }, /version of machine 'sound' must be a positive integer \(got 0\)/],
    [{ version: '1' }, /version of machine 'sound' must be a positive integer \(got '1'\)/],
    [{ version: 2, previous: {} }, /previous of machine 'sound' must be a machine \(got \{\}\)/],
    [{ version: 3, previous: define({}) }, /has version 3, but previous has version 1/],
    [{ version: 2, previous: define({ name: 'other' }) }, /has the name 'other'. All versions need the same/],
    [{ version: 2, migrate: () => ({}) }, /has migrate, but no previous/],
    [{ initial: {} }, /machine 'sound' needs initial\(\)/],
    [{ reducers: { add: 5 } }, /the reducer 'add' must be a function \(got 5\)/],
    [{ reducers: { async add() {} } }, /the reducer 'add' must be a plain, synchronous function/],
    [{ reducers: { add: null } }, /the reducer 'add' must be a function \(got null\)/],
    [{ reducers: { async *add() {} } }, /the reducer 'add' must be a plain/],
    [{ reducers: { *add() {} } }, /the reducer 'add' must be a plain/],
    // biome-ignore lint/suspicious/noThenProperty: defineMachine must reject this name.
    [{ reducers: { then() {} } }, /no command can be named 'then'/],
    [{ reducers: undefined }, /machine 'sound' needs reducers/],
    [{ onMembership: 5 }, /onMembership must be a function if it is set/],
    [{ version: 2, previous: define({}), migrate: {} }, /migrate must be a function if it is set/],
    [{ limits: { timersMax: 0 } }, /limits\.timersMax must be a positive integer \(got 0\)/],
    [{ limits: { timerMax: 5 } }, /there is no limits.timerMax. Did you mean timersMax/],
    [{ limits: () => ({}) }, /limits must be an object/],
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
  ]

  for (const [definition, message] of invalidDefinitions) {
    const error = errorOf(() => define(definition))
    assert.is(error.code, 'BadOption')
    assert.match(error.message, message)
  }
})

test('defineMachine without a definition says what a definition needs', () => {
  const nothing = undefined as unknown as typeof validDefinition
  assert.match(errorOf(() => defineMachine(nothing)).message, /at least name, version, initial and reducers/)
})

test('readers get read-only tables', () => {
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

  // This function is never called. It only checks the type that a listener of `changes` gets.
  void ((replica: Replica<typeof shop>) =>
    replica.changes(
      (state) => state.items,
      ({ after }) => same<typeof after, { readonly price: number } | undefined>(true),
    ))
})

test.run()
