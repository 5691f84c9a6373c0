// Needs its own process: it replaces the console before the guard first runs.

import { Console } from 'node:console'
import { PassThrough } from 'node:stream'
import { inspect } from 'node:util'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { recordReads } from '../history/reads/read-set.ts'
import { commands, incarnation, process as member, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { Table } from '../tables/table.ts'

const output = new PassThrough({ encoding: 'utf8' })
globalThis.console = new Console(output)

const createFields = () => ({
  list: [{ size: 1 }],
  map: new Map([['a', { size: 2 }]]),
  set: new Set(['b']),
  since: new Date(0),
  bytes: new Uint8Array(1),
})
const initial = () => ({ fields: createFields(), rows: new Table<{ tags: string[] }>() })
type State = ReturnType<typeof initial>

/** Returns what was printed, without stacks and durations. */
const takeOutput = (): string => `${output.read()}`.replace(/^ +at .*\n|[\d.]+m?s\b/gm, '')

function printInReducer(print: (state: State) => void): string {
  const reducers = { print: (state: unknown) => print(state as State) }
  const replicated = new ReplicatedState(defineMachine({ name: 'printer', version: 1, initial, reducers }))
  replicated.apply(1, view({ participants: [member(1)] }), incarnation(1))

  equal(replicated.apply(2, commands([['print', null]]), incarnation(1)).failures, [])

  return takeOutput()
}

const leadingArguments: Record<string, unknown[]> = { assert: [false, 'text'], timeLog: ['label'] }
const printsNoValues = /^(time|timeEnd|count|countReset|clear|groupEnd)$/
console.time('label')

for (const method of Object.keys(Console.prototype).filter((name) => !printsNoValues.test(name))) {
  test(`console.${method} prints drafts like plain values, even inside other values`, () => {
    const print = ({ fields }: State): void => {
      fields.list.push({ size: 3 })
      fields.set.add('c')

      const cyclic: unknown[] = [fields.list]
      cyclic.push(cyclic)
      const nested = [{ fields }, new Map([[fields.list, fields.map]]), new Set([fields.list]), cyclic]

      for (const value of [fields, ...Object.values(fields), ...nested]) {
        console[method as 'log'](...(leadingArguments[method] ?? []), value)
        console.groupEnd()
      }
    }

    print(initial())
    const expected = takeOutput()

    is(printInReducer(print), expected)
  })
}

test('the console prints tables, and the draft of a row', () => {
  const printers: ((state: State) => unknown)[] = [
    (state) => console.log('%o', state),
    (state) => console.dir(state, { depth: null }),
    ({ rows }) => console.log(rows),
    ({ rows }) => console.table(rows),
    ({ rows }) => rows.update('a', (row) => console.log(row)),
  ]

  for (const print of printers) {
    const text = printInReducer((state) => {
      state.rows.set('a', { tags: ['red'] })
      print(state)
    })
    // The row must appear, but not `base_`, which is an internal field of an immer draft.
    match(text, /^(?!.*base_).*tags.*\[\s+'red'/s, text)
  }
})

test('a query whose reads are recorded can print its state', () => {
  is(recordReads(initial(), inspect).result, inspect(initial()))
})

test.run()
