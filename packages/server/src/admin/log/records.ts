// Converts an entry of the log to records for readers: one for each command, timer, outcome of an effect,
// membership change and upgrade.

import type { LogRecord } from '@quorate/client'
import type { HistoryEntry, HistoryRecord } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'

/** Inputs and results are shortened to this many characters. */
const lengthMax = 2_000

const shown = (value: unknown): unknown => (value === undefined ? null : asJson(value, lengthMax))

/** @param select returns whether a record is wanted. It gets the record with its whole input */
export function recordsOf(
  { index, timeOfDayMs, records }: HistoryEntry,
  select: (record: HistoryRecord) => boolean = () => true,
): LogRecord[] {
  return records.flatMap((record, place) => {
    if (!select(record)) return []
    const { kind, part, name, input, origin, outcome } = record
    return [
      {
        index,
        place,
        timeMs: timeOfDayMs,
        kind,
        node: origin?.nodeid ?? null,
        service: part,
        name,
        input: shown(input),
        outcome: outcome.status,
        detail: detailOf(outcome),
      },
    ]
  })
}

function detailOf(outcome: HistoryRecord['outcome']): unknown {
  if (outcome.status === 'done') return shown(outcome.result)
  if (outcome.status === 'failed') return { message: shown(outcome.error) }
  const { code, message, data } = outcome
  return { code, message, ...(data !== undefined && { data: shown(data) }) }
}

/**
 * Returns whether a value or one of its parts equals this text, for example the key that a command changes.
 */
export function mentions(value: unknown, text: string): boolean {
  if (value === text) return true
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false
  const parts = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
  return parts.some((part) => mentions(part, text))
}
