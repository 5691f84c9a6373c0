// Under the determinism guard, a reducer fails if it modifies a Date or Uint8Array of the state in place. We
// call these objects mutables, because they cannot be frozen. Without the guard, such a write is not undone
// when the command is rejected. It can even happen twice, because if several commands share a draft and one
// is rejected, the commands before it run again.
//
// To detect writes, we back up each mutable before a reducer receives it, and compare the two when the
// reducer finishes. A reducer can receive a mutable in two ways:
// - From the draft. Immer looks up the `immerable` symbol on every object that it hands out, so the state's
//   mutables have a getter for that symbol. Other mutables, such as those in the input, may be modified
//   freely.
// - From a table, which calls `backUpMutables` on the values that it returns.
//
// The check misses objects that a reducer obtains through immer's `original()`. It also misses a Date that
// was frozen before it entered the state, because the getter cannot be added to it.

import { immerable } from 'immer'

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
 * Marks the mutables in `value` as belonging to a state, so that they are backed up when a draft hands them
 * out.
 */
export function registerMutables(value: unknown): void {
  if (typeof value !== 'object' || value === null) return

  if (isMutable(value)) {
    Reflect.defineProperty(value, immerable, backUpOnAccess)
  } else {
    for (const child of contentsOf(value)) registerMutables(child)
  }
}

/** Must be called before a reducer receives `value` from the state. Does nothing outside `forbidWrites`. */
export function backUpMutables(value: unknown): void {
  if (activeBackups === null || typeof value !== 'object' || value === null) return

  if (isMutable(value)) {
    if (!activeBackups.has(value)) activeBackups.set(value, clone(value))
  } else {
    for (const child of contentsOf(value)) backUpMutables(child)
  }
}

/** Runs a reducer. If it modifies any of the state's mutables, restores them and throws a `TypeError`. */
export function forbidWrites<T>(reducer: () => T): T {
  const backups = new Map<Mutable, Mutable>()
  activeBackups = backups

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
