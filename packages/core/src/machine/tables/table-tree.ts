// The entries of a table in a B+ tree, sorted by the UTF-16 code units of the keys, with a hash of all
// entries.
//
// Taking a snapshot is fast for any number of entries: the snapshot shares the nodes of the tree, and the
// first change to a shared node copies it. Values of a restored snapshot stay encoded until they are read.

import { encode } from '../data/encode.ts'
import { PackedValue } from '../data/frozen-copy.ts'
import { rowBytes } from '../data/size.ts'
import { BTree, countBelow, diffTrees } from '../data/sorted-tree.ts'
import { Walk, walkAll } from '../data/walk.ts'
import {
  emptyIndexes,
  type IndexBounds,
  type IndexFunctions,
  type IndexItem,
  type IndexMove,
  type TableIndexes,
} from './table-indexes.ts'

type Tree = BTree<string, unknown>

export type Pair = [key: string, value: unknown]

/** The keys from `from`, included, to `below`, excluded. */
export interface Bounds {
  readonly from?: string | undefined
  readonly below?: string | undefined
  readonly reverse?: boolean | undefined
}

/** Receives functions that undo changes. `note` is called before the change is made. */
export interface ChangeLog {
  note(undo: () => void): void
}

export interface EntryChange {
  readonly key: string
  readonly before: unknown
  readonly after: unknown
}

/** Estimated memory of the shared nodes that a write copies. */
const nodeBytes = 2000

/** Stored in place of the value `undefined`, to distinguish it from a missing key. */
const storedUndefined = Symbol('undefined')

export class TableTree {
  #tree: Tree
  readonly hash: EntryHash
  readonly #isSnapshot: boolean
  /** `null` if there are none. */
  #indexes: TableIndexes | null
  /** Snapshot of the current entries; `null` if none was taken. */
  #snapshot: TableTree | null = null
  #writtenBytes = 0
  #entryBytes: number

  constructor(
    tree: Tree = emptyTree(),
    hash: EntryHash = new EntryHash(),
    entryBytes = 0,
    indexes: TableIndexes | null = null,
    isSnapshot = false,
  ) {
    this.#tree = tree
    this.hash = hash
    this.#entryBytes = entryBytes
    this.#indexes = indexes
    this.#isSnapshot = isSnapshot
  }

  get size(): number {
    return this.#tree.size
  }

  /** Estimated memory of the entries. Snapshots contain it, so that their values can stay encoded. */
  get entryBytes(): number {
    return this.#entryBytes
  }

  /** Estimated memory of the entries and their indexes. */
  get bytes(): number {
    return this.#entryBytes + (this.#indexes?.bytes ?? 0)
  }

  /**
   * Estimated memory of all writes so far. Subtract an earlier snapshot's value to estimate the memory that
   * this tree does not share with that snapshot.
   */
  get writtenBytes(): number {
    return this.#writtenBytes
  }

  get indexFunctions(): IndexFunctions | null {
    return this.#indexes?.functions ?? null
  }

  /** Checks the type, because `compareKeys` finds values such as `undefined` equal to every string. */
  has(key: string): boolean {
    return typeof key === 'string' && this.#tree.get(key) !== undefined
  }

