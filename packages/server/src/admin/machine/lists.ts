// Searches in the tables, timers and effects of a machine. The node does nothing else meanwhile, so each
// search is limited in its work and in the size of its response.

import type { EffectInfo, MachineList, TableRow, TimerInfo } from '@quorate/client'
import type { IndexKey, Replica, Table } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'

export interface Search {
  /** Empty selects everything. */
  readonly search: string
  /** Maximum number of items. */
  readonly limit: number
}

export type AnyTable = Table<unknown, Record<string, IndexKey>>

/** Values and inputs are shortened to about this many characters. */
const lengthMax = 2_000
/** Maximum number of timers or effects that a search looks at. */
const examinedMax = 50_000
/** A search ends once it has decoded this many bytes of inputs. */
const decodedBytesMax = 1_000_000

/**
 * Returns the rows whose key starts with `search`. With an index, its keys count instead: see `findByIndex`.
 */
export function listRows(
  table: AnyTable,
  { index, search, limit }: Search & { readonly index?: string | undefined },
): MachineList<TableRow> {
  // An index can have several keys for one row.
  const rows = new Map<string, unknown>()
  let examined = 0
  for (const [key, value] of index === undefined ? table.prefix(search) : findByIndex(table, index, search)) {
    if (++examined > examinedMax || (rows.size === limit && !rows.has(key))) return showRows(rows, true)
    rows.set(key, value)
  }
  return showRows(rows, false)
}

const showRows = (rows: ReadonlyMap<string, unknown>, isCut: boolean): MachineList<TableRow> => ({
  items: [...rows].map(([key, value]) => ({ key, value: asJson(value, lengthMax) })),
  isCut,
})

/**
 * Yields the rows with a number or boolean that equals `search`, and then those with a string that starts
 * with it.
 */
function* findByIndex(table: AnyTable, index: string, search: string): Iterable<readonly [string, unknown]> {
  if (search === '') return yield* table.whereRange(index)
  if (/^-?\d+$/.test(search)) yield* table.where(index, BigInt(search))
  if (/^-?\d+(\.\d+)?$/.test(search)) yield* table.where(index, Number(search))
  if (search === 'true' || search === 'false') yield* table.where(index, search === 'true')
  yield* table.whereRange(index, { from: search, below: `${search}\uffff` })
}

/** Returns the timers whose key contains `search`, the next one first. */
export const listTimers = (replica: Replica, search: Search): MachineList<TimerInfo> =>
  listPending(replica.admin.timers(), search, ({ key, dueMs, cron, call: { name, input } }) => ({
    key,
    name,
    input: asJson(input, lengthMax),
    dueMs: Number.isFinite(dueMs) ? dueMs : null,
    cron,
  }))

/** Returns the effects whose key contains `search`, the oldest first. */
export const listEffects = (replica: Replica, search: Search): MachineList<EffectInfo> =>
  listPending(
    replica.admin.effects(),
    search,
    ({ key, call, labels, attempt, nodeid, dueMs, lastError }) => ({
      key,
      name: call.name,
      input: asJson(call.input, lengthMax),
      labels: [...labels],
      attempt,
      node: nodeid,
      dueMs,
      lastError,
    }),
  )

function listPending<Pending extends { readonly key: string; readonly bytes: number }, Item>(
  all: Iterable<Pending>,
  { search, limit }: Search,
  show: (pending: Pending) => Item,
): MachineList<Item> {
  const items: Item[] = []
  let examined = 0
  let decodedBytes = 0
  for (const pending of all) {
    if (++examined > examinedMax) return { items, isCut: true }
    if (!pending.key.includes(search)) continue
    if (items.length === limit || decodedBytes > decodedBytesMax) return { items, isCut: true }
    decodedBytes += pending.bytes
    items.push(show(pending))
  }
  return { items, isCut: false }
}
