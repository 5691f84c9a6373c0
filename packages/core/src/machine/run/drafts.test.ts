// Calls each method that this version of Node.js has for maps, sets and arrays: in a reducer, and on a plain
// value.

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

/** Each method gets all of these. Those that it rejects on a plain value are left out. */
const argumentLists: readonly ((value: Sample) => unknown[])[] = [
  () => [],
  () => ['a'],
  () => [0, 1],
  () => ['a', 'new'],
  () => ['z', { n: 3 }],
  () => [new Set(['c'])],
  () => [new Set(['a'])],
  ({ other }) => [other],
  ({ map }) => [map],
  () => [(each: unknown) => each !== 'a'],
  () => ['z', () => 7],
]

/** Returns the result of `use`, and what it has made of the value; or the explanation of its failure. */
function inReducer(use: Use, place: 'state' | 'table'): unknown {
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
        if (place === 'state') return change(state.row)
        state.rows.set('key', state.row)
        state.rows.update('key', change)
      },
    },
  })

  // Production has no guard.
  const replicated = new ReplicatedState(machine, { guard: false })
  replicated.apply(1, view({ participants: [member(1)], guard: false }), incarnation(1))
  const [outcome] = replicated.apply(2, commands([['use']]), incarnation(1)).outcomes
  if (outcome?.type === 'failed') return explain(outcome.failure?.error)
  const { row, rows } = replicated.state
  return place === 'state' ? row : rows.get('key')
}

function onPlain(use: Use): object | null {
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
  getOrInsert: 'Use has, get, set',
  getOrInsertComputed: 'Use has, get, set',
}

for (const kind of ['set', 'map', 'array'] as const) {
  const prototype = Object.getPrototypeOf(sample()[kind])
  const isMethod = (name: string | symbol): boolean =>
    name !== 'constructor' && typeof Object.getOwnPropertyDescriptor(prototype, name)?.value === 'function'

  for (const name of Reflect.ownKeys(prototype).filter(isMethod)) {
    test(`${kind}.${String(name)} works as on a plain value, or says that it cannot`, () => {
      const uses = argumentLists.map(
        (list): Use =>
          (value) => {
            const result = Reflect.get(value[kind], name).apply(value[kind], list(value))
            return typeof result?.next === 'function' ? [...result] : result
          },
      )

      const valid = uses.filter((use) => onPlain(use) !== null)

      ok(valid.length > 0, 'Add arguments that this method accepts')

      for (const use of valid) {
        for (const place of ['state', 'table'] as const) {
          const found = inReducer(use, place)
          if (typeof found === 'string') match(found, advice[String(name)] ?? 'no failure', found)
          else deepStrictEqual(found, onPlain(use))
        }
      }
    })
  }

  for (const copy of [structuredClone, serialize]) {
    test(`${copy.name} of a ${kind} fails with advice`, () => {
      for (const place of ['state', 'table'] as const) {
        match(`${inReducer((value) => copy({ nested: value[kind] }), place)}`, "immer's current()")
      }
    })
  }
}

test("the application's own drafts are those of immer", () => {
  produce(sample(), ({ map, set }) => {
    deepStrictEqual(structuredClone({ map, set }), { map: new Map(), set: new Set() })
    for (const draft of [map, set]) ok(Object.hasOwn(Object.getPrototypeOf(draft), 'has'))
  })
})

test.run()
