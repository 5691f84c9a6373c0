// Continues an iteration over a table after a cursor, even in a later state, and on another replica.

import { badOption, QuorateError } from '../../errors.ts'
import { compareItems, type IndexBounds, type IndexItem, type IndexKey } from './table-indexes.ts'
import type { Bounds, TableTree } from './table-tree.ts'

/** The entries that a call of `range`, `prefix` or `where` has selected. */
export type Scan = { readonly tree: TableTree; readonly path: string; readonly limit: number | undefined } & (
  | { readonly index: null; readonly bounds: Bounds }
  | { readonly index: string; readonly bounds: IndexBounds }
)

/** The property under which an iterator of a table has its `Scan`. */
export const scanProperty: unique symbol = Symbol('scan')

/** An entry of a table, with the cursor that selects the entries after it. */
export type CursorEntry = readonly [cursor: string, value: unknown, key: string]

/**
 * Returns those entries of a table's iterator that come after a cursor; `null` for any other iterator. No
 * cursor leads out of the iterator's range.
 *
 * @param cursor `undefined` selects all entries
 * @throws {QuorateError} `InvalidInput`: the cursor is malformed; `BadOption`: the iterator has a `limit`
 */
export function seekEntries(iterator: object, cursor: string | undefined): Iterable<CursorEntry> | null {
  const scan = findScan(iterator)
  if (scan === undefined) return null
  if (scan.limit !== undefined) badOption('The entries for a page cannot have a limit. Remove this option')
  return seekScan(scan, cursor)
}

export const findScan = (value: unknown): Scan | undefined =>
  (value as { readonly [scanProperty]?: Scan } | null | undefined)?.[scanProperty]

export function seekScan(scan: Scan, cursor: string | undefined): Iterable<CursorEntry> {
  if (scan.index === null) return seekKeys(scan.tree, scan.bounds, cursor)
  return seekItems(scan.tree, scan.index, scan.bounds, cursor === undefined ? undefined : parseItem(cursor))
}

function* seekKeys(tree: TableTree, { from, below, reverse }: Bounds, last?: string): Iterable<CursorEntry> {
  if (last !== undefined && reverse && (below === undefined || last < below)) below = last
  if (last !== undefined && !reverse && (from === undefined || last >= from)) from = `${last}\0`
  for (const [key, value] of tree.pairs({ from, below, reverse })) yield [key, value, key]
}

function* seekItems(
  tree: TableTree,
  index: string,
  { from, below, reverse }: IndexBounds,
  last?: IndexItem,
): Iterable<CursorEntry> {
  if (last && reverse && (below === undefined || compareItems(last, below) < 0)) below = last
  if (last && !reverse && (from === undefined || compareItems(last, from) >= 0)) {
    from = { by: last.by, key: `${last.key}\0` }
  }
  for (const item of tree.indexItems(index, { from, below, reverse })) {
    yield [formatItem(item), tree.get(item.key), item.key]
  }
}

const formatItem = ({ by, key }: IndexItem): string => `${typeof by}:${key.length}:${key}${by}`

function parseItem(cursor: string): IndexItem {
  const [, type, length, rest = ''] = /^(\w+):(\d{1,4}):(.*)$/s.exec(cursor) ?? []
  const by = parseIndexKey(type, rest.slice(Number(length)))
  if (by !== undefined) return { by, key: rest.slice(0, Number(length)) }
  throw new QuorateError('InvalidInput', 'The cursor must be one that a page of this list has returned', {
    outcome: 'unapplied',
  })
}

function parseIndexKey(type: string | undefined, text: string): IndexKey | undefined {
  if (type === 'string') return text
  if (type === 'boolean') return text === 'true'
  if (type === 'bigint' && /^-?\d+$/.test(text)) return BigInt(text)
  return type === 'number' && !Number.isNaN(Number(text)) ? Number(text) : undefined
}
