// While the determinism guard is on, a reducer fails if it writes into a Date or Uint8Array of the state.
// These objects cannot be frozen. Without the guard, such a write is not undone if the command is rejected.
// The write can even happen twice: if several commands share one draft of the state and one is rejected,
// those before it run again.
//
// To notice writes, the guard copies each such object before a reducer gets it, and compares it when the
// reducer ends. It finds the objects in two ways:
// - Immer looks up the symbol `immerable` on every object that it hands out. The dates and bytes of a state
//   have a getter for this symbol. A reducer may write into any others, such as those in its input.
// - Tables call `lendMutables` for the values that they return.
//
// Objects that a reducer gets from immer's `original()`, instead of from the draft, are not checked. Nor is a
// Date that was frozen before it entered the state, because it cannot get the getter.

import { immerable } from 'immer'

type Mutable = Date | Uint8Array

/** Copies of the objects that the running reducer has received; `null` if no reducer is running. */
let lent: Map<Mutable, Mutable> | null = null

const lendingGetter: PropertyDescriptor = {
  get(this: Mutable) {
    lendMutables(this)
    return undefined
  },
  configurable: true,
}

/** Records that the dates and bytes in `value` now belong to a state. */
export function registerMutables(value: unknown): void {
  if (typeof value !== 'object' || value === null) return
  if (isMutable(value)) Reflect.defineProperty(value, immerable, lendingGetter)
  else for (const part of contentsOf(value)) registerMutables(part)
}

/** Must be called before a reducer receives `value` from the state. Does nothing if no reducer is running. */
export function lendMutables(value: unknown): void {
  if (lent === null || typeof value !== 'object' || value === null) return
  if (!isMutable(value)) for (const part of contentsOf(value)) lendMutables(part)
  else if (!lent.has(value)) lent.set(value, copyOf(value))
}

/** Runs a reducer. If it writes into dates or bytes of the state, restores them and throws a `TypeError`. */
export function forbidWrites<T>(reducer: () => T): T {
  const seen = new Map<Mutable, Mutable>()
  lent = seen
  try {
    return reducer()
  } finally {
    lent = null
    checkUnchanged(seen)
  }
}

function checkUnchanged(seen: ReadonlyMap<Mutable, Mutable>): void {
  const changed = [...seen].filter(([value, before]) => !isEqual(value, before))
  for (const [value, before] of changed) restore(value, before)
  const [first] = changed
  if (first === undefined) return
  const isDate = first[0] instanceof Date
  throw new TypeError(
    `A ${isDate ? 'Date' : 'Uint8Array'} of the state was written into, which cannot be undone when a command is ` +
      'rejected or run again. Put a new one in its place: ' +
      (isDate
        ? 'state.at = new Date(timeMs)'
        : 'copy it with new Uint8Array(state.bytes), and write into the copy'),
  )
}

function isMutable(value: object): value is Mutable {
  return value instanceof Date || value instanceof Uint8Array
}

function copyOf(value: Mutable): Mutable {
  return value instanceof Date ? new Date(value.getTime()) : new Uint8Array(value)
}

function isEqual(value: Mutable, before: Mutable): boolean {
  if (value instanceof Date) return Object.is(value.getTime(), (before as Date).getTime())
  return Buffer.compare(value, before as Uint8Array) === 0
}

function restore(value: Mutable, before: Mutable): void {
  if (value instanceof Date) value.setTime((before as Date).getTime())
  else value.set(before as Uint8Array)
}

/** Returns the items of an array or Set, the values of an object, and both keys and values of a Map. */
export function contentsOf(value: object): Iterable<unknown> {
  if (value instanceof Map) return [...value.keys(), ...value.values()]
  return Array.isArray(value) || value instanceof Set ? value : Object.values(value)
}
