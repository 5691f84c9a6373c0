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
  isIncluded: (record: HistoryRecord, place: number) => boolean = () => true,
): LogRecord[] {
  return entry.records.flatMap((record, place) =>
    isIncluded(record, place) ? toLogRecord(entry, place) : [],
  )
}

/** Converts the record at `place`, and truncates its input and result to about `lengthMax` characters. */
export function toLogRecord(entry: HistoryEntry, place: number, lengthMax = valueLengthMax): LogRecord {
  const { kind, part, name, input, origin, caller, outcome } = entry.records[place] as HistoryRecord

  return {
    index: entry.index,
    place,
    timeMs: entry.timeOfDayMs,
    kind,
    node: origin?.nodeid ?? null,
    ...(caller !== undefined && { caller }),
    service: part,
    name,
    input: toJson(input, lengthMax),
    outcome: outcome.status,
    detail: describeOutcome(outcome, lengthMax),
  }
}

function describeOutcome(outcome: HistoryRecord['outcome'], lengthMax: number): unknown {
  if (outcome.status === 'done') return toJson(outcome.result, lengthMax)
  if (outcome.status === 'failed') return { message: toJson(outcome.error, lengthMax) }

  const { code, message, data } = outcome
  if (data === undefined) return { code, message }
  return { code, message, data: toJson(data, lengthMax) }
}

function toJson(value: unknown, lengthMax: number): unknown {
  return value === undefined ? null : asJson(value, lengthMax)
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
