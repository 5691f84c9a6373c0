// A list that the nodes send in pages, such as the locks or the jobs.

import type { Page } from '@quorate/client'
import type { ComponentChild, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { nodes } from '../group/group.ts'
import { useLastData, useLoader } from '../group/hooks.ts'
import type { Query } from '../group/requests.ts'
import { ErrorMessage } from './components.tsx'
import { formatNumber } from './format.ts'
import { Rows, type RowsProps } from './rows.tsx'

interface PagedRowsProps<Input, Item> extends Omit<RowsProps<Item>, 'items' | 'onEnd' | 'head'> {
  /** The list's name in the style sheet. The heading gets the class `NAME-row`. */
  readonly list: string

  readonly query: Query<Input, Page<Item>>

  /** The query's input, to which `limit` and `cursor` are added. */
  readonly input: NoInfer<Input>

  /** The list is fetched again whenever this value changes. */
  readonly refreshKey: number

  readonly columns: readonly ComponentChild[]
}

const pageSize = 100

/** Maximum `limit` that the nodes accept for a list. */
const limitMax = 1_000

/**
 * Fetches pages until it has `count` items or reaches the end. A page may be short or even empty, because
 * nodes interrupt long searches.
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
  refreshKey,
  columns,
  ...rowsProps
}: PagedRowsProps<Input, Item>): JSX.Element {
  const [limit, setLimit] = useState(pageSize)
  const pages = useLoader({ ...input, limit }, refreshKey, (firstInput, signal) =>
    readPages(query, firstInput, limit, signal),
  )

  const { data, error } = useLastData(pages)
  if (data === undefined) return <ErrorMessage error={error} />

  const { items, cursor } = data
  const hasMore = cursor !== null
  const loadMore = (): void => setLimit((previous) => Math.min(previous + pageSize, limitMax))

  return (
    <>
      <ErrorMessage error={error} />
      <Rows
        {...rowsProps}
        head={
          <span class={`${list}-row`}>
            {columns.map((column, index) => (
              <span key={index}>{column}</span>
            ))}
          </span>
        }
        items={items}
        onEnd={hasMore ? loadMore : undefined}
      />
      {hasMore && items.length >= limitMax && (
        <p class="hint">These are the first {formatNumber(items.length)}. Search to see others.</p>
      )}
    </>
  )
}
