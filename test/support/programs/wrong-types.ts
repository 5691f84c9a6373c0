// Calls each public method of the bindings with the wrong arguments that JavaScript allows. Prints a line for
// each call that is accepted, or fails without a helpful error. The last line is the number of calls.

import { inspect } from 'node:util'
import { Cmap, CmapConnection, MemoryMap } from '@quorate/cmap-config'
import { Cpg, Quorum, VoteQuorum } from '@quorate/cpg-transport'

/** Lists of valid arguments, by method. */
type Samples = Readonly<Record<string, readonly (readonly unknown[])[]>>

/** Marks an argument that may be `undefined`, as may each of its fields. */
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

/** One value of each type that a caller might pass by mistake. */
const assortedValues = [
  undefined,
  null,
  true,
  1.5,
  'text',
  Symbol('odd'),
  handler,
  {},
  [null],
  new Uint16Array(2),
]

const typeTagOf = (value: unknown): string => Object.prototype.toString.call(value)

/** Returns values that a method must reject in place of `valid`. */
function listWrongValues(valid: unknown, { isOptional = false } = {}): unknown[] {
  const candidates = isOptional ? assortedValues.filter((value) => value !== undefined) : assortedValues
  const wrongTypes = candidates.filter((value) => typeTagOf(value) !== typeTagOf(valid))

  if (Array.isArray(valid)) {
    const wrongArrays = listWrongValues(valid[0]).map((item) => [item])
    return [...wrongTypes, ...wrongArrays]
  }
  if (Number.isInteger(valid) || typeof valid === 'bigint') {
    return [...wrongTypes, -1, 0.5, Number.NaN, 2n ** 64n]
  }
  if (typeof valid === 'string' && valid !== key) {
    // Apart from `key`, every string in the samples is a member of an enumeration.
    return [...wrongTypes, 'unknown', 'toString', [valid]]
  }
  if (typeTagOf(valid) !== typeTagOf({})) return wrongTypes

  const wrongObjects = Object.entries(valid as object).flatMap(([name, field]) =>
    listWrongValues(field, { isOptional }).map((value) => ({ [name]: value })),
  )
  return [...wrongTypes, ...wrongObjects]
}

/** Calls a method, or the `context` setter, and closes any handle or iterator that it returns. */
async function call(target: object, name: string, args: readonly unknown[]): Promise<void> {
  if (name === 'context') {
    Reflect.set(target, name, args[0])
    return
  }

  const result = await Reflect.get(target, name).apply(target, args)
  if (name === 'open') await result.close()
  if (name === 'changes') await result.return()
}

/** Recognizes our own errors. Those of koffi and the JavaScript engine do not say which argument is wrong. */
const isHelpful = ({ message }: Error): boolean => /must .*\(got |cannot hold/s.test(message)

const classNameOf = (target: object): string =>
  typeof target === 'function' ? target.name : target.constructor.name

let callCount = 0

/** Checks the methods of an instance, or the static methods of a class. */
async function sweep(target: object, samples: Samples): Promise<void> {
  reportMissingSamples(target, samples)

  for (const [name, argumentLists] of Object.entries(samples)) {
    for (const sample of argumentLists) await checkMethod(target, name, sample)
  }
}

function reportMissingSamples(target: object, samples: Samples): void {
  const owner = typeof target === 'function' ? target : Object.getPrototypeOf(target)

  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
    if (typeof value !== 'function' || name in samples) continue

    const hasParameters = !/^[\w ]+\(\)/.test(`${value}`)
    if (hasParameters) console.log(`${classNameOf(target)}.${name} has no sample`)
  }
}

/** Replaces one argument at a time with each wrong value, and finally makes the valid call. */
async function checkMethod(target: object, name: string, sample: readonly unknown[]): Promise<void> {
  const validArgs = sample.map(unwrap)

  for (const [index, argument] of sample.entries()) {
    const isOptional = argument instanceof Optional

    for (const wrongValue of listWrongValues(validArgs[index], { isOptional })) {
      const args = validArgs.with(index, wrongValue)
      const error = await call(target, name, args).catch((error: Error) => error)
      callCount += 1

      if (!error || !isHelpful(error)) {
        const formattedArgs = inspect(args, { breakLength: 999 })
        console.log(`${classNameOf(target)}.${name} ${formattedArgs}: ${error ?? 'accepted'}`)
      }
    }
  }

  await call(target, name, validArgs)
}

// Samples that several classes share.
const options = { autoDispatch: true, waitOn: 'thread' }
const down = handler
const handleSamples = { dispatch: [['ALL']], context: [[1n]] }
const get = [[key, optional('uint32')]]
const set = [
  [key, 'string', key],
  [key, 'binary', bytes],
  [key, 'double', 0.5],
  [key, 'uint32', 1],
]
const mapSamples = {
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

// The block closes all handles before the last line is printed.
{
  await using connection = await CmapConnection.open()
  await sweep(connection, {
    ...handleSamples,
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
  await sweep(cmap, { ...mapSamples, get, changes, delete: [[key]] })

  // `change` is not part of the bindings: tests use it to stand in for Corosync.
  await sweep(new MemoryMap(), { ...mapSamples, delete: [[key]], change: [] })

  await using quorum = await Quorum.open()
  await sweep(quorum, { ...handleSamples, track: [[optional(['CURRENT'])]] })

  await using votes = await VoteQuorum.open()
  await sweep(votes, { info: [[optional(1)]] })

  await using cpg = await Cpg.open()
  await sweep(cpg, {
    ...handleSamples,
    join: [[key]],
    members: [[key]],
    groups: [['ALL'], ['ONE_GROUP', key]],
    mcast: [[bytes, optional('AGREED')], [[bytes]]],
  })
}

console.log(`${callCount} calls`)
