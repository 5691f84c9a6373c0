// Reads keys and ranges, at the current revision or a past one. A point in history is expressed as a position
// named `before`: a read sees every change that sorts before it, which may be in the middle of a transaction.
//
// Range reads never run in a reducer. They run on one node, against an immutable state, and are written as
// generators that pause regularly so that the node can serve other requests.

import { sizeOfChange } from './changes.ts'
import { type ReadBudget, rowsPerPause } from './read-budget.ts'
import {
  compareValues,
  contains,
  type Key,
  type KeyRange,
  type KeyWrite,
  type PackedValue,
  type Position,
  positionAt,
  reject,
  revisionAt,
  type StoreState,
  toBounds,
} from './state.ts'

/** A computation that yields wherever its caller may pause it, and finally returns its result. */
export type Pausable<Result> = Generator<undefined, Result, void>

/** When sorting by value, comparing this many bytes counts as reading one row. */
const comparedBytesPerRow = 4_096

/** Maximum number of keys that a read may sort, because a sort cannot pause. */
const sortedKeysMax = 100_000

/** A sort with a limit collects this fraction of surplus keys before it trims them. */
const sortSurplusFraction = 1 / 4

/** A change with its revision. */
export interface Version extends KeyWrite {
  readonly modRevision: number
}

/** A key that exists, as of some revision. */
export interface KeyValue extends Version {
  readonly value: PackedValue
}

export const exists = (version: Version | undefined): version is KeyValue =>
  version !== undefined && version.value !== null

export function toVersion(change: KeyWrite, position: Position): Version {
  // The fields are copied one by one, because V8 is many times slower at a spread followed by extra fields.
  const { key, value, createRevision, version, lease, previous, timeMs, by } = change
  return {
    key,
    value,
    createRevision,
    version,
    lease,
    previous,
    timeMs,
    by,
    modRevision: revisionAt(position),
  }
}

/** Returns the change at a position, or `undefined` if there is no position or the change was dropped. */
export function readVersion(
  { changes }: StoreState,
  position: Position | null | undefined,
): Version | undefined {
  if (typeof position !== 'string') return undefined

  const change = changes.get(position)
  return change && toVersion(change, position)
}

/** Returns the key as it was before a change, or `undefined` if it did not exist. */
export function readPrevious(state: StoreState, { previous }: KeyWrite): KeyValue | undefined {
  const version = readVersion(state, previous)
  return exists(version) ? version : undefined
}

/** Returns the position of a key's first change in a revision. Yields for each other change that it visits. */
export function* findChange(state: StoreState, key: Key, revision: number): Pausable<Position | undefined> {
  const changes = state.changes.range({ from: positionAt(revision), below: positionAt(revision + 1) })

  for (const [position, change] of changes) {
    if (change.key === key) return position
    yield
  }
  return undefined
}

/**
 * Yields a key's changes, newest first. Compacted changes are left out even if they are still stored.
 *
 * @param start the position of the first change to yield. Default: the key's latest change
 */
export function* readHistory(state: StoreState, key: Key, start?: Position): Generator<Version, void> {
  let version = readVersion(state, start ?? state.keys.get(key) ?? state.deleted.get(key))

  while (version !== undefined) {
    const isCompactedDeletion = version.value === null && version.modRevision < state.compacted
    if (isCompactedDeletion) return
    yield version

    // A compaction keeps the value that was current at its revision, but nothing older.
    if (version.modRevision <= state.compacted) return
    version = readVersion(state, version.previous)
  }
}

const isAfterAllChanges = (state: StoreState, position: Position): boolean =>
  position >= positionAt(state.revision + 1)

/**
 * Yields the keys of a range as they were before the change at `before`. Every other row that the scan visits
 * is yielded as `undefined`, so that the caller can count the work and pause.
 */
export function* scan(
  state: StoreState,
  range: KeyRange,
  before: Position,
  order: 'ascending' | 'descending' = 'ascending',
): Generator<KeyValue | undefined, void> {
  const { from, below } = toBounds(range)
  const bounds = { from, below, reverse: order === 'descending' }

  // A read of the past must also consider the keys that have been deleted since.
  let rows: Iterable<KeyRow> = state.keys.range(bounds)
  if (!isAfterAllChanges(state, before)) rows = mergeSorted(rows, state.deleted.range(bounds), bounds)

  for (const [, latestPosition] of rows) {
    let position: Position | null | undefined = latestPosition
    while (typeof position === 'string' && position >= before) {
      position = state.changes.get(position)?.previous
      yield undefined
    }

    const version = readVersion(state, position)
    yield exists(version) ? version : undefined
  }
}

type KeyRow = [key: Key, position: Position]

/** Yields the latest change of each key in a range, including the deleted keys, in ascending order. */
export function readLatestPositions({ keys, deleted }: StoreState, range: KeyRange): Iterable<KeyRow> {
  const bounds = toBounds(range)
  return mergeSorted(keys.range(bounds), deleted.range(bounds), { reverse: false })
}

function* mergeSorted(
  left: Iterable<KeyRow>,
  right: Iterator<KeyRow, void>,
  { reverse }: { readonly reverse: boolean },
): Iterable<KeyRow> {
  const precedes = (a: KeyRow, b: KeyRow): boolean => (reverse ? a[0] >= b[0] : a[0] < b[0])
  let nextRight = right.next()

  for (const leftRow of left) {
    while (!nextRight.done && precedes(nextRight.value, leftRow)) {
      yield nextRight.value
      nextRight = right.next()
    }
    yield leftRow
  }

  while (!nextRight.done) {
    yield nextRight.value
    nextRight = right.next()
  }
}

/**
 * Counts the keys that a range had before the change at `before`. It either undoes the later changes or scans
 * the range, whichever involves fewer rows.
 */
