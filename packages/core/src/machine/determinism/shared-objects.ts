// Undoes a machine's writes to the *shared objects*, which every plain object inherits.
//
// If a client chooses the names in `boards[board][key] = value`, then the board `__proto__` is
// `Object.prototype`, and the board `constructor` is `Object`. No snapshot contains a write to them, and all
// other code in the process sees it. We therefore compare these objects with a *baseline* after each call.
//
// Other prototypes, such as that of String, are not watched: a library that extends one when a reducer first
// uses it would fail on one replica alone, and make stored data unopenable.

import { compileFunction } from 'node:vm'
import { QuorateError } from '../../errors.ts'

// A call may have replaced the methods of `Object`.
const { getOwnPropertyDescriptor, getOwnPropertyNames, getPrototypeOf, is: isSame } = Object

type Properties = Record<string, unknown>

interface Baseline {
  readonly object: Properties
  readonly prototype: object | null

  /** They have no prototype, so that a property which a call has added cannot become part of them. */
  readonly descriptors: ReadonlyMap<string, PropertyDescriptor>

  /** The properties whose values are compared after each call. */
  readonly names: readonly string[]
  readonly values: readonly unknown[]

  /** An assignment that adds a property raises this number. */
  readonly enumerableCount: number
}

/** A write to a property, or to the prototype if `name` is `null`. */
type Write = { readonly object: object } & (
  | { readonly name: string; readonly before: Descriptor; readonly after: Descriptor }
  | { readonly name: null; readonly before: object | null; readonly after: object | null }
)

/** `undefined` if there is no such property. */
type Descriptor = PropertyDescriptor | undefined

const noWrites: readonly Write[] = []

const inheritedFunctions = getOwnPropertyNames(Object.prototype)
  .map((name) => getOwnPropertyDescriptor(Object.prototype, name)?.value)
  .filter((value) => typeof value === 'function')

const sharedObjects: readonly Properties[] = [Object.prototype, Function.prototype, ...inheritedFunctions]

let baselines = sharedObjects.map(takeBaseline)
let areUnchanged = compileComparison(baselines)

/** Accepts what the application has changed since a machine last ran, for example by loading a polyfill. */
export function acceptSharedObjects(): void {
  if (areUnchanged()) return

  baselines = sharedObjects.map(takeBaseline)
  areUnchanged = compileComparison(baselines)
}

/**
 * Runs one call of the machine.
 *
 * @throws {QuorateError} `Nondeterministic` if it wrote to a shared object. The write is undone
 */
export function forbidSharedWrites<T>(run: () => T): T {
  try {
    return run()
  } finally {
    if (!areUnchanged()) undoAndRejectWrites()
  }
}

function undoAndRejectWrites(): void {
  if (undoWrites().length === 0) return

  throw new QuorateError(
    'Nondeterministic',
    "A name such as 'constructor' or '__proto__' led from a plain object to an object that the whole process " +
      'shares. If clients choose the names, use a Map or a table',
  )
}

/** The writes of earlier calls of `confineSharedWrites`. */
let confinedWrites: readonly Write[] = []

/**
 * Runs one call of the machine under protocol 1, in which later calls saw its writes to shared objects. They
 * still do, so that old entries keep their results, but no other code does.
 */
export function confineSharedWrites<T>(run: () => T): T {
  for (const write of confinedWrites) apply(write, 'after')

  try {
    return run()
  } finally {
    confinedWrites = areUnchanged() ? noWrites : undoWrites()
  }
}

function undoWrites(): readonly Write[] {
  const knownValues = new Set(baselines.flatMap(({ values }) => values))
  const writes = baselines.flatMap((baseline) => findWrites(baseline, knownValues))
  for (const write of writes) apply(write, 'before')

  acceptSharedObjects()
  return writes
}

/**
 * Lists the writes that an input can have caused. A new function is not among them, because an input cannot
 * contain one. It comes from a library that installs a polyfill on first use, which happens at another entry on
 * each replica, and so must not decide an outcome.
 */
