// Records which parts of a state a function reads: top-level fields, and keys and ranges of tables. As in
// Convex, we call this the function's read set. The function returns the same result for any state that
// agrees on those parts.
//
// The function receives recording stand-ins for the state and its tables, so that other readers pay nothing.
// The stand-ins are created afresh for every call, because a cache keyed by state or by table would otherwise
// hide reads.

import { inspect } from 'node:util'
import { localPrototype } from '../../../realms.ts'
import { internalsOf, type ReadLog, Table, tableFrom } from '../../tables/table.ts'
import type { IndexItem, ItemRange } from '../../tables/table-indexes.ts'
import type { Bounds } from '../../tables/table-tree.ts'

/** The table's own keys, for reads that depend only on which keys exist. */
export const keysOnly: unique symbol = Symbol('keys')

/** The table's own keys, for reads that depend on the values too. */
export const keysAndValues: unique symbol = Symbol('rows')

/** The keys that a range refers to: the table's own keys, or the index with this name. */
export type KeySpace = typeof keysOnly | typeof keysAndValues | string

export type Fields = Readonly<Record<string, unknown>>

export interface RangeRead extends ItemRange {
  /** The field of the state that holds the table. */
  readonly field: string

  readonly keySpace: KeySpace
}

export interface ReadSet {
  /** The fields that were read as a whole. `null` stands for the whole state. */
  readonly fields: Set<string | null>

  readonly ranges: RangeRead[]
}

/** Represents a table's own key as an index item, so that all key spaces can be handled alike. */
export function keyToItem(key: string): IndexItem {
  return { indexKey: key, key: '' }
}

/** Whether a state is a plain object, which is the only kind of state that has fields and tables. */
export function hasFields(state: unknown): state is Fields {
  if (typeof state !== 'object' || state === null) return false

  const prototype = localPrototype(state)
  return prototype === Object.prototype || prototype === null
}

/**
 * Calls `read` on a frozen state, and returns its result and its read set. The result must not hold on to the
 * state's stand-in or to a table.
 *
 * @param reads the read set to add to. Default: a new one
 */
export function recordReads<State, Result>(
  state: State,
  read: (state: State) => Result,
  reads: ReadSet = { fields: new Set(), ranges: [] },
): { readonly result: Result; readonly reads: ReadSet } {
  if (!hasFields(state)) {
    reads.fields.add(null)
    return { result: read(state), reads }
  }

  const standIn = createStandIn(state, reads) as State
  return { result: read(standIn), reads }
}

function createStandIn(state: Fields, reads: ReadSet): object {
  const readField = createFieldReader(state, reads)

  // The state cannot be the target, because a proxy may not substitute the properties of a frozen target.
  const target = Object.create(Object.getPrototypeOf(state))

  // The console bypasses proxies, and would otherwise print the empty target.
  target[inspect.custom] = () => state

  return new Proxy(target, {
    get: (_, field) => readField(field),

    has(_, field) {
      // Asking whether a field exists counts as reading it.
      readField(field)
      return field in state
    },

    ownKeys() {
      reads.fields.add(null)
      return Reflect.ownKeys(state)
    },

    getOwnPropertyDescriptor(_, field) {
      const value = readField(field)
      return Object.hasOwn(state, field) ? { value, enumerable: true, configurable: true } : undefined
    },

    set: () => false,
    defineProperty: () => false,
    deleteProperty: () => false,
  })
}

/**
 * Returns a function that reads a field and records the read. For a table, it returns a stand-in that records
 * individual ranges instead.
 */
function createFieldReader(state: Fields, reads: ReadSet): (field: string | symbol) => unknown {
  const tableStandIns = new Map<string, Table<unknown>>()

  return (field) => {
    const value = Reflect.get(state, field)
    if (typeof field === 'symbol') return value

    if (!(value instanceof Table)) {
      reads.fields.add(field)
      return value
    }

    if (!tableStandIns.has(field)) {
      const { tree, owner } = internalsOf(value)
      const recordingOwner = { ...owner, reads: createReadLog(field, reads.ranges) }
      tableStandIns.set(field, tableFrom(tree, recordingOwner))
    }
    return tableStandIns.get(field)
  }
}

function createReadLog(field: string, ranges: RangeRead[]): ReadLog {
  function recordKeyRange(keySpace: KeySpace, { from, below }: Bounds): void {
    ranges.push({
      field,
      keySpace,
      from: from === undefined ? undefined : keyToItem(from),
      below: below === undefined ? undefined : keyToItem(below),
    })
  }

  return {
    recordKeys: (bounds) => recordKeyRange(keysOnly, bounds),
    recordRows: (bounds) => recordKeyRange(keysAndValues, bounds),
    recordIndexRange(index, { from, below }) {
      ranges.push({ field, keySpace: index, from, below })
    },
  }
}
