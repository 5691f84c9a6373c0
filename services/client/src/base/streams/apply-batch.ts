// Computes the next result of a live value from a batch of updates. A value or row that did not change keeps
// its object identity, even when the watch starts over and sends everything again.

import type { Codec } from '../values.ts'
import { SortedRows } from './sorted-rows.ts'
import { type Batch, type Change, isTableBatch } from './watches.ts'

/** Returns the result after `batch`, without modifying `previous`. */
export function applyBatch(previous: unknown, batch: Batch, codec: Codec): unknown {
  if (isTableBatch(batch)) {
    const rows = previous instanceof SortedRows ? previous : SortedRows.empty
    return applyRowChanges(rows, batch, codec)
  }

  const lastItem = batch.items.at(-1)
  if (lastItem === undefined) return previous

  const isFeedItem = lastItem.name === 'item'
  return isFeedItem ? lastItem.data : reuseIfEqual(previous, lastItem.data, codec)
}

function applyRowChanges(rows: SortedRows, batch: Batch, codec: Codec): SortedRows {
  const changes = new Map<string, unknown>()

  // A batch with the whole table deletes every row that it does not mention.
  if (batch.isWhole) {
    for (const key of rows.keys()) changes.set(key, undefined)
  }

  for (const item of batch.items) {
    const { key, after } = item.data as Change
    const before = rows.get(key)
    const isUpdate = before !== undefined && after !== undefined
    changes.set(key, isUpdate ? reuseIfEqual(before, after, codec) : after)
  }

  return rows.with(changes)
}

function reuseIfEqual(oldValue: unknown, newValue: unknown, codec: Codec): unknown {
  const oldJson = JSON.stringify(codec.encode(oldValue))
  const newJson = JSON.stringify(codec.encode(newValue))
  return oldJson === newJson ? oldValue : newValue
}
