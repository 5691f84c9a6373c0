// Records what a function reads of a state: its top-level fields, and the keys and ranges of its tables. The
// function returns the same for each state that agrees in these. Convex calls this a read set.
//
// The function gets stand-ins for the state and its tables, so other readers pay nothing. They are new
// objects each time. Otherwise, a cache by state or by table would hide the reads.

import { inspect } from 'node:util'
import { localPrototype } from '../../../realms.ts'
import { internalsOf, type ReadLog, Table, tableFrom } from '../../tables/table.ts'
import type { IndexItem, ItemRange } from '../../tables/table-indexes.ts'
import type { Bounds } from '../../tables/table-tree.ts'

/** Stands for all keys of a table. A read in this order depends on which keys exist. */
export const keyOrder: unique symbol = Symbol('keys')
/** Stands for all keys of a table, too. A read in this order also depends on the values. */
export const rowOrder: unique symbol = Symbol('rows')

/** The order to which a range belongs: one of the symbols above, or the name of an index. */
export type Order = typeof keyOrder | typeof rowOrder | string

interface RangeRead extends ItemRange {
  /** The field of the state that has the table. */
  readonly field: string
  readonly order: Order
}

export interface ReadSet {
  /** The fields that were read as a whole. `null` stands for the whole state. */
  readonly fields: Set<string | null>
  readonly ranges: RangeRead[]
}

/** Returns the place of a key in `keyOrder` and `rowOrder`. */
export const placeOf = (key: string): IndexItem => ({ by: key, key: '' })

/** Returns whether a state is a plain object. Only those have fields and tables. */
export function hasFields(state: unknown): state is Readonly<Record<string, unknown>> {
  if (typeof state !== 'object' || state === null) return false
  const prototype = localPrototype(state)
  return prototype === Object.prototype || prototype === null
}

/** Calls `read` with a stand-in for a frozen state. Its result must not keep the stand-in, or a table. */
export function recordReads<State, Result>(
  state: State,
  read: (state: State) => Result,
): { readonly result: Result; readonly reads: ReadSet } {
  const reads: ReadSet = { fields: new Set(), ranges: [] }
  if (hasFields(state)) return { result: read(createStandIn(state, reads) as State), reads }
  reads.fields.add(null)
  return { result: read(state), reads }
}

function createStandIn(state: Readonly<Record<string, unknown>>, reads: ReadSet): object {
  const tables = new Map<string, Table<unknown>>()
  const get = (field: string | symbol): unknown => {
    const value = Reflect.get(state, field)
    if (typeof field === 'symbol') return value
    if (!(value instanceof Table)) {
      reads.fields.add(field)
      return value
    }
    if (!tables.has(field)) {
      const { tree, owner } = internalsOf(value)
      tables.set(field, tableFrom(tree, { ...owner, reads: createReadLog(field, reads.ranges) }))
    }
    return tables.get(field)
  }
  const has = (field: string | symbol): boolean => get(field) !== undefined || field in state
  // The target is empty, because a proxy must return the very properties of a frozen target.
  const target = Object.create(Object.getPrototypeOf(state))
  // The console looks behind a proxy, and would print `{}`.
  target[inspect.custom] = () => state
  return new Proxy(target, {
    get: (_, field) => get(field),
    has: (_, field) => has(field),
    ownKeys() {
      reads.fields.add(null)
      return Reflect.ownKeys(state)
    },
    getOwnPropertyDescriptor: (_, field) =>
      has(field) && Object.hasOwn(state, field)
        ? { value: get(field), enumerable: true, configurable: true }
        : undefined,
    set: () => false,
    defineProperty: () => false,
    deleteProperty: () => false,
  })
}

function createReadLog(field: string, ranges: RangeRead[]): ReadLog {
  const add = (order: Order, { from, below }: Bounds): void =>
    void ranges.push({
      field,
      order,
      from: from === undefined ? from : placeOf(from),
      below: below === undefined ? below : placeOf(below),
    })
  return {
    keys: (bounds) => add(keyOrder, bounds),
    rows: (bounds) => add(rowOrder, bounds),
    indexed: (order, { from, below }) => void ranges.push({ field, order, from, below }),
  }
}
