// Pages of lists. A node keeps nothing between two pages: the client sends the cursor of one to get the next.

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
 * An item with the cursor that selects what comes after it. A search yields `undefined` for an item that it
 * skips. An entry that is `undefined` itself is a step without a cursor: the node may pause there, but the
 * page cannot end there.
 */
export type PageEntry<Item> = readonly [cursor: string, item: Item | undefined] | undefined

/**
 * Maximum total length of a page's items as JSON, in characters. A page with a single item may be longer. A
 * node does nothing else while it encodes a page, and the group may have to wait for the node.
 */
export const pageLengthMax = 1_000_000

/**
 * Yields the entries of a list after a cursor: see `Call.page`.
 *
 * @throws {TypeError} the list ignores the cursor
 */
export function* listAfter<Row, Item>(
  list: Iterable<PageEntry<Row>>,
  cursor: string | undefined,
  show: (row: Row, key: string) => Item | undefined,
): Iterable<PageEntry<Item>> {
  const rows = seekEntries(list instanceof Table ? list.range() : list, cursor)
  if (rows !== null) {
    for (const [next, row, key] of rows) yield [next, show(row as Row, key)]
  } else {
    for (const entry of list) {
      if (entry?.[1] !== undefined && entry[0] === cursor) throw new TypeError(ignoredCursor)
      yield entry && [entry[0], entry[1] === undefined ? undefined : show(entry[1], entry[0])]
    }
  }
}

const ignoredCursor =
  "The list of call.page must start after the cursor. Or return a table's range, prefix or where itself, and map its rows with the third argument"

/** Returns the first items that fit into a page, or those that `searchMs` suffices to find. */
export async function fillPage<Item>(
  entries: AsyncIterable<PageEntry<Item>>,
  limit: number,
): Promise<Page<Item>> {
  const endMs = performance.now() + searchMs
  const items: Item[] = []
  let cursor: string | null = null
  /** The cursor of a skipped row would reveal its key. */
  let cursorOfItem: string | null = null
  let length = 0
  for await (const entry of entries) {
    if (entry === undefined) continue
    const [next, item] = entry
    if (cursor !== null && performance.now() > endMs) return { items, cursor }
    if (item !== undefined) {
      length += JSON.stringify(plainJson.encode(item)).length
      if (items.length === limit || (length > pageLengthMax && items.length > 0)) {
        return { items, cursor: cursorOfItem }
      }
      items.push(item)
      cursorOfItem = next
    }
    cursor = next
  }
  return { items, cursor: null }
}

/**
 * Returns the values of a feed that names what has changed. If there are too many names, `null` stands for
 * all.
 */
export function reportNames(names: Iterable<string>): readonly (string[] | null)[] {
  const distinct = new Set<string>()
  for (const name of names) if (distinct.add(name).size > namesMax) return [null]
  return distinct.size === 0 ? [] : [[...distinct]]
}

const namesMax = 256
