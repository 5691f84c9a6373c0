// The secondary indexes of a table. An index is defined by a function that maps a value to any number of
// index keys. It is stored as a sorted set of items, each of which pairs an index key with the key of a table
// entry, and it holds no values.
//
// Indexes are not saved in snapshots. Each replica derives them from the entries, so equal entries lead to
// equal indexes.

import { badOption, messageOf } from '../../errors.ts'
import { estimateBytes } from '../data/size.ts'
import { BTree, compareKeys } from '../data/sorted-tree.ts'
import { callIndexFunction } from '../determinism/index-calls.ts'
import { backUpMutables } from '../determinism/mutable-values.ts'

/** A value by which an index sorts. Values of different types are sorted by the names of their types. */
export type IndexKey = string | number | bigint | boolean

/** Application code that should return an index key, an array of them, or `undefined`. */
type IndexFunction = (value: unknown) => unknown

/** The function of each index, by index name. */
export type IndexFunctions = Readonly<Record<string, IndexFunction>>

export interface IndexItem {
  /** Items are sorted by this key first. */
  readonly indexKey: IndexKey

  /** The key of the table entry, which breaks ties. */
  readonly key: string
}

/** The items from `from` (inclusive) to `below` (exclusive). `undefined` leaves that end open. */
export interface ItemRange {
  readonly from: IndexItem | undefined
  readonly below: IndexItem | undefined
}

export interface IndexBounds extends ItemRange {
  readonly reverse: boolean
}

/** The index keys of a value: one list for each index, in the order in which the indexes were defined. */
type KeysPerIndex = readonly (readonly IndexKey[])[]

/** The index keys of an entry before and after a write. `null` means that the entry does not exist. */
export interface IndexMove {
  readonly key: string
  readonly before: KeysPerIndex | null
  readonly after: KeysPerIndex | null
}

interface TableIndex {
  readonly name: string
  readonly keyOf: IndexFunction
  readonly tree: BTree<IndexItem, undefined>
}

/** Estimated memory of an item, without its two keys. */
const itemBytes = 16

const noKeys: readonly IndexKey[] = []

export class TableIndexes {
  readonly #indexes: readonly TableIndex[]

  /** Estimated memory of all indexes. */
  bytes: number

  constructor(indexes: readonly TableIndex[], bytes = 0) {
    this.#indexes = indexes
    this.bytes = bytes
  }

  get functions(): IndexFunctions {
    return Object.fromEntries(this.#indexes.map(({ name, keyOf }) => [name, keyOf]))
  }

  /**
   * Calls every index function on a value.
   *
   * @throws whatever an index function throws, or `BadOption` if it returns something other than index keys
   */
  computeAllKeys(value: unknown): KeysPerIndex {
    // Index functions are application code, so the determinism guard must notice if one of them modifies a
    // Date or Uint8Array in the value during a reducer's write.
    backUpMutables(value)

    return this.#indexes.map(({ name, keyOf }) => toIndexKeys(name, callIndexFunction(keyOf, value)))
  }

  /**
   * Calls one index function, to find out whether a change affects a reader. This happens outside reducers,
   * where `backUpMutables` has no effect.
   */
  computeKeys(indexName: string, value: unknown): readonly IndexKey[] {
    return toIndexKeys(indexName, callIndexFunction(this.#find(indexName).keyOf, value))
  }

  /** Replaces an entry's old items with its new ones, in every index. */
  move({ key, before, after }: IndexMove): void {
    for (const [position, index] of this.#indexes.entries()) {
      const oldKeys = before?.[position] ?? noKeys
      const newKeys = after?.[position] ?? noKeys
      if (areKeysEqual(oldKeys, newKeys)) continue

      for (const indexKey of oldKeys) this.#deleteItem(index, { indexKey, key })
      for (const indexKey of newKeys) this.#addItem(index, { indexKey, key })
    }
  }

  /** Iterates over a range of an index. The table must not change during the iteration. */
  *items(indexName: string, { from, below, reverse }: IndexBounds): IterableIterator<IndexItem> {
    const { tree } = this.#find(indexName)
    const skipUpperBound = true
    const entries = reverse ? tree.entriesReversed(below, undefined, skipUpperBound) : tree.entries(from)

    for (const [item] of entries) {
      const isWithinBounds = reverse ? meetsLowerBound(item, from) : meetsUpperBound(item, below)
      if (!isWithinBounds) return
      yield item
    }
  }

  copy(): TableIndexes {
    const indexes = this.#indexes.map((index) => ({ ...index, tree: index.tree.clone() }))
    return new TableIndexes(indexes, this.bytes)
  }

  /** The index must exist. */
  #find(indexName: string): TableIndex {
    return this.#indexes.find(({ name }) => name === indexName) as TableIndex
  }

  #addItem({ tree }: TableIndex, item: IndexItem): void {
    // The item may already exist, because an index function can return the same key twice.
    const wasAdded = tree.set(item, undefined)
    if (wasAdded) this.bytes += estimateItemBytes(item)
  }

  #deleteItem({ tree }: TableIndex, item: IndexItem): void {
    const wasDeleted = tree.delete(item)
    if (wasDeleted) this.bytes -= estimateItemBytes(item)
  }
}

export function emptyIndexes(functions: IndexFunctions): TableIndexes {
  const indexes = Object.entries(functions).map(([name, keyOf]) => ({
    name,
    keyOf,
    tree: new BTree<IndexItem, undefined>(undefined, compareItems),
  }))
  return new TableIndexes(indexes)
}

export function compareItems(a: IndexItem, b: IndexItem): number {
  if (a.indexKey === b.indexKey) return compareKeys(a.key, b.key)

  const typeA = typeof a.indexKey
  const typeB = typeof b.indexKey
  if (typeA !== typeB) return compareKeys(typeA, typeB)

  return a.indexKey < b.indexKey ? -1 : 1
}

export function isInRange(item: IndexItem, { from, below }: ItemRange): boolean {
  return meetsLowerBound(item, from) && meetsUpperBound(item, below)
}

export function meetsLowerBound(item: IndexItem, from: IndexItem | undefined): boolean {
  return from === undefined || compareItems(item, from) >= 0
}

export function meetsUpperBound(item: IndexItem, below: IndexItem | undefined): boolean {
  return below === undefined || compareItems(item, below) < 0
}

export function isIndexKey(key: unknown): key is IndexKey {
  // NaN cannot be ordered, so an item with that key could never be found again.
  if (typeof key === 'number') return !Number.isNaN(key)
  return typeof key === 'string' || typeof key === 'bigint' || typeof key === 'boolean'
}

/** Validates the result of an index function, and normalizes it to a list. */
function toIndexKeys(indexName: string, result: unknown): readonly IndexKey[] {
  if (result === undefined) return noKeys

  const keys = Array.isArray(result) ? result : [result]
  for (const key of keys) {
    if (!isIndexKey(key)) {
      badOption(
        `The index '${indexName}' of a table returned ${messageOf(key)}. ` +
          'Return a string, number, bigint or boolean, an array of them, or undefined to leave the entry out',
      )
    }
  }
  return keys
}

function areKeysEqual(a: readonly IndexKey[], b: readonly IndexKey[]): boolean {
  return a.length === b.length && a.every((key, position) => key === b[position])
}

function estimateItemBytes({ indexKey, key }: IndexItem): number {
  return itemBytes + estimateBytes(indexKey) + estimateBytes(key)
}
