// Searches a machine's tables, timers and effects.
//
// A search runs synchronously and blocks the node, so both its work and the size of its result are bounded.
// When it reaches a bound, it returns the matches so far and sets `isCut`.

import type { EffectInfo, MachineList, TableRow, TimerInfo } from '@quorate/client'
import type { IndexKey, Replica, Table } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'

export interface SearchOptions {
  /** The string to look for. An empty string matches everything. */
  readonly search: string

  /** Maximum number of items to return. */
  readonly limit: number
}

export type AnyTable = Table<unknown, Record<string, IndexKey>>

/** A timer that has yet to fire, or an effect that has yet to finish. */
interface PendingWork {
  readonly key: string
  readonly bytes: number
}

/** Values and inputs are truncated to about this many characters. */
const valueLengthMax = 2_000

/** Maximum number of rows, timers or effects that one search examines. */
const examinedMax = 50_000

/** A search stops once it has decoded this many bytes of input. */
const decodedBytesMax = 1_000_000

const integerPattern = /^-?\d+$/
const decimalPattern = /^-?\d+(\.\d+)?$/

/** Returns the rows whose key starts with `search`. If `index` is set, searches that index's keys instead. */
export function listRows(
  table: AnyTable,
  { index, search, limit }: SearchOptions & { readonly index?: string | undefined },
): MachineList<TableRow> {
  const matches = index === undefined ? table.prefix(search) : findByIndex(table, index, search)

  // The map removes duplicates, which occur when a row has several keys in the index.
  const rows = new Map<string, unknown>()
  let examined = 0

  for (const [key, value] of matches) {
    examined += 1
    const exceedsLimit = rows.size === limit && !rows.has(key)
    if (examined > examinedMax || exceedsLimit) return { items: formatRows(rows), isCut: true }

    rows.set(key, value)
  }

  return { items: formatRows(rows), isCut: false }
}

function formatRows(rows: ReadonlyMap<string, unknown>): TableRow[] {
  return [...rows].map(([key, value]) => ({ key, value: asJson(value, valueLengthMax) }))
}

/**
 * Yields the rows whose index key matches `search`. Keys can have several types, so this tries each one that
 * `search` could stand for: first numbers and booleans, which must be equal, then strings, by prefix.
 */
function* findByIndex(table: AnyTable, index: string, search: string): Iterable<readonly [string, unknown]> {
  if (search === '') {
    yield* table.whereRange(index)
    return
  }

  if (integerPattern.test(search)) yield* table.where(index, BigInt(search))
  if (decimalPattern.test(search)) yield* table.where(index, Number(search))
  if (search === 'true' || search === 'false') yield* table.where(index, search === 'true')
  yield* table.whereRange(index, { from: search, below: `${search}\uffff` })
}

/** Returns the timers whose key contains the search string, soonest first. */
export function listTimers(replica: Replica, options: SearchOptions): MachineList<TimerInfo> {
  return searchPending(replica.admin.timers(), options, ({ key, dueMs, cron, call }) => ({
    key,
    name: call.name,
    input: asJson(call.input, valueLengthMax),
    dueMs: Number.isFinite(dueMs) ? dueMs : null,
    cron,
  }))
}

/** Returns the effects whose key contains the search string, oldest first. */
export function listEffects(replica: Replica, options: SearchOptions): MachineList<EffectInfo> {
  const effects = replica.admin.effects()

  return searchPending(
    effects,
    options,
    ({ key, call, labels, attempt, nodeid, startedMs, dueMs, lastError }) => ({
      key,
      name: call.name,
      input: asJson(call.input, valueLengthMax),
      labels: [...labels],
      attempt,
      node: nodeid,
      startedMs,
      dueMs,
      lastError,
    }),
  )
}

function searchPending<Pending extends PendingWork, Item>(
  candidates: Iterable<Pending>,
  { search, limit }: SearchOptions,
  toItem: (pending: Pending) => Item,
): MachineList<Item> {
  const lowerCaseSearch = search.toLowerCase()
  const items: Item[] = []
  let examined = 0
  let decodedBytes = 0

  for (const candidate of candidates) {
    examined += 1
    if (examined > examinedMax) return { items, isCut: true }
    if (!candidate.key.toLowerCase().includes(lowerCaseSearch)) continue

    const isFull = items.length === limit || decodedBytes > decodedBytesMax
    if (isFull) return { items, isCut: true }

    decodedBytes += candidate.bytes
    items.push(toItem(candidate))
  }

  return { items, isCut: false }
}
