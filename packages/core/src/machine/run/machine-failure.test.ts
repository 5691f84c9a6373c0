import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import { Ledger, one } from '../ledger.test-support.ts'
import {
  commands,
  errorOf,
  incarnation,
  process,
  type Submitted,
  startedState,
  tick,
  view,
} from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import type { MachineFailure } from './machine-failure.ts'

test('a command whose reducer throws changes nothing, and the other commands are applied', () => {
  const ledger = new Ledger()

  const { outcomes, failures } = ledger.submit(['add', 1], ['crash'], ['add', 2], ['crash'], ['add', 4])

  assert.equal(
    outcomes.map((outcome) => (outcome.type === 'result' ? outcome.result : outcome.type)),
    [1, 'failed', 3, 'failed', 7],
  )
  assert.equal(
    failures.map(({ name, place }) => [name, place]),
    [
      ['crash', 1],
      ['crash', 3],
    ],
  )
  assert.instance(failures[0]?.error, TypeError)
  assert.is(ledger.total, 7)
})

test('a command sees no changes of an earlier command that fails, even if both are in one entry', () => {
  const machine = defineMachine({
    name: 'list',
    version: 1,
    initial: () => ({ items: ['a', 'b'] }),
    reducers: {
      /** Fails, because it makes an array with holes. */
      grow(state) {
        state.items.length = 9
      },
      count(state) {
        if (state.items.length > 2) throw new Rejection('too-many')
        return state.items.length
      },
      crash(state) {
        throw new Error(`${state.items.length} items`)
      },
    },
  })

  const { outcomes, failures } = startedState(machine).apply(
    2,
    commands([['grow'], ['count'], ['grow'], ['crash']]),
    one,
  )

  assert.equal(
    outcomes.map((outcome) => (outcome.type === 'result' ? outcome.result : outcome.type)),
    ['failed', 2, 'failed', 'failed'],
  )
  assert.equal(
    failures.map(({ name, place }) => [name, place]),
    [
      ['grow', 0],
      ['grow', 2],
      ['crash', 3],
    ],
  )
  assert.match(String(failures[2]?.error), /Error: 2 items/)
})

test('a caller gets the error from its own replica, and a snapshot does not contain it', () => {
  const ledger = new Ledger()

  const [, failed] = ledger.submit(['add', 1], ['crash']).outcomes
  assert.ok(failed?.type === 'failed')
  assert.match(String(failed.failure?.error), /a bug/)

  const restored = new ReplicatedState(defineMachine({ ...baseDefinition, name: 'ledger' }))
  restored.restore(ledger.replicated.snapshot())
  const stored = restored.storedOutcomes(one)
  assert.equal(stored.at(-1), { type: 'failed', number: 2, failure: null })
  assert.is(restored.digest(), ledger.replicated.digest())
})

const baseDefinition = { name: 'quiet', version: 1, initial: () => ({ value: 0 }), reducers: {} }

/** Applies a command that throws `error`, asserts that only the command fails, and returns the state. */
function stateAfterThrowing(error: unknown): ReplicatedState {
  const machine = defineMachine({
    ...baseDefinition,
    reducers: {
      fail(state) {
        state.value += 1
        throw error
      },
    },
  })

  const state = startedState(machine)
  assert.is(state.apply(2, commands([['fail']]), one).outcomes[0]?.type, 'failed')

  return state
}

test('error messages are not part of the replicated state', () => {
  const states = [new TypeError('x is undefined'), new RangeError('other'), 'text', undefined].map(
    stateAfterThrowing,
  )
  assert.is(new Set(states.map((state) => state.digest())).size, 1)
})

test('an error that merely mentions a failed allocation does not stop the replica', () => {
  const lookalike = new RangeError("There is no size 'Array buffer allocation failed'")
  for (const error of [lookalike, new Error('bad input', { cause: lookalike })]) stateAfterThrowing(error)
})

test('a reducer can throw an error whose properties throw when they are read', () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  const unreadable = ['message', 'cause'].map((name) =>
    Object.defineProperty(new Error(), name, {
      get() {
        throw new Error(`no ${name}`)
      },
    }),
  )

  for (const error of [proxy, ...unreadable]) stateAfterThrowing(error)
})

test('a rejected promise that a reducer returns does not crash the process', async () => {
  const machine = defineMachine({
    ...baseDefinition,
    reducers: { wait: () => Promise.reject(new Error('late')) },
  })
  const state = startedState(machine)

  assert.is(state.apply(2, commands([['wait']]), one).outcomes[0]?.type, 'failed')

  // An unhandled rejection would crash this process.
  await new Promise(setImmediate)
})

