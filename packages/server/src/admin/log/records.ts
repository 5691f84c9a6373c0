// Converts log entries to the records that clients see. An entry has one record for each command, timer,
// effect outcome, membership change and upgrade that it applied.

import type { LogRecord } from '@quorate/client'
import type { HistoryEntry, HistoryRecord } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'

/** Inputs and results are truncated to this many characters. */
const valueLengthMax = 2_000

/**
 * Converts an entry's records, in the order in which they were applied.
 *
 * @param isIncluded selects the records to convert. It sees each record before its input is truncated
 */
export function toLogRecords(
  entry: HistoryEntry,
  isIncluded: (record: HistoryRecord) => boolean = () => true,
): LogRecord[] {
  const logRecords: LogRecord[] = []

  for (const [position, record] of entry.records.entries()) {
    if (!isIncluded(record)) continue

    const { kind, part, name, input, origin, outcome } = record
    logRecords.push({
      index: entry.index,
      place: position,
      timeMs: entry.timeOfDayMs,
      kind,
      node: origin?.nodeid ?? null,
      service: part,
      name,
      input: toTruncatedJson(input),
      outcome: outcome.status,
      detail: describeOutcome(outcome),
    })
  }

  return logRecords
}

function describeOutcome(outcome: HistoryRecord['outcome']): unknown {
  if (outcome.status === 'done') return toTruncatedJson(outcome.result)
  if (outcome.status === 'failed') return { message: toTruncatedJson(outcome.error) }

  const { code, message, data } = outcome
  if (data === undefined) return { code, message }
  return { code, message, data: toTruncatedJson(data) }
}

function toTruncatedJson(value: unknown): unknown {
  return value === undefined ? null : asJson(value, valueLengthMax)
}

/**
 * Returns whether `value`, or anything nested in it, equals `target`. This tells, for example, whether a
 * command's input names a certain key.
 */
export function containsString(value: unknown, target: string): boolean {
  if (value === target) return true
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false

  const children = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
  return children.some((child) => containsString(child, target))
}