  get(key: string): unknown {
    return typeof key === 'string' ? unstored(this.#tree.get(key)) : undefined
  }

  /** Stores a row that `copyRow` returned. If an index function throws, nothing changes. */
  set({ key, value, walk }: Row, log: ChangeLog): void {
    const stored = this.#tree.get(key)
    const move = this.#moveOf(key, stored, toStored(value))
    this.#noteEntry(log, key, stored, move)
    if (stored !== undefined) this.#subtract(key, unstored(stored))
    this.hash.add(walk)
    const bytes = rowBytes + walk.bytes
    this.#entryBytes += bytes
    this.#writtenBytes += bytes + nodeBytes
    this.#put(key, value)
    if (move !== null) this.#indexes?.move(move)
  }

  delete(key: string, log: ChangeLog): boolean {
    const stored = typeof key === 'string' ? this.#tree.get(key) : undefined
    if (stored === undefined) return false
    const move = this.#moveOf(key, stored, undefined)
    this.#noteEntry(log, key, stored, move)
    this.#subtract(key, unstored(stored))
    this.#tree.delete(key)
    this.#writtenBytes += nodeBytes
    this.#snapshot = null
    if (move !== null) this.#indexes?.move(move)
    return true
  }

  clear(log: ChangeLog): void {
    const tree = this.#tree
    const indexes = this.#indexes
    const restore = this.#restorer()
    log.note(() => {
      this.#tree = tree
      this.#indexes = indexes
      restore()
    })
    this.#tree = emptyTree()
    Object.assign(this.hash, { low: 0, high: 0 })
    this.#entryBytes = 0
    this.#snapshot = null
    if (this.#indexes !== null) this.#indexes = emptyIndexes(this.#indexes.functions)
  }

  edge(isLast: boolean): Pair | undefined {
    const key = isLast ? this.#tree.maxKey() : this.#tree.minKey()
    return key === undefined ? undefined : [key, this.get(key)]
  }

  count({ from, below }: Bounds): number {
    const end = below === undefined ? this.size : countBelow(this.#tree, below)
    return Math.max(0, end - (from === undefined ? 0 : countBelow(this.#tree, from)))
  }

  /** Iterates over entries in order. The tree must not change meanwhile. */
  *pairs({ from, below, reverse = false }: Bounds = {}): IterableIterator<Pair> {
    const pairs = reverse ? this.#tree.entriesReversed(below, undefined, true) : this.#tree.entries(from)
    for (const [key, stored] of pairs) {
      if (reverse ? from !== undefined && key < from : below !== undefined && key >= below) return
      yield [key, unstored(stored)]
    }
  }

  /**
   * Iterates over all entries for encoding, without decoding packed values. Each step overwrites the yielded
   * array.
   */
  *packedPairs(): IterableIterator<Pair> {
    for (const pair of this.#tree.entries(undefined, [])) {
      pair[1] = encodable(pair[1])
      yield pair
    }
  }

  /** Returns an immutable copy. It is the same object until the next change. */
  snapshot(): TableTree {
    if (this.#isSnapshot) return this
    this.#snapshot ??= this.#copy(this.#indexes?.copy() ?? null, true)
    return this.#snapshot
  }

  /** Returns a copy that can be changed. */
  copy(): TableTree {
    return this.#copy(this.#indexes?.copy() ?? null)
  }

  /** Returns a copy with these indexes instead of the current ones. Throws what an index function throws. */
  indexedBy(functions: IndexFunctions | null): TableTree {
    if (functions === null) return this.#copy(null)
    const indexes = emptyIndexes(functions)
    for (const [key, stored] of this.#tree.entries(undefined, [])) {
      const value = stored instanceof PackedValue ? stored.peek() : unstored(stored)
      indexes.move({ key: key as string, from: null, to: indexes.keysOf(value) })
    }
    return this.#copy(indexes)
  }

  /** Iterates over entries in the order of an index. The tree must not change meanwhile. */
  *indexedPairs(index: string, bounds: IndexBounds): IterableIterator<Pair> {
    for (const { key } of this.indexItems(index, bounds)) yield [key, this.get(key)]
  }

  indexItems(index: string, bounds: IndexBounds): Iterable<IndexItem> {
    return this.#indexes?.items(index, bounds) ?? []
  }

  /** Returns the entries whose values differ from those of an earlier version, in the order of keys. */
  changesSince(earlier: TableTree): EntryChange[] {
    const changes: EntryChange[] = []
    for (const [key, before, after] of diffTrees(earlier.#tree, this.#tree)) {
      if (before === undefined || after === undefined || !isEqual(before, after)) {
        changes.push({ key, before: unstored(before), after: unstored(after) })
      }
    }
    return changes
  }

  /**
   * Iterates over the keys that were written since an earlier version, in order, even if their values are
   * equal. The time depends on their number.
   */
  *writtenSince(earlier: TableTree, { from, below }: Bounds = {}): IterableIterator<string> {
    for (const [key] of diffTrees(earlier.#tree, this.#tree, from, below)) yield key
  }

  /** Estimates how many keys `writtenSince` returns. */
  estimateWrites(earlier: TableTree): number {
    return (this.#writtenBytes - earlier.#writtenBytes) / nodeBytes + Math.abs(this.size - earlier.size)
  }

  /** Returns whether both trees have this key, with equal values. */
  hasEqual(other: TableTree, key: string): boolean {
    const own = this.#tree.get(key)
    const others = other.#tree.get(key)
    return own !== undefined && others !== undefined && (own === others || isEqual(own, others))
  }

  /** Returns the items that an index has for a key of the table. */
  itemsOf(index: string, key: string): IndexItem[] {
    if (this.#indexes === null || !this.has(key)) return []
    return this.#indexes.keysIn(index, this.get(key)).map((by) => ({ by, key }))
  }

  /**
   * Adds the next entry of a snapshot, without hashing it. Returns false if the tree has this key or a higher
   * one.
   */
  append(key: string, value: unknown): boolean {
    const last = this.#tree.maxKey()
    if (last !== undefined && key <= last) return false
    this.#put(key, value)
    return true
  }

  #subtract(key: string, value: unknown): void {
    const walk = walkAll(key, value)
    this.hash.remove(walk)
    this.#entryBytes -= rowBytes + walk.bytes
  }

  #copy(indexes: TableIndexes | null, isSnapshot = false): TableTree {
    const hash = new EntryHash(this.hash.low, this.hash.high)
    const copy = new TableTree(this.#tree.clone(), hash, this.#entryBytes, indexes, isSnapshot)
    copy.#writtenBytes = this.#writtenBytes
    return copy
  }

  /** @param move change of the entry's index keys; `null` if there are no indexes */
  #noteEntry(log: ChangeLog, key: string, stored: unknown, move: IndexMove | null): void {
    const restore = this.#restorer()
    log.note(() => {
      if (stored === undefined) this.#tree.delete(key)
      else this.#tree.set(key, stored)
      if (move !== null) this.#indexes?.move({ key, from: move.to, to: move.from })
      restore()
    })
  }

  /** Returns a function that restores the current hash, size and snapshot. */
  #restorer(): () => void {
    const { low, high } = this.hash
    const entryBytes = this.#entryBytes
    const snapshot = this.#snapshot
    return () => {
      Object.assign(this.hash, { low, high })
      this.#entryBytes = entryBytes
      this.#snapshot = snapshot
    }
  }

  /** Calls the index functions. They can throw, so this must happen before any change. */
  #moveOf(key: string, before: unknown, after: unknown): IndexMove | null {
    const indexes = this.#indexes
    if (indexes === null) return null
    const keysOf = (stored: unknown) => (stored === undefined ? null : indexes.keysOf(unstored(stored)))
    return { key, from: keysOf(before), to: keysOf(after) }
  }

  #put(key: string, value: unknown): void {
    this.#tree.set(key, toStored(value))
    this.#snapshot = null
  }
}

/** A frozen copy of a key and a value, and the walk that has hashed and measured them. */
export interface Row {
  readonly key: string
  readonly value: unknown
  readonly walk: Walk
}

/** @throws {QuorateError} `Unserializable`: the message says what in the value cannot be stored */
export function copyRow(key: string, value: unknown): Row {
  const walk = new Walk(true)
  return { key: walk.visit(key), value: walk.visit(value), walk }
}

const toStored = (value: unknown): unknown => (value === undefined ? storedUndefined : value)

function unstored(stored: unknown): unknown {
  if (stored instanceof PackedValue) return stored.value
  return stored === storedUndefined ? undefined : stored
}

function encodable(stored: unknown): unknown {
  return stored instanceof PackedValue && stored.bytes !== null ? stored : unstored(stored)
}

/** Compares bytes, because a restored snapshot contains other objects for the same values. */
const isEqual = (a: unknown, b: unknown): boolean => Buffer.compare(bytesOf(a), bytesOf(b)) === 0

function bytesOf(stored: unknown): Uint8Array {
  return (stored instanceof PackedValue ? stored.bytes : null) ?? encode(unstored(stored))
}

const emptyTree = (): Tree => new BTree(undefined, compareKeys)

const compareKeys = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

/**
 * The hash of all entries: the sum of their hashes, in two halves of 32 bits. It does not depend on their
 * order, so replicas with equal entries have equal hashes. `remove` subtracts the hash of the removed entry.
 */
export class EntryHash {
  low: number
  high: number

  constructor(low = 0, high = 0) {
    this.low = low
    this.high = high
  }

  add({ low, high }: Walk): void {
    this.low = (this.low + low) | 0
    this.high = (this.high + high) | 0
  }

  remove({ low, high }: Walk): void {
    this.low = (this.low - low) | 0
    this.high = (this.high - high) | 0
  }
}
