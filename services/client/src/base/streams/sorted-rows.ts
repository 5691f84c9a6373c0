// The map in which a live value keeps the rows of a table.

type Pair = [key: string, row: unknown]

/**
 * An immutable map that iterates in key order.
 *
 * Every change to a live value needs a new snapshot. Copying a `Map` rehashes all of its keys, which for
 * 50,000 rows takes longer than one display frame. This class keeps a sorted array instead, so that a copy
 * only moves pointers.
 */
export class SortedRows implements ReadonlyMap<string, unknown> {
  static readonly empty: SortedRows = new SortedRows([])

  /** Not a `#private` field, so that `console.log`, deep comparisons and Vue's proxies can read it. */
  private readonly pairs: readonly Pair[]

  private constructor(pairs: readonly Pair[]) {
    this.pairs = pairs
  }

  /** Returns a copy with the changes applied, or `this` if nothing differs. `undefined` deletes a key. */
  with(changes: ReadonlyMap<string, unknown>): SortedRows {
    const changedKeys = [...changes.keys()].filter((key) => !Object.is(changes.get(key), this.get(key)))
    if (changedKeys.length === 0) return this

    changedKeys.sort()
    return new SortedRows(merge(this.pairs, changedKeys, changes))
  }

  get size(): number {
    return this.pairs.length
  }

  get(key: string): unknown {
    const pair = this.pairs[lowerBound(this.pairs, key)]
    return pair !== undefined && pair[0] === key ? pair[1] : undefined
  }

  has(key: string): boolean {
    return this.get(key) !== undefined
  }

  *entries(): MapIterator<Pair> {
    for (const [key, row] of this.pairs) yield [key, row]
  }

  *keys(): MapIterator<string> {
    for (const [key] of this.pairs) yield key
  }

  *values(): MapIterator<unknown> {
    for (const [, row] of this.pairs) yield row
  }

  [Symbol.iterator](): MapIterator<Pair> {
    return this.entries()
  }

  forEach(visit: (row: unknown, key: string, rows: this) => void, thisArg?: unknown): void {
    for (const [key, row] of this.pairs) visit.call(thisArg, row, key, this)
  }
}

/** Merges the changes for `sortedKeys` into a copy of `pairs`, in a single pass. */
function merge(
  pairs: readonly Pair[],
  sortedKeys: readonly string[],
  changes: ReadonlyMap<string, unknown>,
): Pair[] {
  // Allocate for the case that every key is new, and trim the array at the end.
  const merged = new Array<Pair>(pairs.length + sortedKeys.length)
  let readIndex = 0
  let writeIndex = 0

  for (const key of sortedKeys) {
    // Copy the unchanged rows before this key, and skip its old row.
    const keyIndex = lowerBound(pairs, key)
    for (; readIndex < keyIndex; readIndex++, writeIndex++) {
      merged[writeIndex] = pairs[readIndex] as Pair
    }
    if (pairs[readIndex]?.[0] === key) readIndex += 1

    const row = changes.get(key)
    if (row !== undefined) {
      merged[writeIndex] = [key, row]
      writeIndex += 1
    }
  }

  for (; readIndex < pairs.length; readIndex++, writeIndex++) {
    merged[writeIndex] = pairs[readIndex] as Pair
  }

  merged.length = writeIndex
  return merged
}

/** Returns the index of the first pair whose key is not less than `key`. */
function lowerBound(pairs: readonly Pair[], key: string): number {
  let low = 0
  let high = pairs.length

  while (low < high) {
    const middle = (low + high) >>> 1
    const middleKey = (pairs[middle] as Pair)[0]

    if (middleKey < key) {
      low = middle + 1
    } else {
      high = middle
    }
  }
  return low
}