function findWrites(
  { object, prototype, descriptors }: Baseline,
  knownValues: ReadonlySet<unknown>,
): Write[] {
  const writes: Write[] = []

  for (const name of new Set([...descriptors.keys(), ...getOwnPropertyNames(object)])) {
    const before = descriptors.get(name)
    const after = describe(object, name)

    const isUnchanged = before !== undefined && after !== undefined && isSame(before.value, after.value)
    const isPolyfill = typeof after?.value === 'function' && !knownValues.has(after.value)
    const isHiddenAddition = before === undefined && !after?.enumerable
    if (isUnchanged || isPolyfill || isHiddenAddition) continue

    writes.push({ object, name, before, after })
  }

  const newPrototype = getPrototypeOf(object)
  if (newPrototype !== prototype) writes.push({ object, name: null, before: prototype, after: newPrototype })
  return writes
}

function apply(write: Write, side: 'before' | 'after'): void {
  if (write.name === null) {
    Reflect.setPrototypeOf(write.object, write[side])
    return
  }

  const descriptor = write[side]
  if (descriptor === undefined) Reflect.deleteProperty(write.object, write.name)
  else Reflect.defineProperty(write.object, write.name, descriptor)
}

function takeBaseline(object: Properties): Baseline {
  const descriptors = new Map<string, PropertyDescriptor>()
  for (const name of getOwnPropertyNames(object)) {
    descriptors.set(name, describe(object, name) as PropertyDescriptor)
  }

  const names = [...descriptors.keys()].filter((name) => descriptors.get(name)?.writable)

  // A function's name can be deleted too, but it is slow to read, and other code relies only on this one.
  if (isSame(object, Object)) names.push('name')

  const values = names.map((name) => object[name])
  const prototype = getPrototypeOf(object)
  return { object, prototype, descriptors, names, values, enumerableCount: countEnumerable(object) }
}

function describe(object: object, name: string): Descriptor {
  const descriptor = getOwnPropertyDescriptor(object, name)
  if (descriptor !== undefined) Reflect.setPrototypeOf(descriptor, null)
  return descriptor
}

/**
 * Returns a function that says whether the shared objects still match their baselines.
 *
 * It runs after every call of every machine. A loop over the properties would cost more than a small command,
 * because V8 has to look up each name. If every comparison has its own line, V8 treats the properties as
 * constants, and discards its optimized code when one of them changes.
 */
function compileComparison(baselines: readonly Baseline[]): () => boolean {
  const constants: unknown[] = []
  const nameOf = (value: unknown): string => `constant${constants.push(value) - 1}`

  // Looking for a key tells V8 the object's shape. Without it, each `getPrototypeOf` is a call into C++.
  const absentKey = nameOf(Symbol('absent'))

  const comparisons = baselines.flatMap(({ object, prototype, names, values, enumerableCount }) => {
    const target = nameOf(object)
    return [
      `{ let count = 0; for (const name in ${target}) count += 1; if (count !== ${enumerableCount}) return false }`,
      `if (${absentKey} in ${target} || getPrototypeOf(${target}) !== ${nameOf(prototype)}) return false`,
      ...names.map(
        (name, index) =>
          `if (!isSame(${target}[${JSON.stringify(name)}], ${nameOf(values[index])})) return false`,
      ),
    ]
  })
  comparisons.push(`return '__proto__' in ${nameOf(Object.prototype)} === ${'__proto__' in Object.prototype}`)

  const source = `
    const [getPrototypeOf, isSame, ${constants.map((_, index) => `constant${index}`)}] = values
    return () => { ${comparisons.join('\n')} }`
  return compileFunction(source, ['values'])([getPrototypeOf, isSame, ...constants])
}

function countEnumerable(object: object): number {
  let count = 0
  for (const _name in object) count += 1
  return count
}
