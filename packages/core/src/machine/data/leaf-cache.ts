// Keeps the encoded rows of a table from one snapshot to the next. The rows are stored in the *leaves* of a
// copy-on-write tree, so a leaf that two snapshots share has the same bytes in both. In a large table, that is
// true of most leaves.
//
// The cache is local to a replica, and does not count toward the size of the state. It holds leaves weakly,
// and their bytes as Latin-1 strings, which take less memory than byte arrays.

import { getHeapStatistics } from 'node:v8'
import type { Leaf } from './sorted-tree.ts'

const defaultBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 16)

/** Estimated memory of an entry, without its bytes. */
const entryOverheadBytes = 64

export class LeafCache {
  /** Half of the cache's limit, because the leaves of two snapshots may all differ. */
  readonly #snapshotBytesMax: number

  #previous = new WeakMap<Leaf, string>()
  #current = new WeakMap<Leaf, string>()
  #currentBytes = 0

  constructor(bytesMax: number = defaultBytesMax) {
    this.#snapshotBytesMax = bytesMax / 2
  }

  /** True once the current snapshot has used up its share. The last leaf may exceed it. */
  get isFull(): boolean {
    return this.#currentBytes >= this.#snapshotBytesMax
  }

  /** Forgets the leaves that the last snapshot did not `keep`. */
  startSnapshot(): void {
    this.#previous = this.#current
    this.#current = new WeakMap()
    this.#currentBytes = 0
  }

  /** Returns the bytes that the previous snapshot kept for this leaf. */
  get(leaf: Leaf): string | undefined {
    return this.#previous.get(leaf)
  }

  /** Keeps a leaf's bytes for the next snapshot. The cache must not be full. */
  keep(leaf: Leaf, bytes: string): void {
    this.#current.set(leaf, bytes)
    this.#currentBytes += entryOverheadBytes + bytes.length
  }
}
