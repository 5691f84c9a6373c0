// A naive model of a table: a Map that is sorted at each access. Table and model share the interface `Rows`.

import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import type { TableRange } from './table.ts'
import type { IndexKey } from './table-indexes.ts'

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
  prefix(prefix: string, part?: { reverse?: boolean; limit?: number }): Iterable<[string, Value]>
}

/** The methods of a table that find entries by an index. They accept any string as the index's name. */
export interface Indexed<Value> {
  whereRange(index: string, range?: TableRange<IndexKey>): Iterable<[string, Value]>
  where(index: string, key: IndexKey, part: { reverse: boolean; limit: number }): Iterable<[string, Value]>
}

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
    for (const keyOf of Object.values(this.#indexes)) keyOf(value)
    this.#map.set(key, decode(encode(value)) as Value)
  }

  update(key: string, change: (value: Value) => Value | undefined): Value | undefined {
    if (!this.has(key)) return undefined

    const draft = decode(encode(this.get(key))) as Value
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

  range({ from = '', below, reverse = false, limit }: TableRange = {}): Iterable<[string, Value]> {
    const matches = this.#sorted().filter(([key]) => key >= from && (below === undefined || key < below))
    return (reverse ? matches.reverse() : matches).slice(0, limit)
  }

  count(range: TableRange): number {
    return [...this.range(range)].length
  }

  prefix(
    prefix: string,
    { reverse = false, limit }: { reverse?: boolean; limit?: number } = {},
  ): Iterable<[string, Value]> {
    const matches = this.#sorted().filter(([key]) => key.startsWith(prefix))
    return (reverse ? matches.reverse() : matches).slice(0, limit)
  }

  where(
    index: string,
    key: IndexKey,
    { reverse, limit }: { reverse: boolean; limit: number },
  ): Iterable<[string, Value]> {
    const matches = this.#items(index).filter(([indexKey]) => indexKey === key)
    return (reverse ? matches.reverse() : matches).slice(0, limit).map(([, entry]) => entry)
  }

  whereRange(
    index: string,
    { from, below, reverse, limit }: TableRange<IndexKey> = {},
  ): Iterable<[string, Value]> {
    const matches = this.#items(index).filter(
      ([indexKey]) =>
        (from === undefined || compareKeys(indexKey, from) >= 0) &&
        (below === undefined || compareKeys(indexKey, below) < 0),
    )
    return (reverse ? matches.reverse() : matches).slice(0, limit).map(([, entry]) => entry)
  }

  /** Returns each index key with its entry, in order. */
  #items(index: string): [IndexKey, [string, Value]][] {
    const items = this.#sorted().flatMap((entry): [IndexKey, [string, Value]][] => {
      const keys = this.#indexes[index]?.(entry[1]) ?? []
      return [...new Set([keys].flat() as IndexKey[])].map((indexKey) => [indexKey, entry])
    })
    return items.sort(([a], [b]) => compareKeys(a, b))
  }

  #sorted(): [string, Value][] {
    return [...this.#map].sort(([a], [b]) => (a < b ? -1 : 1))
  }
}

function compareKeys(a: IndexKey, b: IndexKey): number {
  if (typeof a !== typeof b) return typeof a < typeof b ? -1 : 1
  if (a < b) return -1
  return a > b ? 1 : 0
}
