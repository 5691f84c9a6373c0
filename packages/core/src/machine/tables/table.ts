// `Table` is a sorted map for large collections in a machine's state. It is the public face of a `TableTree`,
// which holds the entries.
//
// Every table has an owner, which decides whether a write is allowed:
// - A table that is not yet part of a state accepts all writes.
// - A table in the current state accepts writes only from reducers, and records how to undo them.
// - A table that was handed to a reader accepts no writes.

import { type InspectOptions, inspect } from 'node:util'
import { unknownName } from '../../check-options.ts'
import { badOption, messageOf, QuorateError } from '../../errors.ts'
import { describedAs } from '../data/describe.ts'
import { mayCreateTable } from '../data/journal.ts'
import { keyAfter } from '../data/sorted-tree.ts'
import type { Draft, Immutable } from '../define/mutability.ts'
import { backUpMutables } from '../determinism/mutable-values.ts'
import { findImmer } from '../run/drafts.ts'
import { type Scan, scanProperty } from './table-cursors.ts'
import type { IndexBounds, IndexFunctions, IndexKey } from './table-indexes.ts'
import {
  boundOptions,
  checkOptions,
  checkStringBounds,
  endOfPrefix,
  indexKeyRange,
  keyLengthMax,
  partOptions,
  rangeOptions,
  singleKeyRange,
  type TablePart,
  type TableRange,
  toIndexBound,
} from './table-ranges.ts'
import { type Bounds, copyRow, type Pair, type Row, TableTree, type UndoLog } from './table-tree.ts'

export type { TablePart, TableRange }

/** How much of an overlong key an error message shows. */
const shownKeyLength = 20

/** Entries of a table, in key order. The values are frozen. */
export type TableEntries<Value> = IteratorObject<[key: string, value: Immutable<Value>], undefined, unknown>

/**
 * The result of `range`, `prefix`, `where` or `whereRange` without a `limit`, which a service's watch can
 * return.
 */
export interface TableSelection<Value> extends TableEntries<Value> {
  /** Exists only at compile time. */
  readonly selects: Immutable<Value>
}

type Unlimited<Options> = Options & { readonly limit?: undefined }

/** An entry that was added (`before` is `undefined`), changed, or removed (`after` is `undefined`). */
export type TableChange<Value> = { readonly key: string } & (
  | { readonly before: undefined; readonly after: Immutable<Value> }
  | { readonly before: Immutable<Value>; readonly after: Immutable<Value> }
  | { readonly before: Immutable<Value>; readonly after: undefined }
)

/** The type of the index keys, for each index. */
export type TableIndexKeys<Keys> = { readonly [Name in keyof Keys]: IndexKey }

/** A table as readers see it, for example in `replica.state`. It lacks the methods that write. */
export interface ReadonlyTable<Value, Keys extends TableIndexKeys<Keys> = Record<never, never>>
  extends Omit<Table<Value, Keys>, 'set' | 'update' | 'delete' | 'clear' | 'indexedBy'> {
  /** See `Table.indexedBy`. */
  indexedBy<NewKeys extends TableIndexKeys<NewKeys>>(
    indexes: TableIndexes<Value, NewKeys>,
  ): ReadonlyTable<Value, NewKeys>
}

type TableIndexes<Value, Keys> = {
  readonly [Name in keyof Keys]: (value: Immutable<Value>) => Keys[Name] | readonly Keys[Name][] | undefined
}

/** Decides who may write to a table, and records how to undo the writes. */
export interface TableOwner extends UndoLog {
  /** The table's path, such as `state.seats`. */
  readonly path: string

  /** Present only while a function's reads are being recorded. */
  readonly reads?: ReadLog

  /** @throws {QuorateError} `BadOption` if the table is not writable right now */
  assertWritable(): void
}

/** Records which entries a function depends on. */
export interface ReadLog {
  /** The function depends on which keys exist in this range, but not on their values. */
  recordKeys(bounds: Bounds): void

  /** The function depends on both the keys and the values in this range. */
  recordRows(bounds: Bounds): void

  /** The function depends on the entries in this range of an index. */
  recordIndexRange(index: string, bounds: IndexBounds): void
}

/** The owner of every table that is not part of a state. */
const standaloneOwner: TableOwner = { path: 'table', assertWritable: () => {}, record: () => {} }