test('a snapshot can hold the deepest possible input, and a command fails if it nests the state too deeply', () => {
  const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)])
  const machine = defineMachine({
    name: 'nest',
    version: 1,
    initial: () => ({ kept: null as unknown, wrapped: nested(490) }),
    reducers: {
      keep: (state, input: unknown) => (state.kept = { input }),
      wrap(state) {
        state.wrapped = [state.wrapped]
      },
    },
  })

  const state = startedState(machine)
  const wraps = Array.from({ length: 20 }, () => ['wrap'] as const)

  // A value may nest 500 levels deep. `wrapped` starts at 490, so the first wrap fits and the last does not.
  const { outcomes } = state.apply(2, commands([['keep', nested(498)], ...wraps]), one)
  assert.equal(
    [outcomes[0], outcomes[1], outcomes.at(-1)].map((outcome) => outcome?.type),
    ['result', 'result', 'failed'],
  )

  const restored = new ReplicatedState(machine)
  restored.restore(state.snapshot())
  assert.is(restored.digest(), state.digest())
})

test('errors say what a reducer did wrong', () => {
  const mistakes: readonly (readonly [Submitted, RegExp])[] = [
    [['wait'], /'wait' returned a promise, but reducers must be synchronous/],
    [['give'], /The result of 'give': The value at \.list\[0\] is a function/],
    [
      ['call', { at: 5000, command: 'unheard' }],
      /'unheard'\): the machine has no such function in its timers/,
    ],
    [['call', { at: Number.NaN, command: 'add' }], /pass \{ afterMs: 1000 \}/],
  ]

  for (const [sent, message] of mistakes) {
    const { failures } = new Ledger().submit(['add', 1], sent)
    assert.match(String(failures[0]?.error), message)
  }
})

test('a timer whose function throws does not fire again, and the other timers fire', () => {
  const ledger = new Ledger()

  ledger.submit(['call', { at: 2000, command: 'crash' }], ['later', { key: 'a', at: 2000, by: 1 }])

  const { failures } = ledger.apply(tick(2000))
  assert.equal(failures.map(nameAndPhase), ['crash, timers'])
  assert.is(ledger.total, 1)
  assert.is(ledger.replicated.nextTimerMs, null)
})

test('if onMembership throws, the state is unchanged, but the members are those of the view', () => {
  const ledger = new Ledger()
  const before = ledger.replicated.state
  const crowd = [1, 2, 3, 4, 5].map((nodeid) => process(nodeid))

  const { failures } = ledger.apply(view({ participants: crowd }))

  assert.equal(failures.map(nameAndPhase), ['onMembership, membership'])
  assert.is(ledger.replicated.state, before)
  assert.is(ledger.replicated.members.length, 5)
})

const nameAndPhase = ({ name, phase }: MachineFailure): string => `${name}, ${phase}`

test('an exhausted stack undoes the entry and stops the replica', () => {
  const recurse = (): number => 1 + recurse()
  const machine = defineMachine({
    ...baseDefinition,
    reducers: { add: (state) => (state.value += 1), recurse },
  })
  const state = startedState(machine)
  const before = state.snapshot()

  const error = errorOf(() => state.apply(2, commands([['add'], ['recurse']]), one))

  assert.is(error.code, 'MachineFailed')
  assert.match(error.message, /failed at entry 2, in the command 'recurse' .*call stack/)
  assert.match(error.message, 'node --stack-size=')
  assert.equal(state.snapshot(), before)
})

test('a command without a reducer stops the replica, and the error says which build is needed', () => {
  const error = errorOf(() => new Ledger().submit(['add', 1], ['vanished', 1]))
  assert.is(error.code, 'UnknownReducer')
  assert.match(
    error.message,
    /Entry 2 needs the command 'vanished', which version 1 of machine 'ledger' lacks/,
  )
})

test('an out-of-order entry is rejected', () => {
  assert.throws(() => new Ledger().replicated.apply(5, tick(1), one), /Entry 5 does not follow 1/)
})

test('an error in initial() is reported as MachineFailed', () => {
  const initial = (): object => {
    throw new Error('no state')
  }
  const broken = defineMachine({ name: 'hopeless', version: 1, initial, reducers: {} })

  const error = errorOf(() => new ReplicatedState(broken))

  assert.is(error.code, 'MachineFailed')
  assert.match(error.message, /initial\(\) of machine 'hopeless' failed: no state/)
})

const first = defineMachine({
  name: 'migrating',
  version: 1,
  initial: () => ({ value: 1 }),
  reducers: {
    set(state, value: number) {
      state.value = value
    },
  },
})

const second = defineMachine({
  ...first.definition,
  version: 2,
  previous: first,
  migrate: ({ value }) => ({ value: 10 * value }),
})

const migrating = defineMachine({
  ...first.definition,
  version: 3,
  previous: second,
  migrate(old) {
    if (old.value < 0) throw new RangeError('negative')
    return old
  },
})

test('a trial migration does not change the state', () => {
  const replicated = new ReplicatedState(migrating)

  assert.equal(replicated.tryMigration(), { version: 3, failure: null }, 'before the first view')

  replicated.apply(1, view({ participants: [process(1)] }), one)
  assert.equal(replicated.tryMigration(), { version: 3, failure: null })

  replicated.apply(2, commands([['set', -1]]), incarnation(1))
  const before = replicated.snapshot()
  const { version, failure } = replicated.tryMigration()
  assert.is(version, 2)
  assert.is(failure?.phase, 'migration')
  assert.match(String(failure?.error), /negative/)
  assert.equal(replicated.state, { value: -1 })
  assert.equal(replicated.snapshot(), before)
})

test.run()
