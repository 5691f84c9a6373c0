// Reads of ranges, at the current revision and at past ones. They run on one node, on a state that never
// changes, and never in a reducer. Each is a generator that pauses after some work, so that the node can
// serve others meanwhile.

import { sizeOfChange } from './changes.ts'
import {
  contains,
  type Key,
  type KeyRange,
  type KeyWrite,
  type Position,
  positionAt,
  reject,
  revisionAt,
  type StoreState,
  toBounds,
  unpackValue,
} from './state.ts'

/** Work that yields whenever its caller may pause, and then returns its result. */
export type Pausable<Result> = Generator<undefined, Result, void>

/** Rows that a read looks at between two pauses. */
const rowsPerPause = 500

/**
 * A request may read each row of the store this often, which suffices for any single range, and these rows
 * besides.
 */
const passesMax = 5
const spareRows = 250_000

/** Comparing this many bytes of two values counts as reading a row. */
const bytesPerRow = 4_096

const applied = 'If the request has changes, they were applied'

/** Maximum number of keys that a read sorts. Sorting cannot pause. */
const sortedMax = 100_000

/** A change with its revision. */
export interface Version extends KeyWrite {
  readonly value: Uint8Array | null
  readonly modRevision: number
}

/** A key that exists, as of some revision. */
export interface KeyValue extends Version {
  readonly value: Uint8Array
}

export const exists = (version: Version | undefined): version is KeyValue =>
  version !== undefined && version.value !== null

