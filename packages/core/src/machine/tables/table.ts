// The class `Table`, a sorted map for large collections in a machine's state. The owner of a table accepts or
// rejects writes:
// - A table that is not part of a state accepts all writes.
// - A table of the current state accepts writes only from reducers, and can undo them.
// - A table that a reader received accepts no writes.

import { type InspectOptions, inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption, messageOf, QuorateError } from '../../errors.ts'
import { describedAs } from '../data/encode.ts'
import { mayMakeTable } from '../data/journal.ts'
import type { Draft, Immutable } from '../define/mutability.ts'
import { lendMutables } from '../determinism/mutable-values.ts'
import { createImmer } from '../run/drafts.ts'
import { type Scan, scanProperty } from './table-cursors.ts'
import {
  type IndexBounds,
  type IndexFunctions,
  type IndexItem,
  type IndexKey,
  isIndexKey,
} from './table-indexes.ts'
import { type Bounds, type ChangeLog, copyRow, type Pair, type Row, TableTree } from './table-tree.ts'

const immer = createImmer({ autoFreeze: false })

/** Maximum length of a key, in UTF-16 code units. */
const keyLengthMax = 1024

/** Options of `Table.prefix` and `Table.where`. */
export interface TablePart {
  /** Whether to iterate from the last key to the first. Default: false. */
  readonly reverse?: boolean | undefined
  /** Maximum number of entries to return. Default: all. */
  readonly limit?: number | undefined
}

/**
 * Options of `Table.range` and `Table.whereRange`. `{ from: 'a', below: 'b' }` selects all keys that start
 * with `a`. For an open end, leave its bound out. A bound that is `undefined` is an error, so missing data
 * cannot widen a range.
 */
export interface TableRange<Key = string> extends TablePart {
  /** Lowest key, included. Default: the first. */
  readonly from?: Key
  /** Upper end, excluded. Default: no upper end. */
  readonly below?: Key
}

const partNames = namesOf<TablePart>({ reverse: true, limit: true })
const boundNames = ['from', 'below'] as const
const rangeNames = namesOf<TableRange>({ from: true, below: true, reverse: true, limit: true })

/** Entries of a table, in the order of their keys. The values are frozen. */
export type TableEntries<Value> = IterableIterator<[key: string, value: Immutable<Value>]>

/**
 * The entries of `range`, `prefix`, `where` or `whereRange` without a `limit`. A watch of a service can
 * return them.
 */
export interface TableSelection<Value> extends TableEntries<Value> {
  /** Only the compiler has this property. */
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

/** Decides who can write into a table, and records the changes. */
export interface TableOwner extends ChangeLog {
  /** Path of the table, for error messages: `state.seats`. */
  readonly path: string
  /** @throws {QuorateError} `BadOption`: the table cannot be written now */
  assertWritable(): void
  /** Only present while the reads of a function are recorded. */
  readonly reads?: ReadLog
}

/** Learns which entries a function depends on. */
export interface ReadLog {
  /** It depends on which keys exist in this range, but not on their values. */
  keys(bounds: Bounds): void
  rows(bounds: Bounds): void
  indexed(index: string, bounds: IndexBounds): void
}

class TableInternals {
  readonly tree: TableTree
  readonly owner: TableOwner

