// Undoes a machine's writes to the *shared objects*, which every plain object inherits.
//
// If a client chooses the names in `boards[board][key] = value`, then the board `__proto__` is
// `Object.prototype`, and the board `constructor` is `Object`. No snapshot contains a write to them, and all
// other code in the process sees it. We therefore compare these objects with a *baseline* after each call.

import { QuorateError } from '../../errors.ts'

// A call may have replaced the methods of `Object`.
const { defineProperty, getOwnPropertyDescriptor, getOwnPropertyNames, getPrototypeOf, is: isSame } = Object

type Properties = Record<string, unknown>

interface Baseline {
  readonly object: Properties
  readonly prototype: object | null

  /** They have no prototype, so that a property which a call has added cannot become part of them. */
  readonly descriptors: ReadonlyMap<string, PropertyDescriptor>

  /** The names and values that an assignment can replace. */
  readonly names: readonly string[]
  readonly values: readonly unknown[]

  /** An assignment that adds a property raises this number. */
  readonly enumerableCount: number
}

const inheritedFunctions = getOwnPropertyNames(Object.prototype)
  .map((name) => getOwnPropertyDescriptor(Object.prototype, name)?.value)
  .filter((value) => typeof value === 'function')

const sharedObjects: readonly Properties[] = [Object.prototype, Function.prototype, ...inheritedFunctions]

let baselines = sharedObjects.map(takeBaseline)
let hasProtoAccessor = '__proto__' in Object.prototype

/** Accepts what the application has changed since a machine last ran, for example by loading a polyfill. */
export function acceptSharedObjects(): void {
  if (areUnchanged()) return

  baselines = sharedObjects.map(takeBaseline)
  hasProtoAccessor = '__proto__' in Object.prototype
}

/**
 * Runs one call of the machine, and undoes its writes to shared objects.
 *
 * @throws {QuorateError} `Nondeterministic` if there was such a write, and `mustFail` is true
 */
export function protectSharedObjects<T>(run: () => T, mustFail: boolean): T {
  try {
    return run()
  } finally {
    if (!areUnchanged()) undoWrites(mustFail)
  }
}

function undoWrites(mustFail: boolean): void {
  const knownValues = new Set(baselines.flatMap(({ values }) => values))
  const undoneCounts = baselines.map((baseline) => restore(baseline, knownValues))
  acceptSharedObjects()

  if (!mustFail || undoneCounts.every((count) => count === 0)) return
  throw new QuorateError(
    'Nondeterministic',
    "A name such as 'constructor' or '__proto__' led from a plain object to an object that the whole process " +
      'shares. If clients choose the names, use a Map or a table',
  )
}

/**
 * Restores an object, and returns the number of writes that this has undone.
 *
 * A new function is not undone, because an input cannot contain one. It comes from a library that installs a
 * polyfill on first use, which happens at another entry on each replica, and so must not decide an outcome.
 */
function restore({ object, prototype, descriptors }: Baseline, knownValues: ReadonlySet<unknown>): number {
  let undoneCount = 0

  for (const name of new Set([...descriptors.keys(), ...getOwnPropertyNames(object)])) {
    const before = descriptors.get(name)
    const after = describe(object, name)

    const isUnchanged = before !== undefined && after !== undefined && isSame(before.value, after.value)
    const isPolyfill = typeof after?.value === 'function' && !knownValues.has(after.value)
    const isHiddenAddition = before === undefined && !after?.enumerable
    if (isUnchanged || isPolyfill || isHiddenAddition) continue

    undoneCount += 1
    if (before === undefined) Reflect.deleteProperty(object, name)
    else defineProperty(object, name, before)
  }

  if (getPrototypeOf(object) === prototype) return undoneCount

  Reflect.setPrototypeOf(object, prototype)
  return undoneCount + 1
}

function takeBaseline(object: Properties): Baseline {
  const descriptors = new Map<string, PropertyDescriptor>()
  for (const name of getOwnPropertyNames(object)) {
    descriptors.set(name, describe(object, name) as PropertyDescriptor)
  }

  const names = [...descriptors.keys()].filter((name) => descriptors.get(name)?.writable)
  const values = names.map((name) => object[name])
  const prototype = getPrototypeOf(object)
  return { object, prototype, descriptors, names, values, enumerableCount: countEnumerable(object) }
}

function describe(object: object, name: string): PropertyDescriptor | undefined {
  const descriptor = getOwnPropertyDescriptor(object, name)
  if (descriptor !== undefined) Reflect.setPrototypeOf(descriptor, null)
  return descriptor
}

/** This runs after every call of every machine, so it allocates nothing. */
function areUnchanged(): boolean {
  for (const { object, prototype, names, values, enumerableCount } of baselines) {
    if (countEnumerable(object) !== enumerableCount || getPrototypeOf(object) !== prototype) return false

    for (let i = 0; i < names.length; i++) {
      if (!isSame(object[names[i] as string], values[i])) return false
    }
  }
  return '__proto__' in Object.prototype === hasProtoAccessor
}

function countEnumerable(object: object): number {
  let count = 0
  for (const _name in object) count += 1
  return count
}
