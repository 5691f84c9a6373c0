// Pages of lists that are sorted by name.

import type { TableRange } from '@quorate/core'
import { type Scope, stale } from '@quorate/server'
import { z } from 'zod'
import { nameLengthMax } from '../../machine/rejections.ts'

const limit = z.coerce.number().int().min(1).max(1_000).default(100)

/** Selects a page of a list, which is sorted by name. */
export const pageQuery = stale.extend({
  prefix: z.string().max(nameLengthMax).default(''),
  after: z.string().max(nameLengthMax).optional().describe('The last name of the previous page'),
  limit,
})

/** Selects a page of the audit. */
export const auditQuery = stale.extend({
  after: z.coerce
    .number()
    .int()
    .min(0)
    .default(0)
    .describe('The `number` of the last record on the previous page'),
  limit,
})

export interface Page<Entry> {
  readonly entries: readonly Entry[]
  /** Name after which the next page begins, or `null` on the last page. */
  readonly after: string | null
}

/** Returns the page of a table that the query asks for, within the names that the client may use. */
export function pageOf<Entry extends readonly [name: string, item: unknown]>(
  scope: Scope,
  table: { range(range: TableRange): Iterable<Entry> },
  query: z.infer<typeof pageQuery>,
): Page<Entry> {
  const entries: Entry[] = []
  for (const entry of scope.list(table, query))
    if (entries.push(entry) === query.limit) return { entries, after: entry[0] }
  return { entries, after: null }
}
