// A list that the nodes send in pages, such as the locks or the jobs.

import type { Page } from '@quorate/client'
import type { ComponentChild, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { Problem } from './components.tsx'
import { number } from './format.ts'
import { read, useLastResponse } from './group.ts'
import { Rows, type RowsProps } from './rows.tsx'

interface PagedRowsProps<Item> extends Omit<RowsProps<Item>, 'items' | 'onEnd' | 'head'> {
  /** Name of the list in the style sheet. */
  readonly list: string
  /** Returns the target of the query for one page. */
  readonly target: (page: { readonly limit: number; readonly cursor?: string }) => string
  /** Grows when something has changed. */
  readonly news: number
  readonly columns: readonly ComponentChild[]
}

const pageSize = 100
/** Maximum `limit` that the nodes accept for a list. */
const listedMax = 1_000

/** Requests pages until there are `limit` items. One page can have fewer, or none, because a node interrupts long searches. */
export async function readPages<Item>(
  target: PagedRowsProps<Item>['target'],
  limit: number,
  signal: AbortSignal,
): Promise<Page<Item>> {
  let { items, cursor } = await read<Page<Item>>(target({ limit }), signal)
  while (cursor !== null && items.length < limit) {
    const page = await read<Page<Item>>(target({ limit, cursor }), signal)
    items = [...items, ...page.items]
    cursor = page.cursor
  }
  return { items, cursor }
}

/** Loads more items when the user scrolls to the end. */
export function PagedRows<Item>({ list, target, news, columns, ...rows }: PagedRowsProps<Item>): JSX.Element {
  const [limit, setLimit] = useState(pageSize)
  const { data, error } = useLastResponse(target({ limit }), news, (_, signal) =>
    readPages<Item>(target, limit, signal),
  )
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
