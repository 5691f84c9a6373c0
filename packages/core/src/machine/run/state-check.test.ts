// A command fails if it puts a value into the state that no snapshot can hold. Otherwise the next snapshot
// would fail.

import { createDraft } from 'immer'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import {
  commands,
  errorOf,
  incarnation,
  process as member,
  startedState,
  view,
} from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { canServeAnotherCommand, checkDraft } from './draft-check.ts'
import { checkState } from './state-check.ts'

class Point {
  x = 1
}

const circle: Record<string, unknown> = {}
circle['again'] = circle

const invalidStates: readonly (readonly [object, RegExp])[] = [
  [{ a: { b: () => 1 } }, /^state\.a\.b cannot be restored .*it is a function/],
  [{ list: [1, Symbol('x')] }, /^state\.list\[1\] .*a symbol/],
  [{ at: new Point() }, /^state\.at .*an instance of Point/],
  [{ at: new (class {})() }, /^state\.at .*an instance of an anonymous class/],
  [{ bytes: Buffer.from('a') }, /^state\.bytes .*an instance of Buffer/],
  // biome-ignore lint/suspicious/noSparseArray: checkState must reject the hole.
  [{ list: [1, , 3] }, /^state\.list .*an array with holes or named properties/],
  [{ list: Object.assign([1], { name: 1 }) }, /^state\.list .*an array with holes or named properties/],
  [{ date: Object.assign(new Date(5), { name: 1 }) }, /^state\.date .*additional properties/],
  [{ later: Promise.resolve() }, /^state\.later .*a promise/],
  [{ circle }, /^state\.circle\.again.*in a circle/],
  [{ map: new Map([['a', { f: () => 1 }]]) }, /^state\.map\.a\.f .*is a function/],
  [{ map: new (class Own extends Map {})() }, /^state\.map .*an instance of Own/],
  [{ [Symbol('key')]: 1 }, /^state cannot .*symbols as keys/],
  [{ set: new Set([{ a: 1 }]) }, /^state\.set .*a Set with an object\. Use a string/],
  [
    { deep: [{ map: new Map([[new Date(5), 1]]) }] },
    /^state\.deep\[0\]\.map .*a Map with an object as a key/,
  ],
]

test('the error names the value that cannot be restored from a snapshot unchanged', () => {
  for (const [state, message] of invalidStates) {
    const error = errorOf(() => checkState(state, {}))
    assert.is(error.code, 'Unserializable')
    assert.match(error.message, message)
  }
})

test('checkState accepts every value that a snapshot can hold', () => {
  const bare = Object.assign(Object.create(null), { toString: 1, ['__proto__']: 2 })
  const state = {
    number: -0,
    none: undefined,
    nothing: null,
    big: 10n ** 30n,
    nan: Number.NaN,
    text: '\ud800',
    list: [undefined, [1]],
    map: new Map([['a', new Set([1])]]),
    date: new Date(5),
    bare,
    never: { date: new Date(Number.NaN) },
    bytes: new Uint8Array(3),
  }

  checkState(state, {})
})

test('only parts that are new since the last state are checked', () => {
  const old = {
    list: [{ a: 1 }],
    map: new Map<unknown, unknown>([['a', { deep: {} }]]),
    same: { odd: () => 1 },
  }

  checkState({ ...old, list: [...old.list, { a: 2 }] }, old)

  const captureMessage = (state: object) => errorOf(() => checkState(state, old)).message
  assert.match(captureMessage({ ...old, list: [{ a: 1, f: () => 1 }] }), /^state\.list\[0\]\.f /)
  assert.match(captureMessage({ ...old, map: new Map([...old.map, ['b', () => 1]]) }), /^state\.map\.b /)
  assert.match(
    captureMessage({ ...old, map: new Map([...old.map, [() => 1, 1]]) }),
    /^state\.map .*is a function/,
  )
  assert.match(
    captureMessage({ ...old, toString: Object.prototype.toString }),
    /^state\.toString .*is a function/,
  )

  const sparse = [...old.list]
  delete sparse[0]
  assert.match(
    captureMessage({ ...old, list: sparse }),
    /^state\.list .*named properties\. Remove items with splice/,
  )
})

