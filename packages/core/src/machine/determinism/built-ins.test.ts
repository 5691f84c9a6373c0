// Needs its own process: it lists the globals, and the guard wraps Node's modules permanently.

import nodeCrypto from 'node:crypto'
import { EventEmitter } from 'node:events'
import { builtinModules } from 'node:module'
import { createHistogram } from 'node:perf_hooks'
import { DatabaseSync } from 'node:sqlite'
import tty from 'node:tty'
import util from 'node:util'
import v8 from 'node:v8'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import type { ViewParts } from '../machine.test-support.ts'
import { builtIns, findBuiltIn, findOwner } from './built-ins.ts'
import { trapModules } from './guard.ts'
import { listNames } from './treatments.ts'
import { resultsOf, startGroup } from './unguarded.test-support.ts'

const advice = 'Add them to built-ins.ts. A new trap needs a new protocol version'

/** The members of these prototypes say nothing about the object that inherits them. */
const generalPrototypes: readonly unknown[] = [Object, Function, EventEmitter, EventTarget].map(
  ({ prototype }) => prototype,
)

/** The members of every class or prototype, Node's private members, and the globals of the test framework. */
const irrelevantMember = /^(constructor$|prototype$|length$|name$|_|UVU_)/

function listMembers(object: object): string[] {
  const prototype = Object.getPrototypeOf(object)
  const inherited = prototype === null || generalPrototypes.includes(prototype) ? [] : listMembers(prototype)
  return [...Object.getOwnPropertyNames(object), ...inherited].filter((name) => !irrelevantMember.test(name))
}

/** The rows whose object this version of Node.js has, and which classify its members one by one. */
const rows = Object.entries(builtIns).flatMap(([path, groups]) => {
  if (typeof groups === 'string') return []

  const object = findBuiltIn(path)
  return object === undefined ? [] : [{ path, object, groups }]
})

/** Returns the value or the getter of a member. */
function peek(object: object, name: string): unknown {
  const descriptor = Object.getOwnPropertyDescriptor(findOwner(object, name) ?? {}, name)
  return descriptor?.get ?? descriptor?.value
}

/** Lists the functions and getters with a treatment, as they are before the guard has replaced anything. */
const listTreated = (treatment: string) =>
  rows.flatMap(({ path, object, groups }) =>
    groups
      .filter((group) => group.treatment === treatment)
      .flatMap(({ names, trap }) =>
        listNames(object, names).filter(
          (name) => trap?.access === 'read' || typeof Reflect.get(object, name) === 'function',
        ),
      )
      .map((name) => ({ label: `${path}.${name}`, object, name, original: peek(object, name) })),
  )

const trapped = listTreated('trapped')
const substituted = listTreated('substituted')
trapModules()

let body = (): unknown => undefined
const machine = defineMachine({
  name: 'built-ins',
  version: 1,
  initial: () => ({}),
  reducers: { call: () => body() },
})

function runInReducer(call: () => unknown, parts: Partial<ViewParts>): unknown {
  body = call
  return resultsOf(startGroup(machine, parts).applyCommands([['call']]))[0]
}

test('the table has every built-in module of this Node.js', () => {
  const paths = builtinModules.map((name) => (name.startsWith('node:') ? name : `node:${name}`))

  const missing = paths.filter((path) => !Object.hasOwn(builtIns, path))

  equal(missing, [], `${missing.join(' ')}: ${advice}`)
})

test('the table has every global, and every member of an object whose members differ in their treatment', () => {
  const missing = rows.flatMap(({ path, object, groups }) => {
    const isListed = (name: string): boolean =>
      groups.some(({ names }) =>
        names instanceof RegExp ? names.test(name) : listNames(object, names).includes(name),
      )
    const hasRow = (name: string): boolean =>
      Object.hasOwn(builtIns, path === 'globalThis' ? name : `${path}.${name}`)

    const names = listMembers(object).filter((name) => !isListed(name) && !hasRow(name))
    return names.map((name) => `${path}.${name}`)
  })

  equal(missing, [], `${missing.join(' ')}: ${advice}`)
})

/** Returns the labels of the members that a reducer finds as they were. */
function listUnchanged(members: typeof trapped, guard: boolean): unknown {
  const existing = members.filter(({ original }) => original !== undefined)
  ok(existing.length > 0)

  const list = () =>
    existing.filter(({ object, name, original }) => peek(object, name) === original).map(({ label }) => label)
  return runInReducer(list, { guard })
}

test('the guard replaces every member that the table calls trapped or substituted', () => {
  equal(listUnchanged([...trapped, ...substituted], true), [])
})

test('without the guard, every function that the table calls substituted is replaced', () => {
  equal(listUnchanged(substituted, false), [])
})

const database = new DatabaseSync(':memory:')
const statement = database.prepare('select unixepoch()')
const ecdh = nodeCrypto.createECDH('prime256v1')
test.after(() => database.close())

const callsTrappedSince4: readonly (() => unknown)[] = [
  () => process.threadCpuUsage(),
  () => process.availableMemory(),
  () => process.memoryUsage.rss(),
  () => process.cwd(),
  () => navigator.language,
  () => navigator.hardwareConcurrency,
  () => new Event('tick').timeStamp,
  () => new CustomEvent('tick').timeStamp,
  () => new File([], 'empty').lastModified,
  () => performance.getEntries(),
  () => Intl.supportedValuesOf('timeZone'),
  () => Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 1),
  () => sessionStorage.getItem('key'),
  () => v8.getHeapStatistics(),
  () => v8.serialize(1),
  () => new DatabaseSync(':memory:').close(),
  () => database.exec('select 1'),
  () => statement.get(),
  () => nodeCrypto.getHashes(),
  () => ecdh.generateKeys(),
  () => createHistogram(),
  () => tty.isatty(1),
  () => util.getCallSites(),
]

for (const [protocol, outcome] of [
  [3, 'applied'],
  [4, 'failed'],
] as const) {
  test(`under protocol version ${protocol}, a command with a call that version 4 traps is ${outcome}`, () => {
    for (const call of callsTrappedSince4) {
      const reducer = (): string => {
        call()
        return 'applied'
      }

      is(runInReducer(reducer, { guard: true, protocol }), outcome, `${call}`)
    }
  })
}

test('the pure members of these objects stay available', () => {
  const call = () => [
    new Event('tick').type,
    new File([], 'empty').name,
    util.format('%d', 1),
    typeof navigator,
    navigator.userAgent.startsWith('Node.js'),
  ]

  equal(runInReducer(call, { guard: true }), ['tick', 'empty', '1', 'object', true])
})

test('a reducer may block for a while', () => {
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)

  is(runInReducer(block, { guard: true }), 'timed-out')
})

test.run()