/** A table's private fields. This is a class so that `Table`'s constructor can tell it from entries. */
class TableInternals {
  readonly tree: TableTree
  readonly owner: TableOwner

  constructor(tree: TableTree, owner: TableOwner) {
    this.tree = tree
    this.owner = owner
  }
}

// The static block of `Table` defines these two functions, which keeps them out of the class's public API.

/** Gives other modules access to a table's private tree and owner. */
export let internalsOf: <Value>(table: Table<Value>) => TableInternals

/** Wraps a tree in a table, without copying it. */
export let tableFrom: (tree: TableTree, owner: TableOwner) => Table<unknown>

/**
 * A sorted map from strings to values, for large collections. Changing an entry takes the same time whether
 * the table has ten entries or a million. For a Map, array or object in a state, the time grows with the
 * size, because immer copies the whole collection.
 *
 * ```ts
 * const box = defineMachine({
 *   name: 'box',
 *   version: 1,
 *   initial: () => ({ seats: new Table<{ holder: string }>(), sold: 0 }),
 *   reducers: {
 *     sell(state, input: { seat: string; holder: string }, ctx) {
 *       if (state.seats.has(input.seat)) throw ctx.rejection('taken')
 *       state.seats.set(input.seat, { holder: input.holder })
 *       state.sold += 1
 *     },
 *   },
 * })
 * const seat = await replica.read((state) => state.seats.get('a1'))
 * ```
 *
 * - A table is a property at the top level of a machine's state. `initial` or `migrate` puts it there.
 * - Only reducers can write to it. If a command is rejected, its writes are undone.
 * - Keys have at most 1,024 UTF-16 code units and are sorted by them, so `'B'` comes before `'a'`.
 * - A value can be anything that a state can contain, except for a table. `set` stores a copy, and all
 *   methods return frozen values.
 */