interface Hoard {
  readonly list: unknown[]
  kept: unknown
}

const hoarder = defineMachine({
  name: 'hoarder',
  version: 1,
  initial: (): Hoard => ({ list: [], kept: null }),
  reducers: {
    keep(state, kind: 'function' | 'number') {
      state.kept = kind === 'function' ? () => 1 : 1
    },
    put(state, { at, value }: { at: number | string; value: unknown }) {
      state.list[at as number] = value
    },
    freezePart(state) {
      state.kept = Object.freeze({ part: state.kept })
    },
    makePath(state, path: string) {
      state.kept ??= {}
      let node = state.kept as Record<string, Record<string, never>>
      for (const part of path.split('/')) {
        node[part] ??= {}
        node = node[part]
      }
    },
  },
})

function applyCommands(guard: boolean, ...submitted: Parameters<typeof commands>[0]) {
  const replicated = new ReplicatedState(hoarder, { guard })
  replicated.apply(1, view({ participants: [member(1)], guard }), incarnation(1))

  const { outcomes, failures } = replicated.apply(2, commands(submitted), incarnation(1))
  return { replicated, outcomes: outcomes.map(({ type }) => type), failures }
}

test('if a command puts a function into the state, only that command fails, and not the one before it', () => {
  for (const guard of [true, false]) {
    const { replicated, outcomes, failures } = applyCommands(guard, ['keep', 'number'], ['keep', 'function'])

    assert.equal(outcomes, ['result', 'failed'])
    assert.match(String(failures[0]?.error), /state\.kept cannot be restored/)
    assert.equal(replicated.state, { list: [], kept: 1 })
  }
})

test('a command with an index far beyond the end of an array fails, and snapshots still work', () => {
  const { replicated, outcomes } = applyCommands(
    false,
    ['put', { at: 0, value: 'a' }],
    ['put', { at: 4_000_000_000, value: 'b' }],
    ['put', { at: 'name', value: 'c' }],
  )

  assert.equal(outcomes, ['result', 'failed', 'failed'])
  assert.equal(replicated.state, { list: ['a'], kept: null })

  replicated.snapshot()
})

test('an array with one hole and one named property is rejected, although its number of keys equals its length', () => {
  for (const guard of [true, false]) {
    // At first, both commands share one draft. The array then has two keys and the length 2.
    const { replicated, outcomes } = applyCommands(
      guard,
      ['put', { at: 1, value: 1 }],
      ['put', { at: -1, value: 1 }],
    )

    assert.equal(outcomes, ['failed', 'failed'])
    assert.equal(replicated.state, { list: [], kept: null })

    replicated.snapshot()
  }
})

test('a command that puts a part of the state into a frozen object fails, because the part would stay a draft', () => {
  const { replicated, outcomes } = applyCommands(false, ['makePath', 'a/b'], ['freezePart'])
  assert.equal(outcomes, ['result', 'failed'])
  assert.equal(replicated.state, { list: [], kept: { a: { b: {} } } })
})

test('a command that makes a path with too many parts fails, but does not stop the replica', () => {
  for (const guard of [true, false]) {
    const { replicated, outcomes } = applyCommands(
      guard,
      ['makePath', 'a/b'],
      ['makePath', 'a/'.repeat(100_000)],
    )
    assert.equal(outcomes, ['result', 'failed'])
    assert.equal(replicated.state, { list: [], kept: { a: { b: {} } } })
  }
})

