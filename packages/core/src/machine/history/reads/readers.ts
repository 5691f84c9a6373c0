// Finds the readers that a change of the state concerns. The time depends on the size of the change and on
// the number of these readers, and hardly on the number of others.

import { internalsOf, type Table } from '../../tables/table.ts'
import type { IndexItem } from '../../tables/table-indexes.ts'
import type { TableTree } from '../../tables/table-tree.ts'
import { type Interval, IntervalTree } from './interval-tree.ts'
import { hasFields, keyOrder, type Order, placeOf, type ReadSet, rowOrder } from './read-set.ts'

/** A larger change of a table concerns all of its readers. Otherwise, one `clear` could take seconds. */
const writesMax = 10_000

/** Estimated memory of one range of a reader. */
const rangeBytes = 300

/** One reader can take this fraction of the remaining memory. */
const readerShare = 1 / 64

interface Registration<Reader> {
  readonly fields: readonly Set<Reader>[]
  readonly ranges: readonly (readonly [IntervalTree<Reader>, Interval<Reader>])[]
}

export class Readers<Reader> {
  readonly #all = new Map<Reader, Registration<Reader>>()
  /** The readers of whole fields. `null` stands for the whole state. */
  readonly #ofFields = new Map<string | null, Set<Reader>>()
  /** The readers of ranges, by the field of the table. */
  readonly #ofTables = new Map<string, Map<Order, IntervalTree<Reader>>>()
  #rangesLeft: number

  /**
   * @param bytesMax memory for ranges. If a reader's ranges do not fit, each change of their tables concerns
   * it
   */
  constructor(bytesMax: number) {
    this.#rangesLeft = Math.floor(bytesMax / rangeBytes)
  }

  get size(): number {
    return this.#all.size
  }

  /** @param reader must not be among the readers */
  add(reader: Reader, reads: ReadSet): void {
    const fits = reads.ranges.length <= this.#rangesLeft * readerShare
    const fields = fits ? reads.fields : new Set([...reads.fields, ...reads.ranges.map(({ field }) => field)])
    const ranges = (fits ? reads.ranges : []).map((range) => {
      const orders = findOrAdd(this.#ofTables, range.field, () => new Map<Order, IntervalTree<Reader>>())
      const tree = findOrAdd(orders, range.order, () => new IntervalTree<Reader>())
      return [tree, tree.add(range, reader)] as const
    })
    this.#rangesLeft -= ranges.length
    this.#all.set(reader, {
      fields: Array.from(fields, (field) => findOrAdd(this.#ofFields, field, () => new Set()).add(reader)),
      ranges,
    })
  }

  delete(reader: Reader): void {
    const registration = this.#all.get(reader)
    if (registration === undefined) return
    this.#all.delete(reader)
    for (const readers of registration.fields) readers.delete(reader)
    for (const [tree, interval] of registration.ranges) tree.delete(interval)
    this.#rangesLeft += registration.ranges.length
  }

  /** Removes and returns all readers. */
  takeAll(): Reader[] {
    const readers = [...this.#all.keys()]
    for (const reader of readers) this.delete(reader)
    return readers
  }

  /**
   * Removes and returns the readers of anything that differs between two states of one version of a machine.
   */
  takeConcerned(earlier: unknown, state: unknown): Reader[] {
    if (Object.is(earlier, state)) return []
    if (!hasFields(earlier) || !hasFields(state)) return this.takeAll()
    const taken: Reader[] = []
    const take = (readers: Iterable<Reader>): void => {
      for (const reader of readers) {
        if (this.#all.has(reader)) taken.push(reader)
        this.delete(reader)
      }
    }
    for (const [field, readers] of this.#ofFields) {
      if (readers.size === 0) this.#ofFields.delete(field)
      else if (field === null || !hasSame(earlier, state, field)) take(readers)
    }
    for (const [field, orders] of this.#ofTables) {
      if (earlier[field] !== state[field]) {
        findInTable(orders, treeOf(earlier[field]), treeOf(state[field]), take)
      }
    }
    return taken
  }
}

function findInTable<Reader>(
  orders: Map<Order, IntervalTree<Reader>>,
  earlier: TableTree,
  tree: TableTree,
  take: (readers: Reader[]) => void,
): void {
  const keys = tree.writtenSince(earlier)
  for (let writes = 0; writes < writesMax; writes++) {
    for (const [order, readers] of orders) if (readers.isEmpty) orders.delete(order)
    const key: string | undefined = orders.size === 0 ? undefined : keys.next().value
    if (key === undefined) return
    for (const [order, readers] of orders) {
      for (const item of listPlaces(order, key, earlier, tree)) take(readers.find(item))
    }
  }
  for (const readers of orders.values()) take(readers.find())
}

/** Returns the places in an order that the write of a key concerns. */
function listPlaces(order: Order, key: string, earlier: TableTree, tree: TableTree): IndexItem[] {
  if (order === rowOrder) return [placeOf(key)]
  if (order === keyOrder) return earlier.has(key) === tree.has(key) ? [] : [placeOf(key)]
  return [...earlier.itemsOf(order, key), ...tree.itemsOf(order, key)]
}

const treeOf = (table: unknown): TableTree => internalsOf(table as Table<unknown>).tree

const hasSame = (a: Readonly<Record<string, unknown>>, b: typeof a, field: string): boolean =>
  Object.is(a[field], b[field]) && field in a === field in b

function findOrAdd<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  const value = map.get(key) ?? create()
  map.set(key, value)
  return value
}
