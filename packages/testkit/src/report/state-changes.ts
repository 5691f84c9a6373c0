// Finds what an entry has changed in a state. States share their unchanged parts, so this visits only the
// changed ones.

import { inspect, isDeepStrictEqual } from 'node:util'
import { Table } from '@quorate/core'

/** A changed row or field. `undefined` stands for one that does not exist. */
export interface StateChange {
  /** Such as `seats['A1']` or `totals.sold`. */
  readonly path: string
  readonly before: unknown
  readonly after: unknown
}

export function* listChanges(before: unknown, after: unknown, path = ''): Generator<StateChange> {
  if (before === after) return
  if (before instanceof Table && after instanceof Table) return yield* listRows(before, after, path)
  const earlier = listParts(before)
  const later = listParts(after)
  if (earlier === null || later === null) {
    if (!isDeepStrictEqual(before, after)) yield { path, before, after }
    return
  }
  const isRecord = !Array.isArray(after) && !(after instanceof Map)
  for (const key of new Set([...earlier.keys(), ...later.keys()])) {
    if (earlier.get(key) === later.get(key)) continue
    const step = isRecord ? `${path && '.'}${key}` : `[${inspect(key)}]`
    yield* listChanges(earlier.get(key), later.get(key), path + step)
  }
}

function* listRows(earlier: Table<unknown>, later: Table<unknown>, path: string): Generator<StateChange> {
  for (const { key, before, after } of later.changesSince(earlier)) {
    yield { path: `${path}[${inspect(key)}]`, before, after }
  }
}

/** Returns `null` for a value that changes only as a whole. */
function listParts(value: unknown): ReadonlyMap<unknown, unknown> | null {
  if (value instanceof Map) return value
  if (Array.isArray(value)) return new Map(value.entries())
  const isPlain =
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  return isPlain ? new Map(Object.entries(value)) : null
}

/** Formats a value for one line of a report. */
export function formatValue(value: unknown, lengthMax = 90): string {
  const text = inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 })
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax)}…`
}

export function formatChange({ path, before, after }: StateChange): string {
  if (after === undefined) return `${path}: deleted, was ${formatValue(before)}`
  if (before === undefined) return `${path}: added ${formatValue(after)}`
  // The changed fields of a long row could otherwise be cut off.
  const fields = [...listChanges(before, after)].map((each) =>
    `${each.path} ${formatValue(each.before, 40)} → ${formatValue(each.after, 40)}`.trim(),
  )
  return `${path}: ${fields.slice(0, 4).join(', ')}${fields.length > 4 ? ', …' : ''}`
}
