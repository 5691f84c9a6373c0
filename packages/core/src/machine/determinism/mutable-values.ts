// Under the determinism guard, a reducer fails if it modifies a Date or Uint8Array of the state in place. We
// call these objects mutables, because they cannot be frozen. Without the guard, such a write is not undone
// when the command is rejected. It can even happen twice, because if several commands share a draft and one
// is rejected, the commands before it run again.
//
// To detect writes, we back up each mutable before a reducer receives it, and compare the two when the
// reducer finishes. A reducer can receive a mutable in two ways:
// - From the draft. Immer looks up the `immerable` symbol on every object that it hands out, so the state's
//   mutables have a getter for it. Other mutables, such as those in the input, may be changed freely.
// - From a table, which calls `backUpMutables` on the values that it returns.
//
// The check misses a byte array that a reducer obtains through immer's `original()`.
//
// A reader must not modify a mutable either, because it would change the state of only its own replica. We
// cannot tell when a reader has finished, so each Date of the state gets its own setters, which throw unless
// the machine is running. They never throw for the machine, because they stay when the guard is turned off,
// whereas a replica that restores a snapshot at that point does not get them. Byte arrays have no such
// protection, because an assignment to an index cannot be intercepted.

import { immerable } from 'immer'
import { isInMachine } from './guard.ts'

type Mutable = Date | Uint8Array

/** The backup of each mutable that the running reducer has received, or `null` outside `forbidWrites`. */
let activeBackups: Map<Mutable, Mutable> | null = null

const backUpOnAccess: PropertyDescriptor = {
  get(this: Mutable) {
    backUpMutables(this)

    // Immer must still treat the object as one that it cannot draft.
    return undefined
  },
  configurable: true,
}

/**
 * The frozen mutables of all states. They cannot get the getter, so we back them up before every reducer.
 * Ignoring them would let replicas diverge, because a snapshot restores them unfrozen.
 */
const frozenMutables = new Set<WeakRef<Mutable>>()

/** The mutables that `registerMutables` has seen. */
const registered = new WeakSet<Mutable>()

type SetterName = Extract<keyof Date, `set${string}`>

const setterNames = Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'))

/** They are not enumerable, so that a protected Date still equals an ordinary one. */
const protectedSetters: PropertyDescriptorMap = Object.fromEntries(
  setterNames.map((name) => [name, { value: createProtectedSetter(name as SetterName), configurable: true }]),
)

function createProtectedSetter(name: SetterName) {
  return function (this: Date, ...args: unknown[]): number {
    if (!isInMachine()) {
      throw new TypeError(
        `A Date of the state is read-only, because ${name} would change the state of this replica alone. ` +
          'Modify a copy instead: new Date(date)',
      )
    }

    // A migration gets the old state without a draft, so nothing else has backed up this Date.
    backUpMutables(this)
    return Reflect.apply(Date.prototype[name], this, args)
  }
}

/**
 * Marks the mutables in `value` as belonging to a state, so that they are backed up when a draft hands them
 * out, and protects its dates from readers. It does not look into tables.
 */
export function registerMutables(value: unknown): void {
  forEachMutable(value, (mutable) => {
    if (registered.has(mutable)) return
    registered.add(mutable)

    const hasGetter = Reflect.defineProperty(mutable, immerable, backUpOnAccess)
    if (!hasGetter) frozenMutables.add(new WeakRef(mutable))

    protectDates(mutable)
  })
}

/** Protects the dates in `value` from readers, except for frozen ones. */
export function protectDates(value: unknown): void {
  forEachMutable(value, (mutable) => {
    const canProtect = mutable instanceof Date && Object.isExtensible(mutable)
    if (canProtect) Object.defineProperties(mutable, protectedSetters)
  })
}

/** Must be called before a reducer receives `value` from the state. Does nothing outside `forbidWrites`. */
export function backUpMutables(value: unknown): void {
  const backups = activeBackups
  if (backups === null) return

  forEachMutable(value, (mutable) => {
    if (!backups.has(mutable)) backups.set(mutable, clone(mutable))
  })
}

function backUpFrozenMutables(): void {
  for (const reference of frozenMutables) {
    const mutable = reference.deref()
    if (mutable === undefined) frozenMutables.delete(reference)
    else backUpMutables(mutable)
  }
}

/** Runs a reducer. If it modifies any of the state's mutables, restores them and throws a `TypeError`. */
export function forbidWrites<T>(reducer: () => T): T {
  const backups = new Map<Mutable, Mutable>()
  activeBackups = backups
  backUpFrozenMutables()

  try {
    return reducer()
  } finally {
    activeBackups = null
    undoAndRejectWrites(backups)
  }
}

function undoAndRejectWrites(backups: ReadonlyMap<Mutable, Mutable>): void {
  const modified = [...backups].filter(([value, backup]) => !isEqual(value, backup))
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

function isMutable(value: object): value is Mutable {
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
  if (value instanceof Date) value.setTime((backup as Date).getTime())
  else value.set(backup as Uint8Array)
}

/** Returns the items of an array or Set, the values of an object, and both keys and values of a Map. */
export function contentsOf(value: object): Iterable<unknown> {
  if (value instanceof Map) return [...value.keys(), ...value.values()]
  return Array.isArray(value) || value instanceof Set ? value : Object.values(value)
}
