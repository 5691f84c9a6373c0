// A list that the nodes send in pages, such as the locks or the jobs.

import type { ComponentChild, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { Problem } from './components.tsx'
import { number } from './format.ts'
import { read, useLastAnswer } from './group.ts'
import { Rows, type RowsProps } from './rows.tsx'

interface PagedRowsProps<Item> extends Omit<RowsProps<Item>, 'items' | 'onEnd' | 'head'> {
  /** Path of the list. The answer has the items in a property with the same name. */
  readonly list: string
  /** Parameters that select the items. Empty ones are left out. */
  readonly query: Readonly<Record<string, string>>
  /** Grows when something has changed. */
  readonly news: number
  readonly columns: readonly ComponentChild[]
}

interface Page<Item> {
  readonly items: readonly Item[]
  /** Parameters of the request for the next page; `null` after the last one. */
  readonly next: string | null
}

const pageSize = 100
/** Highest `limit` that the nodes accept for a list. */
const listedMax = 1_000

/**
 * Requests pages until there are as many items as the `limit` in the path. One page can have fewer, or none,
 * because a node interrupts long searches.
 */
async function readPages<Item>(path: string, signal: AbortSignal): Promise<Page<Item>> {
  const [list = '', query] = path.split('?')
  const limit = Number(new URLSearchParams(query).get('limit'))
  const items: Item[] = []
  for (let next = ''; ; ) {
    const page = await read<Readonly<Record<string, unknown>>>(path + next, signal)
    items.push(...(page[list] as readonly Item[]))
    // Besides the list, the answer has the field `before` or `after`. It says where the next page begins.
    const [name = '', value] = Object.entries(page).find(([each]) => each !== list) ?? []
    if (value === null) return { items, next: null }
    next = `&${name}=${encodeURIComponent(`${value}`)}`
    if (items.length >= limit) return { items, next }
  }
}

/** Loads more items when the user scrolls to the end. */
export function PagedRows<Item>({ list, query, news, columns, ...rows }: PagedRowsProps<Item>): JSX.Element {
  const [limit, setLimit] = useState(pageSize)
  const given = Object.entries(query).filter(([, value]) => value !== '')
  const search = new URLSearchParams([...given, ['limit', `${limit}`]])
  const { data, error } = useLastAnswer<Page<Item>>(`${list}?${search}`, news, readPages)
  if (data === undefined) return <Problem error={error} />
  const { items, next } = data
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