  constructor(tree: TableTree, owner: TableOwner) {
    this.tree = tree
    this.owner = owner
  }
}

/** Gives other modules access to the private tree and owner of a table. */
export let internalsOf: <Value>(table: Table<Value>) => TableInternals
/** Makes a table from a tree, without copying it. */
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
 * - Only reducers can write into it. If a command is rejected, its writes are undone.
 * - Keys have at most 1,024 UTF-16 code units and are sorted by them, so `'B'` comes before `'a'`.
 * - A value can be anything that a state can contain, except for a table. `set` stores a copy, and all
 *   methods return frozen values.
 */
export class Table<in out Value, Keys extends TableIndexKeys<Keys> = Record<never, never>> {
  static {
    internalsOf = (table) => new TableInternals(table.#tree, table.#owner)
    tableFrom = (tree, owner) => new Table(new TableInternals(tree, owner) as never)
  }

  /** Only the compiler has this property. With it, code that needs an index accepts no table without it. */
  declare readonly indexKeys?: Keys
  readonly #tree: TableTree
  readonly #owner: TableOwner

  /**
   * Makes a table, with the given entries if there are any: `new Table([['a1', { holder: 'ann' }]])`.
   *
   * @throws {QuorateError} `BadOption`: a reducer calls it, or a key is not valid
   */
  constructor(entries: Iterable<readonly [key: string, value: Immutable<Value>]> = []) {
    const isInternal = entries instanceof TableInternals
    const { tree, owner } = isInternal ? entries : new TableInternals(new TableTree(), newTableOwner())
    this.#tree = tree
    this.#owner = owner
    Object.freeze(this)
    if (!isInternal) for (const [key, value] of entries) this.set(key, value)
  }

  get size(): number {
    this.#owner.reads?.keys({})
    return this.#tree.size
  }

  has(key: string): boolean {
    this.#owner.reads?.keys(onlyKey(key))
    return this.#tree.has(key)
  }

  /** Returns the value of a key, frozen; `undefined` if there is none. */
  get(key: string): Immutable<Value> | undefined {
    this.#owner.reads?.rows(onlyKey(key))
    return this.#lend(this.#tree.get(key))
  }

  /**
   * Stores a copy of `value`.
   *
   * @throws {QuorateError} `BadOption`: only a running reducer can write into this table, or the key is not
   * valid; `Unserializable`: a state cannot hold the value
   */
  set(key: string, value: Immutable<Value>): this {
    this.#owner.assertWritable()
    this.#checkKey(key)
    this.#tree.set(this.#copy(key, value), this.#owner)
    return this
  }

  /**
   * Changes a value. `change` either changes it in place, or returns a new one.
   *
   * ```ts
   * state.seats.update('a1', (seat) => {
   *   seat.notes.push('paid')
   * })
   * ```
   *
   * @returns the new value, frozen; `undefined` if the table has no such key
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
    const after = immer.produce(before, change as (value: unknown) => unknown) as Immutable<Value>
    if (!Object.is(after, before)) this.set(key, after)
    return this.get(key)
  }

  /** Deletes an entry. Returns false if there was none. Throws the same errors as `set`. */
  delete(key: string): boolean {
    this.#owner.assertWritable()
    return this.#tree.delete(key, this.#owner)
  }

  /**
   * Deletes all entries, which takes the same time for any number of them. Throws the same errors as `set`.
   */
  clear(): void {
    this.#owner.assertWritable()
    if (this.size > 0) this.#tree.clear(this.#owner)
  }

  /** Returns the entry with the lowest key; `undefined` if the table is empty. */
  first(): [key: string, value: Immutable<Value>] | undefined {
    return this.#edge(false)
  }

  /** Returns the entry with the highest key; `undefined` if the table is empty. */
  last(): [key: string, value: Immutable<Value>] | undefined {
    return this.#edge(true)
  }

  /**
   * Iterates over the current entries in the order of their keys. Later changes do not affect the iteration.
   *
   * ```ts
   * for (const [key, job] of state.jobs.range({ from: '2026-01', below: '2026-02', limit: 100 })) …
   * ```
   *
   * @throws {QuorateError} `BadOption`: an option is unknown or has a wrong type
   */
  range(range?: Unlimited<TableRange>): TableSelection<Value>
  range(range: TableRange): TableEntries<Value>
  range(range: TableRange = {}): TableEntries<Value> {
    checkOptions(range)
    const { from, below, reverse, limit } = range
    checkBounds(range)
    return this.#scan(limit, null, { from, below, reverse })
  }

  /**
   * Returns the number of entries in a range of keys. This takes some microseconds, however many there are.
   *
   * @throws {QuorateError} `BadOption`: an option is unknown or has a wrong type
   */
  count(range: Pick<TableRange, 'from' | 'below'>): number {
    checkOptions(range, boundNames)
    checkBounds(range)
    this.#owner.reads?.keys(range)
    return this.#tree.count(range)
  }

  /** Iterates over the entries whose keys start with `prefix`. Otherwise works like `range`. */
  prefix(prefix: string, part?: Unlimited<TablePart>): TableSelection<Value>
  prefix(prefix: string, part: TablePart): TableEntries<Value>
  prefix(prefix: string, part: TablePart = {}): TableEntries<Value> {
    checkOptions(part, partNames)
    // A call of `range` with `{ ...part, … }` would take several times as long.
    const { reverse, limit } = part
    return this.#scan(limit, null, { from: prefix, below: endOfPrefix(prefix), reverse })
  }

  [Symbol.iterator](): TableEntries<Value> {
    return this.range()
  }

  /**
   * Returns a copy of this table with indexes, by which `where` and `whereRange` find entries.
   *
   * ```ts
   * initial: () => ({
   *   jobs: new Table<Job>().indexedBy({ status: (job) => job.status, dueMs: (job) => job.dueMs }),
   * })
   * ```
   *
   * Each function gets a value of the table and returns its index key. It may return an array of several
   * index keys, or `undefined` to leave the entry out of the index. If it throws, `set` throws the same
   * error.
   *
   * The functions are part of the machine: raise its version when you change one. A migrated state gets the
   * indexes that `initial` defines. A migration or a restart rebuilds them, in some seconds for a million
   * entries.
   *
   * @throws {QuorateError} `BadOption`: a reducer calls it, or a function returned a value that is not an
   * index key
   */
  indexedBy<NewKeys extends TableIndexKeys<NewKeys>>(
    indexes: TableIndexes<Value, NewKeys>,
  ): Table<Value, NewKeys> {
    const owner = newTableOwner()
    this.#owner.reads?.rows({})
    for (const [name, keyOf] of Object.entries(indexes)) {
      if (typeof keyOf !== 'function') {
        badOption(`indexedBy: '${name}' must be a function, such as (value) => value.${name}`)
      }
    }
    return tableFrom(this.#tree.indexedBy(indexes as IndexFunctions), owner) as unknown as Table<
      Value,
      NewKeys
    >
  }

  /**
   * Iterates over the entries that have this index key. Otherwise works like `range`.
   *
   * ```ts
   * for (const [key, job] of state.jobs.where('status', 'failed')) …
   * ```
   *
   * @throws {QuorateError} `BadOption`: the table has no such index, `key` is not an index key, or an option
   * is not valid
   */
  where<Name extends keyof Keys>(
    index: Name,
    key: Keys[Name],
    part?: Unlimited<TablePart>,
  ): TableSelection<Value>
  where<Name extends keyof Keys>(index: Name, key: Keys[Name], part: TablePart): TableEntries<Value>
  where(index: string, key: IndexKey, part: TablePart = {}): TableEntries<Value> {
    this.#checkIndex('where', index)
    checkOptions(part, partNames)
    const { reverse = false, limit } = part
    const { from, below } = boundsAt(key)
    return this.#scan(limit, index, { from, below, reverse })
  }

  /**
   * Iterates over the entries in a range of index keys, by default over the whole index. Works like `range`,
   * but sorts the entries by their index keys first, and then by their keys.
   *
   * ```ts
   * for (const [key, job] of state.jobs.whereRange('dueMs', { below: now, limit: 100 })) …
   * ```
   *
   * @throws {QuorateError} `BadOption`: the table has no such index, or an option is not valid
   */
  whereRange<Name extends keyof Keys>(
    index: Name,
    range?: Unlimited<TableRange<Keys[Name]>>,
  ): TableSelection<Value>
  whereRange<Name extends keyof Keys>(index: Name, range: TableRange<Keys[Name]>): TableEntries<Value>
  whereRange(index: string, range: TableRange<IndexKey> = {}): TableEntries<Value> {
    this.#checkIndex('whereRange', index)
    checkOptions(range)
    const { reverse = false, limit } = range
    const from = lowestItem('from', range.from)
    const below = lowestItem('below', range.below)
    return this.#scan(limit, index, { from, below, reverse })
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
    for (const table of [this, earlier]) table.#owner.reads?.rows({})
    const changes = this.#tree.changesSince(earlier.#tree)
    for (const { before, after } of changes) for (const value of [before, after]) this.#lend(value)
    return changes as TableChange<Value>[]
  }

  /** Returns all entries in order. `new Table(entries)` restores the table without its indexes. */
  toJSON(): [key: string, value: Immutable<Value>][] {
    return [...this]
  }

  #scan(limit: number | undefined, index: string | null, bounds: Bounds | IndexBounds): TableEntries<Value> {
    const { path, reads } = this.#owner
    const tree = this.#tree.snapshot()
    const scan = { tree, path, limit, index, bounds } as Scan
    if (scan.index === null) reads?.rows(scan.bounds)
    else reads?.indexed(scan.index, scan.bounds)
    const pairs = scan.index === null ? tree.pairs(scan.bounds) : tree.indexedPairs(scan.index, scan.bounds)
    const entries: TableEntries<Value> & { [scanProperty]?: Scan } = this.#pairs(pairs, limit)
    entries[scanProperty] = scan
    return entries
  }

  *#pairs(pairs: Iterable<Pair>, limit = Number.POSITIVE_INFINITY): TableEntries<Value> {
    let left = limit
    if (left > 0) {
      for (const pair of pairs) {
        yield this.#lendPair(pair)
        if (--left === 0) return
      }
    }
  }

