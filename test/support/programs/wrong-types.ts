// Calls each public method of the bindings with the wrong arguments that JavaScript allows. Prints a line for
// each call that is accepted, or fails without a helpful error. The last line is the number of calls.

import { inspect } from 'node:util'
import { Cmap, CmapConnection, MemoryMap } from '@quorate/cmap-config'
import { Cpg, Quorum, VoteQuorum } from '@quorate/cpg-transport'

/** Lists of valid arguments, by method. */
type Samples = Readonly<Record<string, readonly (readonly unknown[])[]>>

/** An argument that may be `undefined`. So may its fields. */
class Optional {
  readonly value: unknown

  constructor(value: unknown) {
    this.value = value
  }
}

const optional = (value: unknown): Optional => new Optional(value)
const unwrap = (argument: unknown): unknown => (argument instanceof Optional ? argument.value : argument)
const handler = (): void => {}
const bytes = Uint8Array.of(1)
const key = 'sweep.key'
const values = [undefined, null, true, 1.5, 'text', Symbol('odd'), handler, {}, [null], new Uint16Array(2)]
const kindOf = (value: unknown): string => Object.prototype.toString.call(value)

function listWrong(valid: unknown, isOptional: boolean): unknown[] {
  const others = values.filter(
    (each) => kindOf(each) !== kindOf(valid) && !(isOptional && each === undefined),
  )
  if (Array.isArray(valid)) return [...others, ...listWrong(valid[0], false).map((each) => [each])]
  if (Number.isInteger(valid) || typeof valid === 'bigint') return [...others, -1, 0.5, Number.NaN, 2n ** 64n]
  // All other strings are members of enumerations.
  if (typeof valid === 'string' && valid !== key) return [...others, 'unknown', 'toString', [valid]]
  if (kindOf(valid) !== kindOf({})) return others
  const fields = Object.entries(valid as object).flatMap(([name, field]) =>
    listWrong(field, isOptional).map((each) => ({ [name]: each })),
  )
  return [...others, ...fields]
}

async function call(target: object, name: string, args: readonly unknown[]): Promise<void> {
  if (name === 'context') return void Reflect.set(target, name, args[0])
  const result = await Reflect.get(target, name).apply(target, args)
  if (name === 'open') await result.close()
  if (name === 'changes') await result.return()
}

/** Errors of koffi and of the JavaScript engine do not say which argument is wrong. */
const isHelpful = ({ message }: Error): boolean => /must .*\(got |cannot hold/s.test(message)

let count = 0

async function sweep(target: object, samples: Samples): Promise<void> {
  const isClass = typeof target === 'function'
  const owner = isClass ? target.name : target.constructor.name
  const own = Object.getOwnPropertyDescriptors(isClass ? target : Object.getPrototypeOf(target))
  for (const [name, { value }] of Object.entries(own)) {
    if (typeof value === 'function' && !(name in samples) && !/^[\w ]+\(\)/.test(`${value}`)) {
      console.log(`${owner}.${name} has no sample`)
    }
  }
  for (const [name, lists] of Object.entries(samples)) {
    for (const list of lists) {
      const valid = list.map(unwrap)
      for (const [place, argument] of list.entries()) {
        for (const wrong of listWrong(valid[place], argument instanceof Optional)) {
          const args = valid.with(place, wrong)
          const error = await call(target, name, args).catch((error: Error) => error)
          if (!error || !isHelpful(error)) {
            console.log(`${owner}.${name} ${inspect(args, { breakLength: 999 })}: ${error ?? 'accepted'}`)
          }
          count++
        }
      }
      await call(target, name, valid)
    }
  }
}

const options = { autoDispatch: true, waitOn: 'thread' }
const down = handler
const handle = { dispatch: [['ALL']], context: [[1n]] }
const get = [[key, optional('uint32')]]
const set = [
  [key, 'string', key],
  [key, 'binary', bytes],
  [key, 'double', 0.5],
  [key, 'uint32', 1],
]
const map = {
  set,
  entries: [[optional(key)]],
  track: [
    [{ key }, handler],
    [{ prefix: key }, handler],
  ],
}

await sweep(CmapConnection, { open: [[optional({ down }), optional({ ...options, map: 'icmap' })]] })
await sweep(Cmap, { open: [[optional({ map: 'icmap', down, up: handler })]] })
await sweep(Quorum, { open: [[optional({ quorum: handler, nodelist: handler, down }), optional(options)]] })
await sweep(Cpg, {
  open: [[optional({ deliver: handler, confchg: handler, totemConfchg: handler, down }), optional(options)]],
})
{
  await using connection = await CmapConnection.open()
  await sweep(connection, {
    ...handle,
    set,
    get,
    getOnThread: [[key, 'uint32']],
    increment: [[key]],
    decrement: [[key]],
    keys: [[optional(key)]],
    keysOnThread: [[optional(key)]],
    delete: [[key]],
    track: [[key, ['ADD'], handler]],
  })
  await using cmap = await Cmap.open()
  const changes = [[{ key }, optional({ signal: new AbortController().signal })]]
  await sweep(cmap, { ...map, get, changes, delete: [[key]] })
  // `change` is no part of the bindings: tests use it to stand in for Corosync.
  await sweep(new MemoryMap(), { ...map, delete: [[key]], change: [] })
  await using quorum = await Quorum.open()
  await sweep(quorum, { ...handle, track: [[optional(['CURRENT'])]] })
  await using votes = await VoteQuorum.open()
  await sweep(votes, { info: [[optional(1)]] })
  await using cpg = await Cpg.open()
  await sweep(cpg, {
    ...handle,
    join: [[key]],
    members: [[key]],
    groups: [['ALL'], ['ONE_GROUP', key]],
    mcast: [[bytes, optional('AGREED')], [[bytes]]],
  })
}
console.log(`${count} calls`)