export class Table<in out Value, Keys extends TableIndexKeys<Keys> = Record<never, never>> {
  static {
    internalsOf = (table) => new TableInternals(table.#tree, table.#owner)
    tableFrom = (tree, owner) => new Table(new TableInternals(tree, owner) as never)
  }

  /** Exists only at compile time, so that code that needs an index rejects tables that lack it. */
  declare readonly indexKeys?: Keys

  readonly #tree: TableTree
  readonly #owner: TableOwner

  /**
   * Creates a table, optionally with initial entries: `new Table([['a1', { holder: 'ann' }]])`.
   *
   * @throws {QuorateError} `BadOption` if it is called from a reducer, or a key is invalid
   */
  constructor(entries: Iterable<readonly [key: string, value: Immutable<Value>]> = []) {
    if (entries instanceof TableInternals) {
      this.#tree = entries.tree
      this.#owner = entries.owner
    } else {
      checkMayCreateTable()
      this.#tree = new TableTree()
      this.#owner = standaloneOwner
      for (const [key, value] of entries) this.set(key, value)
    }

    Object.freeze(this)
  }

  get size(): number {
    this.#owner.reads?.recordKeys({})
    return this.#tree.size
  }

  has(key: string): boolean {
    this.#owner.reads?.recordKeys(singleKeyRange(key))
    return this.#tree.has(key)
  }

  /** Returns the frozen value of a key, or `undefined` if there is none. */
  get(key: string): Immutable<Value> | undefined {
    this.#owner.reads?.recordRows(singleKeyRange(key))
    return this.#handOut(this.#tree.get(key))
  }

  /**
   * Stores a copy of `value`.
   *
   * @throws {QuorateError} `BadOption` if the table belongs to a state and the caller is not a reducer, or if
   * the key is invalid; `Unserializable` if a state cannot hold the value
   */
  set(key: string, value: Immutable<Value>): this {
    this.#owner.assertWritable()
    this.#checkKey(key)

    const row = this.#copyRow(key, value)
    this.#tree.set(row, this.#owner)
    return this
  }

  /**
   * Updates a value. `change` either modifies it in place or returns a replacement.
   *
   * ```ts
   * state.seats.update('a1', (seat) => {
   *   seat.notes.push('paid')
   * })
   * ```
   *
   * @returns the new, frozen value, or `undefined` if the table has no such key
   * @throws {QuorateError} the same errors as `set`
   */
  update(
    key: string,
    // biome-ignore lint/suspicious/noConfusingVoidType: a change in place returns nothing.
    change: (value: Draft<Value>) => Value | Draft<Value> | void,
  ): Immutable<Value> | undefined {
    this.#owner.assertWritable()
    if (!this.has(key)) return undefined

    const before = this.get(key)
    const after = findImmer('row').produce(before, change as (value: unknown) => unknown) as Immutable<Value>
    if (!Object.is(after, before)) this.set(key, after)

    return this.get(key)
  }

  /** Deletes an entry. Returns false if there was none. Throws the same errors as `set`. */
  delete(key: string): boolean {
    this.#owner.assertWritable()
    return this.#tree.delete(key, this.#owner)
  }

  /** Deletes all entries in constant time. Throws the same errors as `set`. */
  clear(): void {
    this.#owner.assertWritable()
    if (this.size > 0) this.#tree.clear(this.#owner)
  }

  /** Returns the entry with the lowest key, or `undefined` if the table is empty. */
  first(): [key: string, value: Immutable<Value>] | undefined {
    const pair = this.#tree.first()

    // The result also depends on the absence of any lower key.
    this.#owner.reads?.recordRows({ below: pair && keyAfter(pair[0]) })
    return pair && this.#handOutPair(pair)
  }

  /** Returns the entry with the highest key, or `undefined` if the table is empty. */
  last(): [key: string, value: Immutable<Value>] | undefined {
    const pair = this.#tree.last()

    // The result also depends on the absence of any higher key.
    this.#owner.reads?.recordRows({ from: pair?.[0] })
    return pair && this.#handOutPair(pair)
  }

  /**
   * Iterates over the current entries in key order. Later changes do not affect the iteration.
   *
   * ```ts
   * for (const [key, job] of state.jobs.range({ from: '2026-01', below: '2026-02', limit: 100 })) …
   * ```
   *
   * @throws {QuorateError} `BadOption` if an option is unknown or has the wrong type
   */
  range(range?: Unlimited<TableRange>): TableSelection<Value>
  range(range: TableRange): TableEntries<Value>
  range(range: TableRange = {}): TableEntries<Value> {
    checkOptions(range, rangeOptions)
    const { from, below, reverse, limit } = range
    checkStringBounds(range)

    return this.#scanKeys({ from, below, reverse }, limit)
  }

  /**
   * Returns the number of entries in a range of keys. This takes a few microseconds, however many there are.
   *
   * @throws {QuorateError} `BadOption` if an option is unknown or has the wrong type
   */
  count(range: Pick<TableRange, 'from' | 'below'>): number {
    checkOptions(range, boundOptions)
    checkStringBounds(range)

    this.#owner.reads?.recordKeys(range)
    return this.#tree.count(range)
  }

  /** Iterates over the entries whose keys start with `prefix`. Otherwise works like `range`. */
  prefix(prefix: string, part?: Unlimited<TablePart>): TableSelection<Value>
  prefix(prefix: string, part: TablePart): TableEntries<Value>
  prefix(prefix: string, part: TablePart = {}): TableEntries<Value> {
    checkOptions(part, partOptions)

    // Delegating to `range` with `{ ...part, … }` would take several times as long.
    const { reverse, limit } = part
    return this.#scanKeys({ from: prefix, below: endOfPrefix(prefix), reverse }, limit)
  }

  [Symbol.iterator](): TableEntries<Value> {
    return this.range()
  }

  /**
   * Returns a copy of this table with indexes, which `where` and `whereRange` use to find entries.
   *
   * ```ts
   * initial: () => ({
   *   jobs: new Table<Job>().indexedBy({ status: (job) => job.status, dueMs: (job) => job.dueMs }),
   * })
   * ```
   *
   * Each function gets a value of the table and returns its index key. It may return an array of index keys,
   * or `undefined` to leave the entry out of the index. If it throws, `set` throws the same error.
   *
   * The functions are part of the machine, so raise its version when you change one. A migrated state gets
   * the indexes that `initial` defines. Indexes are rebuilt after a migration or a restart, which takes a few
   * seconds for a million entries.
   *
   * @throws {QuorateError} `BadOption` if it is called from a reducer, or a function returns something other
   * than index keys
   */
  indexedBy<NewKeys extends TableIndexKeys<NewKeys>>(
    indexes: TableIndexes<Value, NewKeys>,
  ): Table<Value, NewKeys> {
    checkMayCreateTable()
    this.#owner.reads?.recordRows({})

    for (const [name, keyOf] of Object.entries(indexes)) {
      if (typeof keyOf !== 'function') {
        badOption(`indexedBy: '${name}' must be a function, such as (value) => value.${name}`)
      }
    }

    const tree = this.#tree.indexedBy(indexes as IndexFunctions)
    return tableFrom(tree, standaloneOwner) as unknown as Table<Value, NewKeys>
  }

  /**
   * Iterates over the entries that have this index key. Otherwise works like `range`.
   *
   * ```ts
   * for (const [key, job] of state.jobs.where('status', 'failed')) …
   * ```
   *
   * @throws {QuorateError} `BadOption` if the table has no such index, `key` is not an index key, or an
   * option is invalid
   */
  where<Name extends keyof Keys>(
    index: Name,
    key: Keys[Name],
    part?: Unlimited<TablePart>,
  ): TableSelection<Value>
  where<Name extends keyof Keys>(index: Name, key: Keys[Name], part: TablePart): TableEntries<Value>
  where(index: string, key: IndexKey, part: TablePart = {}): TableEntries<Value> {
    this.#checkIndex('where', index)
    checkOptions(part, partOptions)

    const { reverse = false, limit } = part
    const { from, below } = indexKeyRange(key)
    return this.#scanIndex(index, { from, below, reverse }, limit)
  }

  /**
   * Iterates over the entries in a range of index keys, by default over the whole index. Works like `range`,
   * but sorts the entries by their index keys first, and then by their keys.
   *
   * ```ts
   * for (const [key, job] of state.jobs.whereRange('dueMs', { below: now, limit: 100 })) …
   * ```
   *
   * @throws {QuorateError} `BadOption` if the table has no such index, or an option is invalid
   */
  whereRange<Name extends keyof Keys>(
    index: Name,
    range?: Unlimited<TableRange<Keys[Name]>>,
  ): TableSelection<Value>
  whereRange<Name extends keyof Keys>(index: Name, range: TableRange<Keys[Name]>): TableEntries<Value>
  whereRange(index: string, range: TableRange<IndexKey> = {}): TableEntries<Value> {
    this.#checkIndex('whereRange', index)
    checkOptions(range, rangeOptions)

    const { reverse = false, limit } = range
    const from = toIndexBound('from', range.from)
    const below = toIndexBound('below', range.below)
    return this.#scanIndex(index, { from, below, reverse }, limit)
  }

  /**
   * Returns the entries that were added, changed or removed since an earlier version of this table, in the
   * order of their keys. Entries that were set to an equal value are left out.
   *
   * ```ts
   * replica.subscribe(({ jobs }) => jobs, (jobs, earlier) => save([...jobs.changesSince(earlier)]))
   * ```
   *
   * The time depends on the number of changes, not on the size of the table. The exception is the first call
   * after this replica has received a snapshot from another one: it compares all entries.
   */
  changesSince(earlier: ReadonlyTable<Value>): TableChange<Value>[] {
    if (!(earlier instanceof Table)) {
      badOption(
        `changesSince: the argument must be an earlier version of the table (got ${inspect(earlier)})`,
      )
    }

    this.#owner.reads?.recordRows({})
    earlier.#owner.reads?.recordRows({})

    const changes = this.#tree.changesSince(earlier.#tree)
    for (const { before, after } of changes) {
      backUpMutables(before)
      backUpMutables(after)
    }
    return changes as TableChange<Value>[]
  }

  /** Returns all entries in order. `new Table(entries)` restores the table without its indexes. */
  toJSON(): [key: string, value: Immutable<Value>][] {
    return [...this]
  }

  #scanKeys(bounds: Bounds, limit: number | undefined): TableEntries<Value> {
    const { path, reads } = this.#owner
    reads?.recordRows(bounds)

    const tree = this.#tree.snapshot()
    return this.#createIterator(tree.pairs(bounds), { tree, path, limit, index: null, bounds })
  }