  #edge(isLast: boolean): [string, Immutable<Value>] | undefined {
    const pair = this.#tree.edge(isLast)
    this.#owner.reads?.rows(isLast ? { from: pair?.[0] } : { below: pair && onlyKey(pair[0]).below })
    return pair && this.#lendPair(pair)
  }

  #lendPair(pair: Pair): [string, Immutable<Value>] {
    this.#lend(pair[1])
    return pair as [string, Immutable<Value>]
  }

  #lend(value: unknown): Immutable<Value> {
    lendMutables(value)
    return value as Immutable<Value>
  }

  #copy(key: string, value: unknown): Row {
    try {
      return copyRow(key, value)
    } catch (cause) {
      const what = `${this.#owner.path}['${key}']`
      throw new QuorateError('Unserializable', `${what}: ${messageOf(cause)}`, { cause })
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
        `${path}.set('${key.slice(0, 20)}…', …): the key must have at most ${keyLengthMax} UTF-16 code units (got ` +
          `${key.length}). If the key comes from a client, check its length first`,
      )
    }
  }
}

Object.defineProperty(Table.prototype, describedAs, {
  value:
    "a Table, which can only be a property at the top level of a machine's state. Use its entries instead: [...table]",
})

Object.defineProperty(Table.prototype, inspect.custom, { value: inspectTable })