// Fails if a new version of immer changes the internals that the draft check relies on.
test('the next command can use the same draft, unless an object was put into the draft at any depth', () => {
  const draft = createDraft({ n: 1, list: [{ n: 1, deep: { m: 0 as unknown } }] })

  draft.n = 2
  for (const item of draft.list) item.n += 1
  assert.is(canServeAnotherCommand(draft), true)

  for (const item of draft.list) item.deep.m = {}
  assert.is(canServeAnotherCommand(draft), false)
})

test('changes within a Map or a Set put no object into the draft', () => {
  const draft = createDraft({ map: new Map([['a', { n: 1 }]]), set: new Set([1]) })

  for (const item of draft.map.values()) item.n += 1
  draft.set.add(2)
  assert.is(canServeAnotherCommand(draft), true)

  draft.map.set('b', { n: 2 })
  assert.is(canServeAnotherCommand(draft), false)
})

test('the next command needs a new draft if part of the old draft is referenced twice', () => {
  const draft = createDraft({ all: [{ n: 1 }], last: null as object | null })

  draft.last = draft.all[0] ?? null

  assert.is(canServeAnotherCommand(draft), false)
})

test('checkDraft rejects a long array with holes, but accepts many new items', () => {
  const createChangedDraft = (change: (list: number[]) => void) => {
    const draft = createDraft({ deep: { list: [1] } })
    change(draft.deep.list)
    return draft
  }

  // Only an array that grows by more than 10,000 items is checked for holes.
  checkDraft(createChangedDraft((list) => list.push(...Array(20_000).fill(1))))

  const far = createChangedDraft((list) => {
    list[4_000_000_000] = 1
  })
  const long = createChangedDraft((list) => {
    list.length = 4_000_000_000
  })
  for (const draft of [far, long]) assert.match(errorOf(() => checkDraft(draft)).message, /with holes/)
})

test('checkDraft rejects a very sparse or deeply nested value anywhere in the draft', () => {
  const far: number[] = []
  far[4_000_000_000] = 1
  let deep = {}
  for (let level = 0; level < 100_000; level++) deep = { deep }

  const initial = {
    object: {} as Record<string, unknown>,
    map: new Map<string, unknown>(),
    set: new Set<unknown>(),
  }

  for (const [bad, message] of [
    [far, /with holes/],
    [deep, /nests deeper/],
  ] as const) {
    for (const put of [
      ({ object }: typeof initial) => (object['a'] = { b: [bad] }),
      ({ map }: typeof initial) => map.set('a', new Map([['b', bad]])),
      ({ set }: typeof initial) => set.add(bad),
    ]) {
      const draft = createDraft(initial)
      put(draft)
      assert.match(errorOf(() => checkDraft(draft)).message, message)
    }
  }
})

const objectKeyedCollections: readonly (() => object)[] = [
  () => new Set([{ a: 1 }]),
  () => new Set([Object.create(null)]),
  () => new Map([[new Date(5), 1]]),
]

test('a replica does not open if initial() returns a state with objects as keys or in a Set', () => {
  for (const make of objectKeyedCollections) {
    const machine = defineMachine({ name: 'm', version: 1, initial: () => ({ kept: make() }), reducers: {} })

    const error = errorOf(() => new ReplicatedState(machine))

    assert.is(error.code, 'Unserializable')
    assert.match(error.message, /^initial\(\) of machine 'm' failed: state\.kept .*with an object/)
  }
})

test('a trial migration fails if the new state has objects as keys or in a Set', () => {
  for (const make of objectKeyedCollections) {
    const state = startedState(
      defineMachine({
        name: 'm',
        version: 2,
        previous: defineMachine({ name: 'm', version: 1, initial: () => ({}), reducers: {} }),
        initial: (): { kept: unknown } => ({ kept: null }),
        reducers: {},
        migrate: () => ({ kept: make() }),
      }),
    )

    const { version, failure } = state.tryMigration()

    assert.is(version, 1)
    assert.match(String(failure?.error), /state\.kept .*with an object/)
  }
})

test.run()