  #scanIndex(index: string, bounds: IndexBounds, limit: number | undefined): TableEntries<Value> {
    const { path, reads } = this.#owner
    reads?.recordIndexRange(index, bounds)

    const tree = this.#tree.snapshot()
    return this.#createIterator(tree.indexedPairs(index, bounds), { tree, path, limit, index, bounds })
  }

  /** The iterator carries its scan, so that pagination and watches can tell what it selects. */
  #createIterator(pairs: Iterable<Pair>, scan: Scan): TableEntries<Value> {
    const iterator: TableEntries<Value> & { [scanProperty]?: Scan } = this.#handOutPairs(pairs, scan.limit)
    iterator[scanProperty] = scan
    return iterator
  }

  *#handOutPairs(pairs: Iterable<Pair>, limit = Number.POSITIVE_INFINITY): TableEntries<Value> {
    if (limit === 0) return

    let count = 0
    for (const pair of pairs) {
      yield this.#handOutPair(pair)
      count += 1
      if (count === limit) return
    }
  }

  #handOutPair(pair: Pair): [string, Immutable<Value>] {
    this.#handOut(pair[1])
    return pair as [string, Immutable<Value>]
  }

  /**
   * Prepares a value for the application, so that the determinism guard notices writes to its dates and byte
   * arrays.
   */
  #handOut(value: unknown): Immutable<Value> {
    backUpMutables(value)
    return value as Immutable<Value>
  }

  /** Like `copyRow`, but names the entry in the error message. */
  #copyRow(key: string, value: unknown): Row {
    try {
      return copyRow(key, value)
    } catch (cause) {
      const entryPath = `${this.#owner.path}['${key}']`
      throw new QuorateError('Unserializable', `${entryPath}: ${messageOf(cause)}`, { cause })
    }
  }

  #checkIndex(method: string, index: string): void {
    const names = Object.keys(this.#tree.indexFunctions ?? {})
    if (names.includes(index)) return

    const { path } = this.#owner
    if (names.length === 0) {
      badOption(
        `${path}.${method}('${index}', …): the table has no indexes. Define them in initial, with ` +
          `indexedBy({ ${index}: … })`,
      )
    }
    badOption(`${path}.${method}: ${unknownName([index], names, 'index ')}`)
  }

  #checkKey(key: unknown): void {
    const { path } = this.#owner
    if (typeof key !== 'string') badOption(`${path}.set(${inspect(key)}, …): the key must be a string`)

    if (key.length > keyLengthMax) {
      badOption(
        `${path}.set('${key.slice(0, shownKeyLength)}…', …): ` +
          `the key must have at most ${keyLengthMax} UTF-16 code units (got ${key.length}). ` +
          'If the key comes from a client, check its length first',
      )
    }
  }
}

