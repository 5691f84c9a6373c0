// A reference model for `Table`: a plain Map that is sorted on every access. Both implement `Rows`, so that a
// test can run the same operations on each and compare the results.

import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import type { TableRange } from './table.ts'
import type { IndexKey } from './table-indexes.ts'

interface ScanOptions {
  readonly reverse?: boolean | undefined
  readonly limit?: number | undefined
}

interface IndexItem<Value> {
  readonly indexKey: IndexKey
  readonly entry: [string, Value]
}

/** The methods of a table, without `readonly` for its values. */
export interface Rows<Value> {
  readonly size: number
  has(key: string): boolean
  get(key: string): Value | undefined
  set(key: string, value: Value): unknown
  update(key: string, change: (value: Value) => Value | undefined): Value | undefined
  delete(key: string): boolean
  clear(): void
  toJSON(): readonly (readonly [string, Value])[]
  first(): [string, Value] | undefined
  last(): [string, Value] | undefined
  range(range?: TableRange): Iterable<[string, Value]>
  count(range: Pick<TableRange, 'from' | 'below'>): number
  prefix(prefix: string, options?: { reverse?: boolean; limit?: number }): Iterable<[string, Value]>
}

/** The methods of a table that find entries by an index. They accept any string as the index's name. */
export interface Indexed<Value> {
  whereRange(index: string, range?: TableRange<IndexKey>): Iterable<[string, Value]>
  where(index: string, key: IndexKey, options: { reverse: boolean; limit: number }): Iterable<[string, Value]>
}

/** For each index, a function that returns the keys under which a value is listed. */
export type NaiveIndexes<Value> = Readonly<
  Record<string, (value: Value) => IndexKey | readonly IndexKey[] | undefined>
>

export class NaiveTable<Value> implements Rows<Value>, Indexed<Value> {
  readonly #map: Map<string, Value>
  readonly #indexes: NaiveIndexes<Value>

  constructor(map: Map<string, Value>, indexes: NaiveIndexes<Value> = {}) {
    this.#map = map
    this.#indexes = indexes
  }

  get size(): number {
    return this.#map.size
  }

  has(key: string): boolean {
    return this.#map.has(key)
  }

  get(key: string): Value | undefined {
    return this.#map.get(key)
  }

  set(key: string, value: Value): void {
    // The keys are not needed yet, but an index function that throws must fail the write, as in a real table.
    for (const computeKeys of Object.values(this.#indexes)) computeKeys(value)

    this.#map.set(key, clone(value))
  }

  update(key: string, change: (value: Value) => Value | undefined): Value | undefined {
    if (!this.has(key)) return undefined

    const draft = clone(this.get(key) as Value)
    this.set(key, change(draft) ?? draft)
    return this.get(key)
  }

  delete(key: string): boolean {
    return this.#map.delete(key)
  }

  clear(): void {
    this.#map.clear()
  }

  toJSON(): [string, Value][] {
    return this.#sorted()
  }

  first(): [string, Value] | undefined {
    return this.#sorted()[0]
  }

  last(): [string, Value] | undefined {
    return this.#sorted().at(-1)
  }

  range({ from = '', below, ...options }: TableRange = {}): Iterable<[string, Value]> {
    const matches = this.#sorted().filter(([key]) => key >= from && (below === undefined || key < below))
    return orderAndLimit(matches, options)
  }

  count(range: TableRange): number {
    return [...this.range(range)].length
  }

  prefix(prefix: string, options: ScanOptions = {}): Iterable<[string, Value]> {
    const matches = this.#sorted().filter(([key]) => key.startsWith(prefix))
    return orderAndLimit(matches, options)
  }

  where(index: string, key: IndexKey, options: ScanOptions): Iterable<[string, Value]> {
    const matches = this.#buildIndex(index).filter(({ indexKey }) => indexKey === key)
    return orderAndLimit(matches, options).map(({ entry }) => entry)
  }

  whereRange(
    index: string,
    { from, below, ...options }: TableRange<IndexKey> = {},
  ): Iterable<[string, Value]> {
    const matches = this.#buildIndex(index).filter(
      ({ indexKey }) =>
        (from === undefined || compareKeys(indexKey, from) >= 0) &&
        (below === undefined || compareKeys(indexKey, below) < 0),
    )
    return orderAndLimit(matches, options).map(({ entry }) => entry)
  }

  /** Builds an index from scratch. The sort is stable, so items with equal index keys stay in table order. */
  #buildIndex(index: string): IndexItem<Value>[] {
    const items = this.#sorted().flatMap((entry) => {
      const [, value] = entry
      const keyOrKeys = this.#indexes[index]?.(value) ?? []
      const distinctKeys = new Set([keyOrKeys].flat() as IndexKey[])
      return [...distinctKeys].map((indexKey) => ({ indexKey, entry }))
    })

    return items.sort((a, b) => compareKeys(a.indexKey, b.indexKey))
  }

  #sorted(): [string, Value][] {
    return [...this.#map].sort(([a], [b]) => (a < b ? -1 : 1))
  }
}

function clone<Value>(value: Value): Value {
  return decode(encode(value)) as Value
}

function orderAndLimit<Item>(items: Item[], { reverse, limit }: ScanOptions): Item[] {
  const ordered = reverse ? items.toReversed() : items
  return ordered.slice(0, limit)
}

/** Orders keys by the name of their type first, and then by value. */
function compareKeys(a: IndexKey, b: IndexKey): number {
  if (typeof a !== typeof b) return typeof a < typeof b ? -1 : 1
  if (a < b) return -1
  return a > b ? 1 : 0
}