/** Shows a table like a Map, for example in `console.log`. Shows only the first entries if there are many. */
function inspectTable(
  this: Table<unknown>,
  depth: number | null,
  options: InspectOptions,
  show: typeof inspect,
): string {
  if (depth !== null && depth < 0) return '[Table]'
  const { maxArrayLength = 100 } = options
  // `maxArrayLength` can be any number, even a negative one, and `null` for no limit.
  const limit = Number.isFinite(maxArrayLength)
    ? Math.max(0, Math.trunc(maxArrayLength as number))
    : undefined
  const shown = new Map(this.range({ limit }))
  const text = show(shown, { ...options, depth })
  const more = this.size - shown.size
  return `Table(${this.size}) ${text.slice(text.indexOf('{'))}${more > 0 ? ` and ${more} more` : ''}`
}

function newTableOwner(): TableOwner {
  if (!mayMakeTable()) {
    badOption('A reducer cannot make a Table. Make it in initial or migrate, and fill it in the reducer')
  }
  return noOwner
}

const noOwner: TableOwner = { path: 'table', assertWritable: () => undefined, note: () => undefined }

/** Callers can pass any value as a key. */
const onlyKey = (key: unknown): Bounds =>
  typeof key === 'string' ? { from: key, below: `${key}\0` } : { below: '' }

/** Returns the first string that sorts after all strings with this prefix; `undefined` if there is none. */
function endOfPrefix(prefix: string): string | undefined {
  if (typeof prefix !== 'string') {
    badOption(`Table.prefix: the prefix must be a string (got ${inspect(prefix)})`)
  }
  let end = prefix.length
  while (end > 0 && prefix.charCodeAt(end - 1) === 0xffff) end--
  return end === 0
    ? undefined
    : prefix.slice(0, end - 1) + String.fromCharCode(prefix.charCodeAt(end - 1) + 1)
}

function boundsAt(by: IndexKey): Omit<IndexBounds, 'reverse'> {
  checkIndexKey('where: the key', by)
  return { from: { by, key: '' }, below: { by, key: aboveAllKeys } }
}

const aboveAllKeys = '\uffff'.repeat(keyLengthMax + 1)

/** Returns the position in an index at which the entries with this index key start. */
function lowestItem(name: string, by: IndexKey | undefined): IndexItem | undefined {
  if (by === undefined) return undefined
  checkIndexKey(`whereRange: ${name}`, by)
  return { by, key: '' }
}

/** Without this check, a misspelt option or a missing value would select all entries. */
function checkOptions(range: TableRange<unknown>, names: readonly string[] = rangeNames): void {
  if (typeof range !== 'object' || range === null || Array.isArray(range)) {
    badOption(
      `The range of a table must be an object such as { from: 'a', below: 'b' } (got ${inspect(range)})`,
    )
  }
  failOnProblem('The range of a table: ', unknownName(Object.keys(range), names, 'option '))
  for (const name of boundNames) {
    if (name in range && range[name] === undefined) {
      badOption(`The range of a table: ${name} is undefined. For a range without this bound, leave it out`)
    }
  }
  const { limit } = range
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 0)) {
    badOption(`The range of a table: limit must be an integer of at least 0 (got ${inspect(limit)})`)
  }
}

function checkBounds({ from, below }: TableRange): void {
  for (const bound of [from, below]) {
    if (bound !== undefined && typeof bound !== 'string') {
      badOption(`The range of a table: from and below must be strings (got ${inspect(bound)})`)
    }
  }
}

function checkIndexKey(name: string, key: unknown): void {
  if (!isIndexKey(key)) {
    badOption(`${name} must be an index key: a string, number, bigint or boolean (got ${inspect(key)})`)
  }
}

/** Returns the names of a table's indexes. */
export const listIndexes = (table: Table<unknown>): string[] =>
  Object.keys(internalsOf(table).tree.indexFunctions ?? {})
