// Decides which log records a search finds. The nodes filter their logs with it, and the web page filters the
// records that arrive later.

import type { LogRecord } from '../types.ts'
import { formatEntryLine, toReadable } from './entry-line.ts'
import { storePart } from './store-values.ts'

/**
 * Returns whether `text` appears in the record's JSON or in its readable form, ignoring case, or is a key in a
 * range that the record deletes.
 */
export function matchesText(record: LogRecord, text: string): boolean {
  const lowerCaseText = text.toLowerCase()
  const appearsIn = (form: string): boolean => form.toLowerCase().includes(lowerCaseText)

  if (appearsIn(JSON.stringify(record)) || appearsIn(formatEntryLine(record))) return true
  if (record.service !== storePart) return false

  const readable = toReadable(storePart, [record.input, record.detail])
  if (appearsIn(JSON.stringify(readable))) return true

  const key = Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('')
  return deletesKey(record.input, record.name === 'deleteFirst', key)
}

interface Step {
  readonly type?: unknown
  readonly range?: { readonly from?: unknown; readonly below?: unknown } | null
}

/** Searches an input of the store, including the branches of nested transactions. */
function deletesKey(input: unknown, isDeletion: boolean, key: string): boolean {
  if (typeof input !== 'object' || input === null) return false

  const { type, range } = input as Step
  if (!isDeletion && type !== 'delete') {
    return Object.values(input).some((step) => deletesKey(step, false, key))
  }

  const { from, below } = range ?? {}
  return typeof from === 'string' && key >= from && (typeof below !== 'string' || key < below)
}
