// Values of another realm behave like our own. scripts/own-project.all.test.ts tries a real test runner.

import { runInNewContext } from 'node:vm'
import { suite } from 'uvu'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { messageOf } from './errors.ts'
import { defineMachine, MemoryNetwork, openReplica, Rejection, Table } from './index.ts'
import { encode } from './machine/data/encode.ts'
import { asJson, asText } from './machine/data/show-values.ts'
import { isDeterministic } from './machine/run/machine-failure.ts'

const test = suite('values of another realm')

const foreign = runInNewContext('(source) => eval("(" + source + ")")') as (source: string) => never

const samples: Readonly<Record<string, unknown>> = {
  '{ a: [1] }': { a: [1] },
  '[{ a: 1 }]': [{ a: 1 }],
  'new Map([["a", new Set([1])]])': new Map([['a', new Set([1])]]),
  'new Set([1])': new Set([1]),
  'new Date(5)': new Date(5),
  'Uint8Array.of(1)': Uint8Array.of(1),
  '{ deep: [new Map([[1, new Date(5)]])] }': { deep: [new Map([[1, new Date(5)]])] },
  'Object.freeze({ list: Object.freeze([new Set([1])]) })': { list: [new Set([1])] },
}

const machine = defineMachine({
  name: 'realms',
  version: 1,
  initial: () =>
    Object.assign(foreign('{}') as object, { kept: null as unknown, rows: new Table<unknown>() }),
  timers: { ring() {} },
  reducers: {
    echo: (_, value: unknown) => value,
    keep(state, source: string) {
      state.kept = foreign(source)
      state.rows.set('row', foreign(source))
      return foreign(source)
    },
    changeAndReject({ kept }) {
      ;(kept as Map<string, { count: number }>).set('b', { count: 2 })
      throw new Rejection('undone')
    },
    plan: (_state, _, { schedule }) => schedule('alarm', { at: foreign('new Date(4e12)') }, 'ring'),
    promise: () => foreign('Promise.reject(new Error("nobody handles this"))'),
  },
})

const transport = new MemoryNetwork({ nodes: [1] }).node(1)
const replica = await openReplica({ machine, group: 'realms', transport, voters: [1] })
replica.on('warning', () => {})
test.after(() => replica.close())

for (const [source, own] of Object.entries(samples)) {
  test(`${source} can be an input, a result, and a part of the state`, async () => {
    equal(encode(foreign(source)), encode(own))
    equal(await replica.submit.echo(foreign(source)), own)
    equal(await replica.submit.keep(source), own)
    equal(replica.state.rows.get('row'), own)
    equal(encode(replica.state.kept), encode(own))
    equal([asJson(foreign(source)), asText(foreign(source))], [asJson(own), asText(own)])
  })
}

test('a Map that a reducer has stored is frozen, and changes to it are undone', async () => {
  await replica.submit.keep('new Map([["a", { count: 1 }]])')
  ok(Object.isFrozen((replica.state.kept as Map<string, unknown>).get('a')))
  is(await replica.submit.changeAndReject().catch(({ code }) => code), 'undone')
  equal(replica.state.kept, new Map([['a', { count: 1 }]]))
})

test('instances of classes are still rejected', async () => {
  for (const source of ['new (class Account {})()', 'new (class Object {})()', '/a/', 'new Int8Array(1)']) {
    throws(() => encode(foreign(source)), /is an instance of/)
  }
})

test('a frozen Map cannot be adopted, and the error says so', async () => {
  match(await replica.submit.keep('Object.freeze(new Map())').catch(String), /frozen .* another realm/)
})

test('a Date can be the time of a timer', async () => {
  await replica.submit.plan()
})

test('a rejected promise as a result does not end the process', async () => {
  match(await replica.submit.promise().catch(String), /returned a promise/)
})

test('errors are recognized', () => {
  is(messageOf(foreign('new TypeError("wrong")')), 'wrong')
  is(
    messageOf(foreign('new SuppressedError(new Error("late"), new Error("first"), "Hidden")')),
    'first, late',
  )
  is(isDeterministic(foreign('new RangeError("Maximum call stack size exceeded")')), false)
})

test.run()
