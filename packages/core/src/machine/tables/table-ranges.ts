// Validates the arguments with which an application selects a range of a table, and converts them to bounds.
// A lower bound (`from`) is always inclusive, and an upper bound (`below`) is always exclusive.
//
// The checks are strict because a misspelt option or a missing value would otherwise select all entries. They
// throw `BadOption`.

import { inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import { keyAfter } from '../data/sorted-tree.ts'
import { type IndexItem, type IndexKey, type ItemRange, isIndexKey } from './table-indexes.ts'
import type { Bounds } from './table-tree.ts'

/** Options of `Table.prefix` and `Table.where`. */
export interface TablePart {
  /** Whether to iterate from the last key to the first. Default: false. */
  readonly reverse?: boolean | undefined

  /** Maximum number of entries to return. Default: all. */
  readonly limit?: number | undefined
}

/**
 * Options of `Table.range` and `Table.whereRange`. `{ from: 'a', below: 'b' }` selects all keys that start
 * with `a`. Omit a bound to leave that end open. Setting it to `undefined` is an error, so that missing data
 * cannot widen a range.
 */
export interface TableRange<Key = string> extends TablePart {
  /** Lower bound, inclusive. Default: none. */
  readonly from?: Key

  /** Upper bound, exclusive. Default: none. */
  readonly below?: Key
}

export const boundOptions = ['from', 'below'] as const
export const partOptions: readonly string[] = namesOf<TablePart>({ reverse: true, limit: true })
export const rangeOptions: readonly string[] = namesOf<TableRange>({
  from: true,
  below: true,
  reverse: true,
  limit: true,
})

/** Maximum length of a key, in UTF-16 code units. */
export const keyLengthMax = 1024

const codeUnitMax = 0xffff

/** Sorts after every valid key. */
const aboveAllKeys = String.fromCharCode(codeUnitMax).repeat(keyLengthMax + 1)

export function checkOptions(range: TableRange<unknown>, allowedNames: readonly string[]): void {
  if (typeof range !== 'object' || range === null || Array.isArray(range)) {
    badOption(
      `The range of a table must be an object such as { from: 'a', below: 'b' } (got ${inspect(range)})`,
    )
  }
  failOnProblem('The range of a table: ', unknownName(Object.keys(range), allowedNames, 'option '))

  for (const name of boundOptions) {
    if (name in range && range[name] === undefined) {
      badOption(`The range of a table: ${name} is undefined. For a range without this bound, leave it out`)
    }
  }

  const { limit } = range
  if (limit !== undefined && (!Number.isSafeInteger(limit) || limit < 0)) {
    badOption(`The range of a table: limit must be an integer of at least 0 (got ${inspect(limit)})`)
  }
}

export function checkStringBounds({ from, below }: TableRange): void {
  for (const bound of [from, below]) {
    if (bound !== undefined && typeof bound !== 'string') {
      badOption(`The range of a table: from and below must be strings (got ${inspect(bound)})`)
    }
  }
}

/** Returns the range that contains only `key`. It is empty if the application passed a non-string. */
export function singleKeyRange(key: unknown): Bounds {
  if (typeof key !== 'string') return { below: '' }
  return { from: key, below: keyAfter(key) }
}

/** Returns the first string that sorts after all strings with this prefix, or `undefined` if none does. */
export function endOfPrefix(prefix: string): string | undefined {
  if (typeof prefix !== 'string') {
    badOption(`Table.prefix: the prefix must be a string (got ${inspect(prefix)})`)
  }

  // Increment the last code unit that can be incremented, and drop everything after it.
  for (let index = prefix.length - 1; index >= 0; index--) {
    const codeUnit = prefix.charCodeAt(index)
    if (codeUnit < codeUnitMax) return prefix.slice(0, index) + String.fromCharCode(codeUnit + 1)
  }
  return undefined
}

/** Returns the range of all items with one index key, for `where`. */
export function indexKeyRange(indexKey: IndexKey): ItemRange {
  checkIndexKey('where: the key', indexKey)
  return { from: { indexKey, key: '' }, below: { indexKey, key: aboveAllKeys } }
}

/** Converts a bound of `whereRange` to the position at which the items with that index key start. */
export function toIndexBound(
  option: 'from' | 'below',
  indexKey: IndexKey | undefined,
): IndexItem | undefined {
  if (indexKey === undefined) return undefined

  checkIndexKey(`whereRange: ${option}`, indexKey)
  return { indexKey, key: '' }
}

function checkIndexKey(subject: string, key: unknown): void {
  if (!isIndexKey(key)) {
    badOption(`${subject} must be an index key: a string, number, bigint or boolean (got ${inspect(key)})`)
  }
}
