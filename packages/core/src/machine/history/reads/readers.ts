// Finds the readers that a state change affects. A reader is anything with a read set (see read-set.ts), such
// as a query that waits for its result to change.
//
// Readers are indexed by the fields and table ranges that they read. The time to process a change therefore
// depends on its size and on the number of affected readers, and hardly on the number of other readers.

import { internalsOf, type Table } from '../../tables/table.ts'
import type { IndexItem } from '../../tables/table-indexes.ts'
import type { TableTree } from '../../tables/table-tree.ts'
import { type Interval, IntervalTree } from './interval-tree.ts'
import {
  type Fields,
  hasFields,
  type KeySpace,
  keysAndValues,
  keysOnly,
  keyToItem,
  type RangeRead,
  type ReadSet,
} from './read-set.ts'

/**
 * After this many writes to a table, we assume that all of its readers are affected. Without a limit, a
 * single `clear` could take seconds.
 */
const examinedWritesMax = 10_000

/** Estimated memory of one registered range. */
const rangeBytes = 300

/** The share of the remaining memory that a single reader may use. */
const readerShareMax = 1 / 64

/** The ranges that were read from one table. */
type TableReaders<Reader> = Map<KeySpace, IntervalTree<Reader>>

interface RegisteredRange<Reader> {
  readonly tree: IntervalTree<Reader>
  readonly interval: Interval<Reader>
}

/** Everywhere a reader is listed, so that it can be removed again. */
interface Registration<Reader> {
  readonly fieldSets: Set<Reader>[]
  readonly ranges: RegisteredRange<Reader>[]
}

export class Readers<Reader> {
  readonly #registrations = new Map<Reader, Registration<Reader>>()

  /** The readers of whole fields, where `null` stands for the whole state. */
  readonly #fieldReaders = new Map<string | null, Set<Reader>>()

  /** The readers of ranges, by the field that holds the table. */
  readonly #tableReaders = new Map<string, TableReaders<Reader>>()

  /** Number of further ranges that fit into memory. */
  #rangeBudget: number

  /**
   * @param bytesMax the memory available for ranges. A reader whose ranges do not fit is treated as having
   * read their tables in full
   */
  constructor(bytesMax: number) {
    this.#rangeBudget = Math.floor(bytesMax / rangeBytes)
  }

  get size(): number {
    return this.#registrations.size
  }

  /** Registers a reader, which must not be registered already. */
  add(reader: Reader, reads: ReadSet): void {
    const fitsBudget = reads.ranges.length <= this.#rangeBudget * readerShareMax
    const { fields, ranges } = fitsBudget ? reads : widenToFields(reads)

    this.#rangeBudget -= ranges.length
    this.#registrations.set(reader, {
      ranges: ranges.map((range) => this.#registerRange(reader, range)),
      fieldSets: Array.from(fields, (field) => this.#registerField(reader, field)),
    })
  }

  delete(reader: Reader): void {
    const registration = this.#registrations.get(reader)
    if (registration === undefined) return

    this.#registrations.delete(reader)
    for (const readers of registration.fieldSets) readers.delete(reader)
    for (const { tree, interval } of registration.ranges) tree.delete(interval)
    this.#rangeBudget += registration.ranges.length
  }

  /** Removes and returns all readers. */
  removeAll(): Reader[] {
    const readers = [...this.#registrations.keys()]
    for (const reader of readers) this.delete(reader)
    return readers
  }

  /**
   * Removes and returns the readers of anything that differs between two states. Both must belong to the same
   * version of the machine.
   */
  removeAffected(oldState: unknown, newState: unknown): Reader[] {
    if (Object.is(oldState, newState)) return []
    if (!hasFields(oldState) || !hasFields(newState)) return this.removeAll()

    const removed: Reader[] = []
    const remove = (readers: Iterable<Reader>): void => {
      for (const reader of readers) {
        // A reader with overlapping ranges is found more than once.
        if (this.#registrations.has(reader)) removed.push(reader)
        this.delete(reader)
      }
    }

    for (const [field, readers] of this.#fieldReaders) {
      if (readers.size === 0) this.#fieldReaders.delete(field)
      else if (field === null || hasFieldChanged(oldState, newState, field)) remove(readers)
    }

    for (const [field, tableReaders] of this.#tableReaders) {
      if (oldState[field] !== newState[field]) {
        removeAffectedByWrites(tableReaders, treeOf(oldState[field]), treeOf(newState[field]), remove)
      }
    }

    return removed
  }

  #registerField(reader: Reader, field: string | null): Set<Reader> {
    const readers = getOrCreate(this.#fieldReaders, field, () => new Set<Reader>())
    readers.add(reader)
    return readers
  }

  #registerRange(reader: Reader, range: RangeRead): RegisteredRange<Reader> {
    const tableReaders = getOrCreate(this.#tableReaders, range.field, (): TableReaders<Reader> => new Map())
    const tree = getOrCreate(tableReaders, range.keySpace, () => new IntervalTree<Reader>())
    const interval = tree.add(range, reader)
    return { tree, interval }
  }
}

/** Replaces each range with a read of the whole field that holds its table. */
function widenToFields(reads: ReadSet): ReadSet {
  const fields = new Set(reads.fields)
  for (const range of reads.ranges) fields.add(range.field)
  return { fields, ranges: [] }
}

/**
 * Goes through the writes to a table, and removes each reader as soon as it is found, so that the search can
 * stop once no readers are left.
 */
function removeAffectedByWrites<Reader>(
  tableReaders: TableReaders<Reader>,
  oldTree: TableTree,
  newTree: TableTree,
  remove: (readers: Reader[]) => void,
): void {
  const writtenKeys = newTree.writtenSince(oldTree)

  for (let examined = 0; examined < examinedWritesMax; examined++) {
    pruneEmptyKeySpaces(tableReaders)
    if (tableReaders.size === 0) return

    const { done, value: key } = writtenKeys.next()
    if (done) return

    for (const [keySpace, ranges] of tableReaders) {
      for (const item of listAffectedItems(keySpace, key, oldTree, newTree)) {
        remove(ranges.findContaining(item))
      }
    }
  }

  // There are too many writes to examine.
  for (const ranges of tableReaders.values()) remove(ranges.values())
}

function pruneEmptyKeySpaces<Reader>(tableReaders: TableReaders<Reader>): void {
  for (const [keySpace, ranges] of tableReaders) {
    if (ranges.isEmpty) tableReaders.delete(keySpace)
  }
}

/** Returns the points in a key space that a write to `key` affects. */
function listAffectedItems(
  keySpace: KeySpace,
  key: string,
  oldTree: TableTree,
  newTree: TableTree,
): IndexItem[] {
  if (keySpace === keysAndValues) return [keyToItem(key)]

  if (keySpace === keysOnly) {
    const wasAddedOrDeleted = oldTree.has(key) !== newTree.has(key)
    return wasAddedOrDeleted ? [keyToItem(key)] : []
  }

  // The row may have moved within the index, which affects the readers of both its old and its new position.
  return [...oldTree.indexItemsForKey(keySpace, key), ...newTree.indexItemsForKey(keySpace, key)]
}

function hasFieldChanged(oldState: Fields, newState: Fields, field: string): boolean {
  if (!Object.is(oldState[field], newState[field])) return true

  // A field that is `undefined` differs from a missing one.
  const existed = field in oldState
  const exists = field in newState
  return existed !== exists
}

function treeOf(table: unknown): TableTree {
  return internalsOf(table as Table<unknown>).tree
}

function getOrCreate<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  const value = map.get(key) ?? create()
  map.set(key, value)
  return value
}
