// Protects the state's *mutables*, which are its dates and byte arrays, because they cannot be frozen. A
// reducer's write to one would not be undone when the command is rejected. It could even happen twice, because
// if several commands share a draft and one is rejected, the commands before it run again. A reader's write
// would change the state of only its own replica.
//
// To detect a reducer's writes, we back up a mutable before it can change, and compare the two when the
// reducer finishes. Whether a write fails must depend on the log alone, and not on how a replica got its state.
//
// **Dates are always protected.** Each Date gets its own setters as it enters the state, from a reducer or from
// a snapshot. They throw for a reader, and back the Date up for the machine.
//
// **Byte arrays are protected in part,** because an assignment to an index cannot be intercepted. Each gets its
// own `fill`, `sort` and so on, which throw for a reader. From protocol version 4, it is also *pinned*, so that
// nobody can take its bytes away by transferring its buffer. Handing out copies instead would break the identity
// of rows, and make scans 20 times slower.
//
// Only the guard notices a reducer's writes to a byte array, by copying every array that the reducer receives.
// There are two ways to get one:
// - From the draft. Immer looks up the `immerable` symbol on every object that it hands out, so the state's
//   mutables have a getter for it. Other mutables, such as those in the input, may be changed freely.
// - From a table, which calls `backUpMutables` on the values that it returns.
//
// The check misses a byte array that a reducer obtains through immer's `original()`.

import workerThreads from 'node:worker_threads'
import { immerable } from 'immer'
import { isInMachine } from './guard.ts'

type Mutable = Date | Uint8Array

/** Saved here, because the guard may trap the module's functions. */
const { markAsUntransferable } = workerThreads

/** The mutables that a reducer must not modify. */
type Scope = 'dates' | 'dates and bytes'

/** `null` outside `forbidWrites`. */
let activeScope: Scope | null = null

/** The backup of each mutable that the running reducer may have modified. */
const backups = new Map<Mutable, Mutable>()

/** Each Date that was set within `undoDateWrites`, with its earlier time; `null` outside of it. */
let writesToUndo: [Date, number][] | null = null

const backUpOnAccess: PropertyDescriptor = {
  get(this: Mutable) {
    backUpMutables(this)

    // Immer must still treat the object as one that it cannot draft.
    return undefined
  },
  configurable: true,
}

/**
 * The frozen mutables of all states. They cannot get our properties, so we back them up before every reducer.
 * Ignoring them would let replicas diverge, because a snapshot restores them unfrozen.
 */
const frozenMutables = new Set<WeakRef<Mutable>>()
const isListedAsFrozen = new WeakSet<Mutable>()

// The frozen dates, and their times before the running reducer.
const frozenDates: Date[] = []
const frozenTimes: number[] = []

type SetterName = Extract<keyof Date, `set${string}`>

const setterNames = Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'))

const byteWriterNames = [
  'copyWithin',
  'fill',
  'reverse',
  'set',
  'setFromBase64',
  'setFromHex',
  'sort',
] as const

type Properties = readonly (readonly [name: PropertyKey, descriptor: PropertyDescriptor])[]

/**
 * The methods are not enumerable, so that a protected mutable still equals an ordinary one. They are getters,
 * because V8 then stores them once for all mutables.
 */
function describeMethods(methods: readonly (readonly [name: string, method: unknown])[]): Properties {
  return methods.map(([name, method]) => [name, { get: () => method, configurable: true }])
}

const dateMethods = describeMethods(
  setterNames.map((name) => [name, createProtectedSetter(name as SetterName)]),
)

const byteMethods = describeMethods([
  ...byteWriterNames.map((name) => [name, createProtectedWriter(name)] as const),
  ['subarray', protectedSubarray],
])

function createProtectedSetter(name: SetterName) {
  return function (this: Date, ...args: unknown[]): number {
    if (writesToUndo !== null) {
      writesToUndo.push([this, this.getTime()])
    } else if (!isInMachine()) {
      throw new TypeError(
        `A Date of the state is read-only, because ${name} would change the state of this replica alone. ` +
          'Modify a copy instead: new Date(date)',
      )
    } else if (activeScope !== null) {
      backUp(this)
    }

    return Reflect.apply(Date.prototype[name], this, args)
  }
}

function createProtectedWriter(name: (typeof byteWriterNames)[number]) {
  return function (this: Uint8Array, ...args: unknown[]): unknown {
    if (isInMachine()) return Reflect.apply(Uint8Array.prototype[name], this, args)

    throw new TypeError(
      `A Uint8Array of the state is read-only, because ${name} would change the state of this replica alone. ` +
        'Modify a copy instead: bytes.slice()',
    )
  }
}

/** A subarray shares the state's bytes. */
function protectedSubarray(this: Uint8Array, start?: number, end?: number): Uint8Array {
  const subarray = Uint8Array.prototype.subarray.call(this, start, end)
  if (!isInMachine()) addProperties(subarray, byteMethods)
  return subarray
}

/** Gives the mutables in `value` their protected methods. It does not look into tables. */
export function protectMutables(value: unknown): void {
  forEachMutable(value, protect)
}

function protect(mutable: Mutable): void {
  if (mutable instanceof Date) {
    if (!Object.hasOwn(mutable, 'setTime')) addProperties(mutable, dateMethods)
  } else if (!Object.hasOwn(mutable, 'fill')) {
    addProperties(mutable, byteMethods)
  }
}

