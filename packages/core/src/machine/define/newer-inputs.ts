// Recognizes an input that was written for a newer version of a command. Until an upgrade switches versions,
// the old schema parses each input, and most schemas silently drop the fields that they do not know. The old
// reducer would then run `put({ key, value, expect })` as an unconditional write, so such a call must fail
// instead.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import { QuorateError } from '../../errors.ts'
import { issuePathOf } from './input-schemas.ts'

/** The result of a schema: the input as the schema returned it, or the error that `parseInput` threw. */
export type ParseResult =
  | { readonly ok: true; readonly parsed: unknown }
  | { readonly ok: false; readonly error: unknown }

export function catchParseError(parse: () => unknown): ParseResult {
  try {
    return { ok: true, parsed: parse() }
  } catch (error) {
    return { ok: false, error }
  }
}

/**
 * Returns whether the input is accepted only by the newer schema, or has a field that only the newer schema
 * knows.
 */
export function needsNewerSchema(input: unknown, older: ParseResult, newer: ParseResult): boolean {
  if (!older.ok) return newer.ok
  if (newer.ok) return dropsField(input, older.parsed, newer.parsed)

  // The newer schema rejected the input, but it evidently knows every field that it complains about.
  return listIssuePaths(newer.error).some(
    (path) => hasValueAt(input, path) && !hasValueAt(older.parsed, path),
  )
}

/** Whether a part of the input, at any depth, is in the newer schema's result but not in the older one's. */
function dropsField(input: unknown, older: unknown, newer: unknown): boolean {
  if (input === undefined || newer === undefined || older === input) return false
  if (older === undefined) return true

  const olderFields = listFields(older)
  const newerFields = listFields(newer)
  return [...listFields(input)].some(([key, value]) =>
    dropsField(value, olderFields.get(key), newerFields.get(key)),
  )
}

/** Returns the contents of an object, array, Map or Set by key. Other values have no fields. */
function listFields(value: unknown): ReadonlyMap<unknown, unknown> {
  if (value instanceof Map) return value
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return new Map()
  return new Map(Object.entries(value instanceof Set ? [...value] : value))
}

function hasValueAt(root: unknown, path: readonly PropertyKey[]): boolean {
  let value = root
  for (const key of path) {
    value = value instanceof Map ? value.get(key) : Reflect.get(Object(value), key)
  }
  return value !== undefined
}

function listIssuePaths(error: unknown): PropertyKey[][] {
  if (!(error instanceof QuorateError && error.code === 'InvalidInput')) return []

  const issues = error.cause as readonly StandardSchemaV1.Issue[]
  return issues.map(issuePathOf)
}
