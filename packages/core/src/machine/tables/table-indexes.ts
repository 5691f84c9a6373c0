// The indexes of a table. Each index has a function that returns the index keys of a value, if any. The index
// sorts the keys of the table by these index keys. It contains no values.
//
// Snapshots do not contain indexes. Each replica computes its indexes from the entries, so equal entries lead
// to equal indexes.

import { badOption, messageOf } from '../../errors.ts'
import { estimateBytes } from '../data/size.ts'
import { BTree } from '../data/sorted-tree.ts'
import { lendMutables } from '../determinism/mutable-values.ts'

type Tree = BTree<IndexItem, undefined>

/** A value by which an index sorts. Values of different types are sorted by the names of their types. */
export type IndexKey = string | number | bigint | boolean

/** Functions from a value to its index key or keys, by the names of the indexes. */
export type IndexFunctions = Readonly<Record<string, (value: unknown) => unknown>>

/** An item of an index: an index key, and the key of an entry that has it. */
export interface IndexItem {
  readonly by: IndexKey
  readonly key: string
}

/** A range of index items. It includes `from` and excludes `below`. `undefined` sets no limit. */
export interface ItemRange {
  readonly from: IndexItem | undefined
  readonly below: IndexItem | undefined
}

export interface IndexBounds extends ItemRange {
  readonly reverse: boolean
}

/** The index keys of a value, one list for each index; `null` if there is no value. */
type IndexKeys = readonly (readonly IndexKey[])[] | null

/** The index keys of an entry before and after a change of its value. */
export interface IndexMove {
  readonly key: string
  readonly from: IndexKeys
  readonly to: IndexKeys
}

interface TableIndex {
  readonly name: string
  readonly keyOf: (value: unknown) => unknown
  readonly tree: Tree
}

export class TableIndexes {
  readonly #all: readonly TableIndex[]
  /** Estimated memory of all indexes. */
  bytes: number

  constructor(all: readonly TableIndex[], bytes = 0) {
    this.bytes = bytes
    this.#all = all
  }

  /** @throws the error of an index function, or `BadOption` if it returned something other than index keys */
  keysOf(value: unknown): IndexKeys {
    lendMutables(value)
    return this.#all.map(({ name, keyOf }) => checkedKeys(name, keyOf(value)))
  }

  /** Like `keysOf`, for one index. */
  keysIn(index: string, value: unknown): readonly IndexKey[] {
    return checkedKeys(index, this.#find(index).keyOf(value))
  }

  move({ key, from, to }: IndexMove): void {
    for (const [at, { tree }] of this.#all.entries()) {
      const before = from?.[at] ?? none
      const after = to?.[at] ?? none
      if (isEqual(before, after)) continue
      for (const by of before) if (tree.delete({ by, key })) this.bytes -= bytesOfItem(by, key)
      for (const by of after) if (tree.set({ by, key }, undefined)) this.bytes += bytesOfItem(by, key)
    }
  }

  /** Iterates over the items of an index in their order. The table must not change meanwhile. */
  *items(index: string, { from, below, reverse }: IndexBounds): IterableIterator<IndexItem> {
    const { tree } = this.#find(index)
    const items = reverse ? tree.entriesReversed(below, undefined, true) : tree.entries(from)
    for (const [item] of items) {
      if (reverse ? isBelow(item, from) : below !== undefined && !isBelow(item, below)) return
      yield item
    }
  }

  get functions(): IndexFunctions {
    return Object.fromEntries(this.#all.map(({ name, keyOf }) => [name, keyOf]))
  }

  copy(): TableIndexes {
    return new TableIndexes(
      this.#all.map((index) => ({ ...index, tree: index.tree.clone() })),
      this.bytes,
    )
  }

  #find(index: string): TableIndex {
    return this.#all.find(({ name }) => name === index) as TableIndex
  }
}

const bytesOfItem = (by: IndexKey, key: string): number => 16 + estimateBytes(by) + estimateBytes(key)

const none: readonly IndexKey[] = []

export function emptyIndexes(functions: IndexFunctions): TableIndexes {
  const tree = (): Tree => new BTree(undefined, compareItems)
  return new TableIndexes(Object.entries(functions).map(([name, keyOf]) => ({ name, keyOf, tree: tree() })))
}

export function compareItems(a: IndexItem, b: IndexItem): number {
  if (a.by === b.by) return a.key < b.key ? -1 : a.key > b.key ? 1 : 0
  const typeA = typeof a.by
  const typeB = typeof b.by
  return (typeA === typeB ? a.by < b.by : typeA < typeB) ? -1 : 1
}

const isBelow = (item: IndexItem, end: IndexItem | undefined): boolean =>
  end !== undefined && compareItems(item, end) < 0

export const isInRange = (item: IndexItem, { from, below }: ItemRange): boolean =>
  !isBelow(item, from) && (below === undefined || isBelow(item, below))

function isEqual(a: readonly IndexKey[], b: readonly IndexKey[]): boolean {
  return a.length === b.length && a.every((key, at) => key === b[at])
}

function checkedKeys(index: string, returned: unknown): readonly IndexKey[] {
  if (returned === undefined) return none
  const keys = Array.isArray(returned) ? returned : [returned]
  for (const key of keys) {
    if (!isIndexKey(key)) {
      badOption(
        `The index '${index}' of a table returned ${messageOf(key)}. Return a string, number, bigint or boolean, an ` +
          'array of them, or undefined to leave the entry out',
      )
    }
  }
  return keys
}

/** NaN is not an index key. It has no place in any order, so its entry could not be found again. */
export function isIndexKey(key: unknown): key is IndexKey {
  const type = typeof key
  return (
    type === 'string' || type === 'bigint' || type === 'boolean' || (type === 'number' && !Number.isNaN(key))
  )
}
