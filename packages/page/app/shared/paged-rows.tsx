// A list that the nodes send in pages, such as the locks or the jobs.

import type { Page } from '@quorate/client'
import type { ComponentChild, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { nodes, useLast, useLoaded } from '../group/group.ts'
import type { Query } from '../group/requests.ts'
import { Problem } from './components.tsx'
import { number } from './format.ts'
import { Rows, type RowsProps } from './rows.tsx'

interface PagedRowsProps<Input, Item> extends Omit<RowsProps<Item>, 'items' | 'onEnd' | 'head'> {
  /** Name of the list in the style sheet. */
  readonly list: string
  readonly query: Query<Input, Page<Item>>
  /** The list adds `limit` and `cursor`. */
  readonly input: NoInfer<Input>
  /** Grows when something has changed. */
  readonly news: number
  readonly columns: readonly ComponentChild[]
}

const pageSize = 100
/** Maximum `limit` that the nodes accept for a list. */
const listedMax = 1_000

/**
 * Requests pages until there are `count` items. One page can have fewer, or none, because a node interrupts
 * long searches.
 */
export async function readPages<Input, Item>(
  query: Query<Input, Page<Item>>,
  input: NoInfer<Input>,
  count: number,
  signal: AbortSignal,
): Promise<Page<Item>> {
  let { items, cursor } = await nodes.query(query, input, signal)
  while (cursor !== null && items.length < count) {
    const page: Page<Item> = await nodes.query(query, { ...input, cursor }, signal)
    items = [...items, ...page.items]
    cursor = page.cursor
  }
  return { items, cursor }
}

/** Loads more items when the user scrolls to the end. */
export function PagedRows<Input, Item>({
  list,
  query,
  input,
  news,
  columns,
  ...rows
}: PagedRowsProps<Input, Item>): JSX.Element {
  const [limit, setLimit] = useState(pageSize)
  const pages = useLoaded({ ...input, limit }, news, (first, signal) =>
    readPages(query, first, limit, signal),
  )
  const { data, error } = useLast(pages)
  if (data === undefined) return <Problem error={error} />
  const { items, cursor: next } = data
  return (
    <>
      <Problem error={error} />
      <Rows
        {...rows}
        head={
          <span class={`${list}-row`}>
            {columns.map((column, place) => (
              <span key={place}>{column}</span>
            ))}
          </span>
        }
        items={items}
        onEnd={next !== null ? () => setLimit((before) => Math.min(before + pageSize, listedMax)) : undefined}
      />
      {next !== null && items.length >= listedMax && (
        <p class="hint">These are the first {number(items.length)}. Search to see others.</p>
      )}
    </>
  )
}