/** Lists the fields, because a spread with further fields takes V8 many times as long. */
export function toVersion(change: KeyWrite, position: Position): Version {
  const { key, createRevision, version, lease, previous, timeMs, by } = change
  const value = unpackValue(change.value)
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

/** Returns `undefined` if the change was dropped, or if there is no position. */
export function readVersion(
  { changes }: StoreState,
  position: Position | null | undefined,
): Version | undefined {
  const change = typeof position === 'string' ? changes.get(position) : undefined
  return change && toVersion(change, position as Position)
}

/** Returns the key as it was before a change; `undefined` if it did not exist. */
export function readPrevious(state: StoreState, { previous }: KeyWrite): KeyValue | undefined {
  const version = readVersion(state, previous)
  return exists(version) ? version : undefined
}

/** Yields the changes of a key that were not compacted, the newest first. */
export function* readHistory(state: StoreState, key: Key): Generator<Version, void> {
  let version = readVersion(state, state.keys.get(key) ?? state.deleted.get(key))
  while (version !== undefined && (version.value !== null || version.modRevision >= state.compacted)) {
    yield version
    if (version.modRevision <= state.compacted) return
    version = readVersion(state, version.previous)
  }
}

/**
 * Yields the keys of a range as they were before the change at `before`. Between them, yields `undefined` for
 * each further entry that it looks at.
 */
export function* scan(
  state: StoreState,
  range: KeyRange,
  before: Position,
  reverse = false,
): Generator<KeyValue | undefined, void> {
  const { from, below } = toBounds(range)
  const bounds = { from, below, reverse }
  const isPresent = before >= positionAt(state.revision + 1)
  const keys = state.keys.range(bounds)
  for (const [, last] of isPresent ? keys : merge(keys, state.deleted.range(bounds), reverse)) {
    let position: Position | null | undefined = last
    while (typeof position === 'string' && position >= before) {
      position = state.changes.get(position)?.previous
      yield undefined
    }
    const version = readVersion(state, position)
    yield exists(version) ? version : undefined
  }
}

type Pair = [key: Key, position: Position]

function* merge(first: Iterable<Pair>, second: Iterator<Pair, void>, reverse: boolean): Iterable<Pair> {
  let other = second.next()
  for (const pair of first) {
    for (; !other.done && other.value[0] < pair[0] !== reverse; other = second.next()) yield other.value
    yield pair
  }
  for (; !other.done; other = second.next()) yield other.value
}

/**
 * Counts the keys of a range before a change. The time grows with the later changes or the keys, whichever
 * are fewer.
 */
function* count(
  state: StoreState,
  { from, below }: KeyRange,
  before: Position,
  budget: ReadBudget,
): Pausable<number> {
  const range = toBounds({ from, below })
  let found = state.keys.count(range)
  if (before >= positionAt(state.revision + 1)) return found
  if (state.changes.count({ from: before }) <= found + state.deleted.count(range)) {
    for (const [, { key, version }] of state.changes.range({ from: before })) {
      if (version <= 1 && contains(range, key)) found += version === 0 ? 1 : -1
      if (budget.step()) yield
    }
    return found
  }
  found = 0
  for (const each of scan(state, range, before)) {
    if (each !== undefined) found += 1
    if (budget.step()) yield
  }
  return found
}

export interface RangeQuery {
  readonly range: KeyRange
  /** Default: the current revision. */
  readonly revision?: number | undefined
  /** Maximum number of keys in the response. Default: all. */
  readonly limit?: number | undefined
  /** Keys that are equal in this stay in ascending order. Default: `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined
  readonly isDescending?: boolean | undefined
  /** Leaves out keys beyond these bounds, which are included. */
  readonly filter?:
    | { readonly [Field in 'createRevision' | 'modRevision']: readonly [min: number, max: number] }
    | undefined
  /** Default: the response has keys and values. */
  readonly only?: 'keys' | 'count' | undefined
}

export interface RangeResult {
  readonly keys: readonly KeyValue[]
  /** True if `limit` has left out keys. */
  readonly hasMore: boolean
  /** Number of keys in the range, whatever `limit` and `filter` say. */
  readonly count: number
}

/** The rows that the ranges of one request may still read, and the bytes that its response may still take. */
export class ReadBudget {
  readonly #bytesMax: number
  readonly #rowsMax: number
  #bytes = 0
  #rows = 0
  #pauseAtRows = rowsPerPause

  /** @param bytesMax a limit of this node, which applies besides that of the store */
  constructor({ settings, changes }: StoreState, bytesMax = Number.POSITIVE_INFINITY) {
    this.#bytesMax = Math.min(settings.responseBytesMax, bytesMax)
    this.#rowsMax = spareRows + passesMax * changes.size
  }

  /** @throws {Rejection} `too-large` */
  countRows(rows: number): void {
    this.#rows += rows
    if (this.#rows > this.#rowsMax) {
      reject(
        'too-large',
        `One request may read at most ${this.#rowsMax} rows. Use fewer or smaller ranges. ${applied}`,
      )
    }
  }

  /** Counts one row. Returns true if the read should pause. @throws {Rejection} `too-large` */
  step(): boolean {
    this.countRows(1)
    if (this.#rows < this.#pauseAtRows) return false
    this.#pauseAtRows = this.#rows + rowsPerPause
    return true
  }

  /** Returns false, and takes nothing, if the key does not fit. The first key always fits. */
  tryTake(found: KeyWrite, withValue = true): boolean {
    const bytes = sizeOfChange(withValue ? found : { key: found.key, value: null })
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) return false
    this.#bytes += bytes
    return true
  }

  /** @throws {Rejection} `too-large` */
  take(found: KeyValue, withValue = true): KeyValue {
    if (this.tryTake(found, withValue)) return found
    const advice = `Ask for fewer keys, or set a limit. ${applied}`
    return reject('too-large', `The response would have more than ${this.#bytesMax} bytes. ${advice}`)
  }
}

/**
 * Reads a range as it was before the change at `before`. The caller has checked that this is not compacted. A
 * page in the order of the keys ends early if the response is full.
 *
 * @throws {Rejection} `too-large`: the budget is used up, or there are too many keys to sort
 */
export function* readRange(
  state: StoreState,
  query: RangeQuery,
  before: Position,
  budget: ReadBudget,
): Pausable<RangeResult> {
  const total = yield* count(state, query.range, before, budget)
  if (query.only === 'count' || total === 0) return { keys: [], hasMore: false, count: total }
  const { range, limit, sortBy = 'key', isDescending = false, filter } = query
  const withValue = query.only !== 'keys'
  const found =
    sortBy === 'key'
      ? scan(state, range, before, isDescending)
      : yield* sort(scan(state, range, before), query, compareBy(sortBy, isDescending, budget), budget)
  const keys: KeyValue[] = []
  for (const each of found) {
    if (budget.step()) yield
    if (each === undefined || !passes(each, filter)) continue
    const mayEnd = limit !== undefined && sortBy === 'key' && keys.length > 0
    if (keys.length === limit || (mayEnd && !budget.tryTake(each, withValue))) {
      return { keys, hasMore: true, count: total }
    }
    keys.push(mayEnd ? each : budget.take(each, withValue))
  }
  return { keys, hasMore: false, count: total }
}

/** Returns the first keys in this order: one more than the limit. */
function* sort(
  found: Iterable<KeyValue | undefined>,
  { limit = Number.POSITIVE_INFINITY, filter }: RangeQuery,
  order: (a: KeyValue, b: KeyValue) => number,
  budget: ReadBudget,
): Pausable<KeyValue[]> {
  const keys: KeyValue[] = []
  for (const each of found) {
    if (each !== undefined && passes(each, filter)) keys.push(each)
    if (keys.length > limit + Math.max(limit / 4, rowsPerPause)) keys.sort(order).length = limit + 1
    if (keys.length > sortedMax) {
      reject(
        'too-large',
        `At most ${sortedMax} keys can be sorted by anything but their names. Set a lower limit`,
      )
    }
    if (budget.step()) yield
  }
  return keys.sort(order)
}

const passes = (each: KeyValue, filter: RangeQuery['filter']): boolean =>
  filter === undefined ||
  (['createRevision', 'modRevision'] as const).every(
    (field) => each[field] >= filter[field][0] && each[field] <= filter[field][1],
  )

function compareBy(
  field: Exclude<RangeQuery['sortBy'], 'key' | undefined>,
  isDescending: boolean,
  budget: ReadBudget,
) {
  const sign = isDescending ? -1 : 1
  return (a: KeyValue, b: KeyValue): number => {
    if (field !== 'value') return sign * (a[field] - b[field])
    budget.countRows(Math.floor(Math.min(a.value.length, b.value.length) / bytesPerRow))
    return sign * Buffer.compare(a.value, b.value)
  }
}
