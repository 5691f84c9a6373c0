// Calls every Map, Set and Array method of this Node.js version, both in a reducer and on a plain value, and
// compares the results.

import { deepStrictEqual } from 'node:assert'
import { serialize } from 'node:v8'
import { produce } from 'immer'
import { test } from 'uvu'
import { match, ok } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { commands, incarnation, process as member, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { Table } from '../tables/table.ts'
import { explain } from './machine-failure.ts'

const sample = () => ({
  set: new Set(['a', 'b']),
  map: new Map([
    ['a', { n: 1 }],
    ['b', { n: 2 }],
  ]),
  array: [{ n: 2 }, [{ n: 1 }], 'a'],
  other: new Set(['b', 'c']),
})
type Sample = ReturnType<typeof sample>
type Use = (value: Sample) => unknown

/** Each method is called with all of these, except for the arguments that it rejects on a plain value. */
const argumentLists: readonly ((value: Sample) => unknown[])[] = [
  () => [],
  () => ['a'],
  () => [0, 1],
  () => ['a', 'new'],
  () => ['z', { n: 3 }],
  () => [new Set(['c'])],
  () => [new Set(['a'])],
  () => [{ size: Number.POSITIVE_INFINITY, has: () => true, keys: () => [].values() }],
  ({ other }) => [other],
  ({ map }) => [map],
  () => [(item: unknown) => item !== 'a'],
  () => ['z', () => 7],
]

/** Runs `use` in a reducer. Returns its result and the updated value, or the error message if it fails. */
function runInReducer(use: Use, location: 'state' | 'table', protocol = 4): unknown {
  const machine = defineMachine({
    name: 'drafts',
    version: 1,
    initial: () => ({
      row: { value: sample(), result: undefined as unknown },
      rows: new Table<{ value: Sample; result: unknown }>(),
    }),
    reducers: {
      use(state) {
        const change = (row: typeof state.row): void => {
          row.result = use(row.value)
        }
        if (location === 'state') return change(state.row)

        state.rows.set('key', state.row)
        state.rows.update('key', change)
      },
    },
  })

  // Production has no guard.
  const replicated = new ReplicatedState(machine, { guard: false })
  replicated.apply(1, view({ participants: [member(1)], guard: false, protocol }), incarnation(1))
  const [outcome] = replicated.apply(2, commands([['use']]), incarnation(1)).outcomes
  if (outcome?.type === 'failed') return explain(outcome.failure?.error)

  const { row, rows } = replicated.state
  return location === 'state' ? row : rows.get('key')
}

function runOnPlainValue(use: Use): object | null {
  const value = sample()
  try {
    // The copy fails if a callback has become part of the value.
    return structuredClone({ result: use(value), value })
  } catch {
    return null
  }
}

/** Only these methods may fail. A state has no objects as members of a Set, or as keys of a Map. */
const advice: Readonly<Record<string, string | RegExp>> = {
  add: 'Use a string instead',
  set: /Use a string instead|Copy what you want to keep/,
  getOrInsert: /Use a string instead|Copy what you want to keep/,
  getOrInsertComputed: /Use a string instead|Copy what you want to keep/,
}

for (const kind of ['set', 'map', 'array'] as const) {
  const prototype = Object.getPrototypeOf(sample()[kind])
  const isMethod = (name: string | symbol): boolean =>
    name !== 'constructor' && typeof Object.getOwnPropertyDescriptor(prototype, name)?.value === 'function'

  for (const name of Reflect.ownKeys(prototype).filter(isMethod)) {
    test(`${kind}.${String(name)} behaves as it does on a plain value, or fails with advice`, () => {
      const uses = argumentLists.map(
        (createArguments): Use =>
          (value) => {
            const result = Reflect.get(value[kind], name).apply(value[kind], createArguments(value))
            return typeof result?.next === 'function' ? [...result] : result
          },
      )

      const valid = uses.filter((use) => runOnPlainValue(use) !== null)
      ok(valid.length > 0, 'Add arguments that this method accepts')

      for (const use of valid) {
        for (const location of ['state', 'table'] as const) {
          const actual = runInReducer(use, location)
          if (typeof actual === 'string') match(actual, advice[String(name)] ?? 'no failure', actual)
          else deepStrictEqual(actual, runOnPlainValue(use))
        }
      }
    })
  }

  for (const copy of [structuredClone, serialize]) {
    test(`${copy.name} of a ${kind} fails with advice`, () => {
      for (const location of ['state', 'table'] as const) {
        match(`${runInReducer((value) => copy({ nested: value[kind] }), location)}`, "immer's current()")
      }
    })
  }
}

test('commands on a Map keep the outcome that they have in the logs of earlier releases', () => {
  const negateZero: Use = ({ map }) =>
    (map as Map<string, unknown>).set('zero', 0).set('zero', -0).get('zero')

  for (const location of ['state', 'table'] as const) {
    deepStrictEqual((runInReducer(negateZero, location, 3) as { result: unknown }).result, 0)
    deepStrictEqual((runInReducer(negateZero, location, 4) as { result: unknown }).result, -0)
    for (const name of ['getOrInsert', 'getOrInsertComputed']) {
      match(
        `${runInReducer(({ map }) => Reflect.get(map, name).call(map, 'a', () => 1), location, 3)}`,
        'Use has, get, set',
      )
    }
  }
})

test("drafts that the application creates keep immer's default behaviour", () => {
  produce(sample(), ({ map, set }) => {
    deepStrictEqual(structuredClone({ map, set }), { map: new Map(), set: new Set() })
    for (const draft of [map, set]) ok(Object.hasOwn(Object.getPrototypeOf(draft), 'has'))
  })
})

test.run()