Object.defineProperty(Table.prototype, describedAs, {
  value:
    "a Table, which can only be a property at the top level of a machine's state. Use its entries instead: [...table]",
})

Object.defineProperty(Table.prototype, inspect.custom, { value: inspectTable })

/** Formats a table like a Map, for example in `console.log`. A large table shows only its first entries. */
function inspectTable(
  this: Table<unknown>,
  depth: number | null,
  options: InspectOptions,
  format: typeof inspect,
): string {
  if (depth !== null && depth < 0) return '[Table]'

  const shownEntries = new Map(this.range({ limit: inspectLimit(options) }))
  const mapText = format(shownEntries, { ...options, depth })
  const body = mapText.slice(mapText.indexOf('{'))

  const omittedCount = this.size - shownEntries.size
  const suffix = omittedCount > 0 ? ` and ${omittedCount} more` : ''
  return `Table(${this.size}) ${body}${suffix}`
}

/** Converts `maxArrayLength`, which may be `null` or any number, even a negative one, to a valid `limit`. */
function inspectLimit({ maxArrayLength = 100 }: InspectOptions): number | undefined {
  if (maxArrayLength === null || !Number.isFinite(maxArrayLength)) return undefined
  return Math.max(0, Math.trunc(maxArrayLength))
}

function checkMayCreateTable(): void {
  if (!mayCreateTable()) {
    badOption('A reducer cannot make a Table. Make it in initial or migrate, and fill it in the reducer')
  }
}

/** Returns the names of a table's indexes. */
export const listIndexes = (table: Table<unknown>): string[] =>
  Object.keys(internalsOf(table).tree.indexFunctions ?? {})