/** Pins the byte arrays in `value`, each of which must have its own buffer. It does not look into tables. */
export function pinBytes(value: unknown): void {
  forEachMutable(value, (mutable) => {
    if (mutable instanceof Uint8Array) markAsUntransferable(mutable.buffer)
  })
}

/** Lets the guard back up the mutables in `value` when a draft hands them out. It does not look into tables. */
export function registerMutables(value: unknown): void {
  forEachMutable(value, (mutable) => {
    if (!Object.hasOwn(mutable, immerable)) addProperties(mutable, [[immerable, backUpOnAccess]])
  })
}

function addProperties(mutable: Mutable, properties: Properties): void {
  if (Object.isExtensible(mutable)) {
    // This takes half as long as `Object.defineProperties`.
    for (const [name, descriptor] of properties) Object.defineProperty(mutable, name, descriptor)
  } else if (!isListedAsFrozen.has(mutable)) {
    isListedAsFrozen.add(mutable)
    frozenMutables.add(new WeakRef(mutable))
  }
}

/** Must be called before a reducer receives `value` from the state. Does nothing without the guard. */
export function backUpMutables(value: unknown): void {
  if (activeScope === 'dates and bytes') forEachMutable(value, backUp)
}

function backUp(mutable: Mutable): void {
  if (!backups.has(mutable)) backups.set(mutable, clone(mutable))
}

/** Backs up the frozen byte arrays. For the frozen dates, which may be many, only records their times. */
function watchFrozenMutables(scope: Scope): void {
  for (const reference of frozenMutables) {
    const mutable = reference.deref()

    if (mutable === undefined) {
      frozenMutables.delete(reference)
    } else if (mutable instanceof Date) {
      frozenDates.push(mutable)
      frozenTimes.push(mutable.getTime())
    } else if (scope === 'dates and bytes') {
      backUp(mutable)
    }
  }
}

function backUpMovedFrozenDates(): void {
  for (let i = 0; i < frozenDates.length; i++) {
    const date = frozenDates[i] as Date
    const timeMs = frozenTimes[i] as number
    if (!Object.is(date.getTime(), timeMs)) backups.set(date, new Date(timeMs))
  }

  frozenDates.length = 0
  frozenTimes.length = 0
}

/** Lets `run` call the setters of the state's dates, and undoes these writes afterwards. */
export function undoDateWrites<T>(run: () => T): T {
  const outerWrites = writesToUndo
  const writes: [Date, number][] = []
  writesToUndo = writes

  try {
    return run()
  } finally {
    writesToUndo = outerWrites
    for (const [date, timeMs] of writes.reverse()) Date.prototype.setTime.call(date, timeMs)
  }
}

/** Runs a reducer. If it modifies any of the state's mutables, restores them and throws a `TypeError`. */
export function forbidWrites<T>(scope: Scope, reducer: () => T): T {
  activeScope = scope
  if (frozenMutables.size > 0) watchFrozenMutables(scope)

  try {
    return reducer()
  } finally {
    activeScope = null
    if (frozenDates.length > 0) backUpMovedFrozenDates()
    if (backups.size > 0) undoAndRejectWrites()
  }
}

function undoAndRejectWrites(): void {
  const modified = [...backups].filter(([value, backup]) => !isEqual(value, backup))
  backups.clear()
  if (modified[0] === undefined) return

  for (const [value, backup] of modified) restore(value, backup)

  const [firstValue] = modified[0]
  throw new TypeError(explainWrite(firstValue))
}

function explainWrite(value: Mutable): string {
  const isDate = value instanceof Date
  const type = isDate ? 'Date' : 'Uint8Array'
  const hint = isDate
    ? 'state.at = new Date(timeMs)'
    : 'copy it with new Uint8Array(state.bytes), and write into the copy'

  return (
    `A ${type} of the state was written into, which cannot be undone when a command is ` +
    `rejected or run again. Put a new one in its place: ${hint}`
  )
}

function forEachMutable(value: unknown, visit: (mutable: Mutable) => void): void {
  if (typeof value !== 'object' || value === null) return

  if (isMutable(value)) {
    visit(value)
  } else {
    for (const child of contentsOf(value)) forEachMutable(child, visit)
  }
}

export function isMutable(value: object): value is Mutable {
  return value instanceof Date || value instanceof Uint8Array
}

function clone(value: Mutable): Mutable {
  return value instanceof Date ? new Date(value.getTime()) : new Uint8Array(value)
}

function isEqual(value: Mutable, backup: Mutable): boolean {
  if (value instanceof Date) return Object.is(value.getTime(), (backup as Date).getTime())
  return Buffer.compare(value, backup as Uint8Array) === 0
}

function restore(value: Mutable, backup: Mutable): void {
  if (value instanceof Date) Date.prototype.setTime.call(value, (backup as Date).getTime())
  else value.set(backup as Uint8Array)
}

/** Returns the items of an array or Set, the values of an object, and both keys and values of a Map. */
export function contentsOf(value: object): Iterable<unknown> {
  if (value instanceof Map) return [...value.keys(), ...value.values()]
  return Array.isArray(value) || value instanceof Set ? value : Object.values(value)
}
