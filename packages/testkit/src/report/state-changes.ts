// Computes and formats the difference between two versions of a state. Versions share their unchanged
// objects, so a comparison by identity lets us skip everything that did not change.

import { inspect, isDeepStrictEqual } from 'node:util'
import { Table } from '@quorate/core'

/** A changed row or field. `before` is `undefined` if it was added, and `after` if it was deleted. */
export interface StateChange {
  /** Location in the state, such as `seats['A1']` or `totals.sold`. */
  readonly path: string

  readonly before: unknown
  readonly after: unknown
}

const valueLengthMax = 90
const fieldLengthMax = 40
const fieldsShownMax = 4

/** Yields the differences between two values. A row counts as one change, however much of it differs. */
export function* listChanges(before: unknown, after: unknown, path = ''): Generator<StateChange> {
  if (before === after) return

  if (before instanceof Table && after instanceof Table) {
    yield* listRowChanges(before, after, path)
    return
  }

  const oldChildren = listChildren(before)
  const newChildren = listChildren(after)
  if (oldChildren === null || newChildren === null) {
    if (!isDeepStrictEqual(before, after)) yield { path, before, after }
    return
  }

  for (const key of new Set([...oldChildren.keys(), ...newChildren.keys()])) {
    const oldChild = oldChildren.get(key)
    const newChild = newChildren.get(key)
    if (oldChild !== newChild) yield* listChanges(oldChild, newChild, childPath(path, after, key))
  }
}

function* listRowChanges(
  oldTable: Table<unknown>,
  newTable: Table<unknown>,
  path: string,
): Generator<StateChange> {
  for (const { key, before, after } of newTable.changesSince(oldTable)) {
    yield { path: `${path}[${inspect(key)}]`, before, after }
  }
}

/** Returns the entries of a map, array or plain object, or `null` for a value that is compared as a whole. */
function listChildren(value: unknown): ReadonlyMap<unknown, unknown> | null {
  if (value instanceof Map) return value
  if (Array.isArray(value)) return new Map(value.entries())
  if (isPlainObject(value)) return new Map(Object.entries(value))
  return null
}

function isPlainObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
}

function childPath(parentPath: string, parent: unknown, key: unknown): string {
  if (Array.isArray(parent) || parent instanceof Map) return `${parentPath}[${inspect(key)}]`
  return parentPath === '' ? `${key}` : `${parentPath}.${key}`
}

/** Formats a value on one line, truncating it after `lengthMax` characters. */
export function formatValue(value: unknown, lengthMax: number = valueLengthMax): string {
  const text = inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 })
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax)}…`
}

export function formatChange({ path, before, after }: StateChange): string {
  if (after === undefined) return `${path}: deleted, was ${formatValue(before)}`
  if (before === undefined) return `${path}: added ${formatValue(after)}`

  // Show only the changed fields, which might be truncated away if a long row were printed whole.
  const fields = [...listChanges(before, after)].map(formatFieldChange)
  const shownFields = fields.slice(0, fieldsShownMax)
  if (fields.length > fieldsShownMax) shownFields.push('…')

  return `${path}: ${shownFields.join(', ')}`
}

function formatFieldChange({ path, before, after }: StateChange): string {
  // The path is empty if the value changed as a whole.
  return `${path} ${formatValue(before, fieldLengthMax)} → ${formatValue(after, fieldLengthMax)}`.trim()
}