function* countKeys(
  state: StoreState,
  range: KeyRange,
  before: Position,
  budget: ReadBudget,
): Pausable<number> {
  const bounds = toBounds(range)
  let count = state.keys.count(bounds)
  if (isAfterAllChanges(state, before)) return count

  const laterChanges = state.changes.count({ from: before })
  const rowsInRange = count + state.deleted.count(bounds)
  if (laterChanges > rowsInRange) return yield* countByScan(state, bounds, before, budget)

  for (const [, { key, version }] of state.changes.range({ from: before })) {
    const isDeletion = version === 0
    const isCreation = version === 1
    if (isDeletion && contains(bounds, key)) count += 1
    if (isCreation && contains(bounds, key)) count -= 1

    const shouldPause = budget.step()
    if (shouldPause) yield
  }
  return count
}

function* countByScan(
  state: StoreState,
  range: KeyRange,
  before: Position,
  budget: ReadBudget,
): Pausable<number> {
  let count = 0
  for (const entry of scan(state, range, before)) {
    if (entry !== undefined) count += 1

    const shouldPause = budget.step()
    if (shouldPause) yield
  }
  return count
}

export type RevisionBounds = readonly [min: number, max: number]

export interface RangeQuery {
  readonly range: KeyRange

  /** Default: the current revision. */
  readonly revision?: number | undefined

  /** Maximum number of keys in the response. Default: all. */
  readonly limit?: number | undefined

  /** Ties stay in ascending key order. Default: `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined

  readonly isDescending?: boolean | undefined

  /** Selects only the keys whose revisions are within these inclusive bounds. */
  readonly filter?:
    | { readonly createRevision: RevisionBounds; readonly modRevision: RevisionBounds }
    | undefined

  /** Default: the response contains both keys and values. */
  readonly only?: 'keys' | 'count' | undefined
}

export interface RangeResult {
  readonly keys: readonly KeyValue[]

  /** True if keys were left out because of `limit`, or because the response was full. */
  readonly hasMore: boolean

  /** Number of keys in the range, regardless of `limit` and `filter`. */
  readonly count: number
}

/**
 * Reads a range as it was before the change at `before`, which must not be compacted. A *page*, which is a
 * query in key order with a limit, is cut short when the response is full. Any other query is then rejected.
 *
 * @throws {Rejection} `too-large` if the budget runs out, or there are too many keys to sort
 */
export function* readRange(
  state: StoreState,
  query: RangeQuery,
  before: Position,
  budget: ReadBudget,
): Pausable<RangeResult> {
  const { range, limit, sortBy = 'key', isDescending, filter, only } = query
  const count = yield* countKeys(state, range, before, budget)
  if (only === 'count' || count === 0) return { keys: [], hasMore: false, count }

  const keyOrder = isDescending ? 'descending' : 'ascending'
  const entries =
    sortBy === 'key'
      ? scan(state, range, before, keyOrder)
      : yield* sortEntries(scan(state, range, before), sortBy, query, budget)
  const isPage = limit !== undefined && sortBy === 'key'

  const keys: KeyValue[] = []
  for (const entry of entries) {
    const shouldPause = budget.step()
    if (shouldPause) yield

    if (!isMatch(entry, filter)) continue
    if (keys.length === limit) return { keys, hasMore: true, count }

    const bytes = sizeInResponse(entry, query)
    if (isPage && keys.length > 0 && !budget.hasRoomFor(bytes)) return { keys, hasMore: true, count }
    budget.chargeBytes(bytes)
    keys.push(entry)
  }
  return { keys, hasMore: false, count }
}

function sizeInResponse(entry: KeyValue, { only }: RangeQuery): number {
  return sizeOfChange(only === 'keys' ? { key: entry.key, value: null } : entry)
}

/**
 * Sorts the entries that match the query's filter. Entries beyond the limit may be discarded, except for the
 * first of them, which tells the caller that there are more.
 */
function* sortEntries(
  entries: Iterable<KeyValue | undefined>,
  field: Exclude<RangeQuery['sortBy'], 'key' | undefined>,
  { limit = Number.POSITIVE_INFINITY, filter, isDescending }: RangeQuery,
  budget: ReadBudget,
): Pausable<KeyValue[]> {
  const sign = isDescending ? -1 : 1
  const compare = (a: KeyValue, b: KeyValue): number => {
    if (field !== 'value') return sign * (a[field] - b[field])

    const comparedBytes = Math.min(a.value.length, b.value.length)
    budget.chargeRows(Math.floor(comparedBytes / comparedBytesPerRow))
    return sign * compareValues(a.value, b.value)
  }

  const trimThreshold = limit + Math.max(limit * sortSurplusFraction, rowsPerPause)
  const matches: KeyValue[] = []
  for (const entry of entries) {
    if (isMatch(entry, filter)) matches.push(entry)

    if (matches.length > trimThreshold) {
      matches.sort(compare)
      matches.length = limit + 1
    }
    if (matches.length > sortedKeysMax) {
      reject(
        'too-large',
        `At most ${sortedKeysMax} keys can be sorted by anything but their names. Set a lower limit`,
      )
    }

    const shouldPause = budget.step()
    if (shouldPause) yield
  }
  return matches.sort(compare)
}

function isMatch(entry: KeyValue | undefined, filter: RangeQuery['filter']): entry is KeyValue {
  if (entry === undefined) return false
  if (filter === undefined) return true
  return (
    isWithin(entry.createRevision, filter.createRevision) && isWithin(entry.modRevision, filter.modRevision)
  )
}

const isWithin = (revision: number, [min, max]: RevisionBounds): boolean => revision >= min && revision <= max
