// Pagination for tables. A cursor is a string that identifies the last entry returned: its key or, when
// iterating over an index, its index item. Because a cursor refers to nothing in memory, the iteration can
// resume in a later state and on another replica.

import { badOption, QuorateError } from '../../errors.ts'
import { keyAfter } from '../data/sorted-tree.ts'
import {
  type IndexBounds,
  type IndexItem,
  type IndexKey,
  meetsLowerBound,
  meetsUpperBound,
} from './table-indexes.ts'
import type { Bounds, TableTree } from './table-tree.ts'

/** A range of the table's own keys, or a range of one of its indexes. */
export type RowRange =
  { readonly index: null; readonly bounds: Bounds } | { readonly index: string; readonly bounds: IndexBounds }

/** Describes the entries that a call to `range`, `prefix`, `where` or `whereRange` selected. */
export type Scan = RowRange & {
  readonly tree: TableTree
  readonly path: string
  readonly limit: number | undefined
}

/** The property in which a table's iterator carries its `Scan`. */
export const scanProperty: unique symbol = Symbol('scan')

/** An entry of a table, with the cursor that resumes after it. */
export type CursorEntry = readonly [cursor: string, value: unknown, key: string]

/**
 * Returns the entries of a table's iterator that come after a cursor, or `null` for any other iterator. A
 * cursor can only narrow the iterator's range, never widen it.
 *
 * @param cursor `undefined` selects all entries
 * @throws {QuorateError} `InvalidInput` if the cursor is malformed; `BadOption` if the iterator has a `limit`
 */
export function seekEntries(iterator: object, cursor: string | undefined): Iterable<CursorEntry> | null {
  const scan = findScan(iterator)
  if (scan === undefined) return null

  if (scan.limit !== undefined) badOption('A paginated query must not set `limit`. Remove this option')
  return seekScan(scan, cursor)
}

/** Returns the scan behind a table's iterator, or `undefined` for any other value. */
export function findScan(value: unknown): Scan | undefined {
  const iterator = value as { readonly [scanProperty]?: Scan } | null | undefined
  return iterator?.[scanProperty]
}

/** Returns the entries of a scan that come after a cursor, ignoring the scan's `limit`. */
export function seekScan(scan: Scan, cursor: string | undefined): Iterable<CursorEntry> {
  if (scan.index === null) {
    const bounds = cursor === undefined ? scan.bounds : boundsAfterKey(scan.bounds, cursor)
    return iterateByKey(scan.tree, bounds)
  }

  const bounds = cursor === undefined ? scan.bounds : boundsAfterItem(scan.bounds, parseIndexCursor(cursor))
  return iterateByIndex(scan.tree, scan.index, bounds)
}

function boundsAfterKey(bounds: Bounds, lastKey: string): Bounds {
  const { from, below, reverse } = bounds

  if (reverse) {
    const narrowsRange = below === undefined || lastKey < below
    return narrowsRange ? { from, below: lastKey, reverse } : bounds
  }

  const narrowsRange = from === undefined || lastKey >= from
  return narrowsRange ? { from: keyAfter(lastKey), below, reverse } : bounds
}

function boundsAfterItem(bounds: IndexBounds, lastItem: IndexItem): IndexBounds {
  const { from, below, reverse } = bounds

  if (reverse) {
    return meetsUpperBound(lastItem, below) ? { from, below: lastItem, reverse } : bounds
  }

  const nextItem = { indexKey: lastItem.indexKey, key: keyAfter(lastItem.key) }
  return meetsLowerBound(lastItem, from) ? { from: nextItem, below, reverse } : bounds
}

function* iterateByKey(tree: TableTree, bounds: Bounds): Iterable<CursorEntry> {
  for (const [key, value] of tree.pairs(bounds)) yield [key, value, key]
}

function* iterateByIndex(tree: TableTree, index: string, bounds: IndexBounds): Iterable<CursorEntry> {
  for (const item of tree.indexItems(index, bounds)) {
    yield [formatIndexCursor(item), tree.get(item.key), item.key]
  }
}

/**
 * Both keys may contain any character, so a length tells them apart. For example, the entry `job` with the
 * index key 42 has the cursor `number:3:job42`.
 */
function formatIndexCursor({ indexKey, key }: IndexItem): string {
  return `${typeof indexKey}:${key.length}:${key}${indexKey}`
}

function parseIndexCursor(cursor: string): IndexItem {
  const match = /^(\w+):(\d{1,4}):(.*)$/s.exec(cursor)
  if (match === null) throw invalidCursorError()

  const [, type, keyLength, bothKeys = ''] = match
  const key = bothKeys.slice(0, Number(keyLength))
  const indexKey = parseIndexKey(type, bothKeys.slice(key.length))
  if (indexKey === undefined) throw invalidCursorError()

  return { indexKey, key }
}

function parseIndexKey(type: string | undefined, text: string): IndexKey | undefined {
  if (type === 'string') return text
  if (type === 'boolean') return text === 'true'
  if (type === 'bigint' && /^-?\d+$/.test(text)) return BigInt(text)
  if (type === 'number' && !Number.isNaN(Number(text))) return Number(text)
  return undefined
}

function invalidCursorError(): QuorateError {
  const message = 'The cursor must come from a previous page of this list'
  return new QuorateError('InvalidInput', message, { outcome: 'unapplied' })
}
