// Cursor-based pagination. A node keeps no state between pages, because the client sends the cursor of one
// page to get the next.

import type { Page } from '@quorate/client'
import { plainJson } from '@quorate/client/internal'
import { Table } from '@quorate/core'
import { seekEntries } from '@quorate/core/internal/tools'
import { z } from 'zod'
import { searchMs } from '../overload/limits.ts'

/** The fields of an input that select a page. */
export const pageFields: {
  readonly cursor: z.ZodOptional<z.ZodString>
  readonly limit: z.ZodDefault<z.ZodInt>
} = {
  cursor: z.string().optional().describe('Cursor of the previous page. Default: the first page'),
  limit: z.int().min(1).max(1_000).default(100).describe('Maximum number of items. A page may have fewer'),
}

/** The parsed `pageFields`. */
export interface PageInput {
  readonly cursor?: string | undefined
  readonly limit: number
}

/** Returns the schema of a page. */
export const pageOf = <Item extends z.ZodType>(
  item: Item,
): z.ZodObject<{ items: z.ZodArray<Item>; cursor: z.ZodNullable<z.ZodString> }> =>
  z.object({
    items: z.array(item),
    cursor: z.string().nullable().describe('Selects the next page; `null` on the last one'),
  })

/**
 * An item, with the cursor that resumes the list after it. The item is `undefined` if a search skips it. An
 * entry that is itself `undefined` marks a point where the node may pause, but where the page cannot end
 * because there is no cursor.
 */
export type PageEntry<Item> = readonly [cursor: string, item: Item | undefined] | undefined

/**
 * Maximum total length of a page's items as JSON, in characters, unless the page has only one item. Encoding
 * a page blocks the node, which in turn can hold up the group.
 */
export const pageLengthMax = 1_000_000

/**
 * Yields the entries of a list after a cursor: see `Call.page`.
 *
 * @throws {TypeError} if the list ignores the cursor
 */
export function* listAfter<Row, Item>(
  list: Iterable<PageEntry<Row>>,
  cursor: string | undefined,
  show: (row: Row, key: string) => Item | undefined,
): Iterable<PageEntry<Item>> {
  // The rows of a table can seek directly to the cursor.
  const rows = seekEntries(list instanceof Table ? list.range() : list, cursor)
  if (rows !== null) {
    for (const [rowCursor, row, key] of rows) yield [rowCursor, show(row as Row, key)]
    return
  }

  // Any other list must already start after the cursor.
  for (const entry of list) {
    if (entry === undefined) {
      yield undefined
      continue
    }

    const [key, row] = entry
    if (row !== undefined && key === cursor) throw new TypeError(ignoredCursorMessage)
    yield [key, row === undefined ? undefined : show(row, key)]
  }
}

const ignoredCursorMessage =
  "The list of call.page must start after the cursor. Or return a table's range, prefix or where itself, and map its rows with the third argument"

/**
 * Collects items until the page is full, the entries run out, or `searchMs` has passed. It yields wherever it
 * may be paused.
 */
export function* fillPage<Item>(
  entries: Iterable<PageEntry<Item>>,
  limit: number,
): Generator<void, Page<Item>> {
  const endMs = performance.now() + searchMs
  const items: Item[] = []
  let lastEntryCursor: string | null = null
  let lastItemCursor: string | null = null
  let jsonLength = 0

  for (const entry of entries) {
    yield
    if (entry === undefined) continue

    const [cursor, item] = entry
    if (lastEntryCursor !== null && performance.now() > endMs) return { items, cursor: lastEntryCursor }

    lastEntryCursor = cursor
    if (item === undefined) continue

    jsonLength += JSON.stringify(plainJson.encode(item)).length
    const isFull = items.length === limit || (jsonLength > pageLengthMax && items.length > 0)

    // A full page ends at its last item, because the cursor of a skipped row would reveal that row's key.
    if (isFull) return { items, cursor: lastItemCursor }

    items.push(item)
    lastItemCursor = cursor
  }

  return { items, cursor: null }
}

const reportedNamesMax = 256

/**
 * Builds the result of a feed that reports which names changed. It is empty if none did, and otherwise holds
 * one value: the distinct names, or `null` for "everything" if there are too many.
 */
export function reportNames(names: Iterable<string>): readonly (string[] | null)[] {
  const distinct = new Set<string>()
  for (const name of names) {
    distinct.add(name)
    if (distinct.size > reportedNamesMax) return [null]
  }

  return distinct.size === 0 ? [] : [[...distinct]]
}
