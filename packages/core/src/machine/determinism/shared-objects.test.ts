// Needs its own process: if a test fails, it leaves `Object` and its prototype modified.

import { test } from 'uvu'
import { equal, is, match, throws } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { acceptSharedObjects, forbidSharedWrites } from './shared-objects.ts'
import { resultsOf, startGroup, viewWithoutGuard } from './unguarded.test-support.ts'

type Boards = Record<string, Record<string, unknown>>

let library = (): void => {}

const machine = defineMachine({
  name: 'boards',
  version: 1,
  initial: () => ({ boards: {} as Boards, writes: 0 }),
  reducers: {
    put(state, [board, key]: [string, string]) {
      state.writes += 1
      const cards = state.boards[board] ?? {}
      cards[key] = 'mine'
      if (!(board in state.boards)) state.boards[board] = cards
    },
    putAndReject(state, [board, key]: [string, string], ctx) {
      Object.assign(state.boards[board] ?? {}, { [key]: 'mine' })
      throw ctx.rejection('no')
    },
    putInLocalObject(_state, [board, key]: [string, string]) {
      const boards: Boards = {}
      Object.assign(boards[board] ?? {}, { [key]: 'mine' })
    },
    remove({ boards }, [board, key]: [string, string]) {
      delete boards[board]?.[key]
    },
    copy({ boards }, [board, from, to]: [string, string, string]) {
      const cards = boards[board] ?? {}
      cards[to] = cards[from]
    },
    callLibrary: () => library(),
  },
})

const sharedObjects = [Object.prototype, Object, Function.prototype, Object.prototype.toString]

function describeSharedObjects() {
  return sharedObjects.map((object) => [
    Object.getPrototypeOf(object),
    new Map(Object.entries(Object.getOwnPropertyDescriptors(object))),
  ])
}

const attacks = [
  ['put', ['__proto__', 'isAdmin']],
  ['put', ['__proto__', 'toString']],
  ['put', ['__proto__', 'value']],
  ['put', ['__proto__', 'get']],
  ['put', ['constructor', 'keys']],
  ['put', ['constructor', 'defineProperty']],
  ['put', ['constructor', 'getPrototypeOf']],
  ['put', ['constructor', 'color']],
  ['put', ['toString', 'call']],
  ['putAndReject', ['__proto__', 'isAdmin']],
  ['putInLocalObject', ['__proto__', 'isAdmin']],
  ['remove', ['constructor', 'keys']],
  ['remove', ['constructor', 'name']],
  ['remove', ['__proto__', 'valueOf']],
  ['remove', ['__proto__', '__proto__']],
  ['copy', ['constructor', 'values', 'keys']],
] as const

for (const guard of [false, true]) {
  for (const [name, input] of attacks) {
    test(`${name} ${input.join('.')} fails and is undone, with the guard ${guard ? 'on' : 'off'}`, () => {
      const before = describeSharedObjects()
      const group = startGroup(machine, { guard })

      const applied = group.applyCommands([
        ['put', ['a', 'x']],
        [name, input],
        ['put', ['a', 'y']],
      ])

      equal(describeSharedObjects(), before)
      equal(resultsOf(applied), [undefined, 'failed', undefined])
      match(String(applied.failures[0]?.error), 'use a Map or a table')
      equal(group.replicated.state, { boards: { a: { x: 'mine', y: 'mine' } }, writes: 2 })
    })
  }
}

test('under protocol 1, later commands still see the write, but the application does not', () => {
  const group = startGroup(machine, { protocol: 1 })
  const putTodo = () => resultsOf(group.applyCommands([['put', ['todo', 'x']]]))

  equal(resultsOf(group.applyCommands([['put', ['__proto__', 'todo']]])), [undefined])
  equal(putTodo(), ['failed'])
  is('todo' in {}, false)

  group.apply(viewWithoutGuard({ protocol: 2 }))
  equal(putTodo(), [undefined])
})

test('a write to any shared property is found, even after V8 has optimized the comparison', () => {
  acceptSharedObjects()
  for (let call = 0; call < 100_000; call++) forbidSharedWrites(() => {})

  const { getOwnPropertyDescriptor, getOwnPropertyNames } = Object
  for (const object of [Object.prototype, Function.prototype, Object, Object.prototype.valueOf]) {
    const writableNames = getOwnPropertyNames(object).filter(
      (name) => getOwnPropertyDescriptor(object, name)?.writable,
    )

    for (const name of [...writableNames, 'added']) {
      const before = Reflect.get(object, name)
      throws(
        () => forbidSharedWrites(() => Reflect.set(object, name, 'from a client')),
        /whole process/,
        name,
      )
      is(Reflect.get(object, name), before)
    }
  }
})

test('a replaced prototype is found, even after V8 has optimized the comparison', () => {
  for (const object of [Function.prototype, Object, Object.prototype.valueOf]) {
    const before = Object.getPrototypeOf(object)
    for (let call = 0; call < 100_000; call++) forbidSharedWrites(() => {})

    throws(() => forbidSharedWrites(() => Object.setPrototypeOf(object, {})), /whole process/)

    is(Object.getPrototypeOf(object), before)
  }
})

test("the application's own additions stay, and fail no command", () => {
  const group = startGroup(machine)

  Object.assign(Object, { version: 1 })
  const applied = group.applyCommands([['put', ['a', 'x']]])

  equal(resultsOf(applied), [undefined])
  is(Reflect.get(Object, 'version'), 1)
})

test('a library may install a polyfill on first use, which happens on one replica alone', () => {
  const { entries } = Object
  const polyfills = { pick: () => 1, entries: (object: object) => entries(object) }
  library = () => void Object.assign(Object, polyfills)

  const applied = startGroup(machine).applyCommands([['callLibrary'], ['put', ['a', 'x']]])

  equal(resultsOf(applied), [undefined, undefined])
  is(Reflect.get(Object, 'pick'), polyfills.pick)
  is(Object.entries, polyfills.entries)
})

test.run()
