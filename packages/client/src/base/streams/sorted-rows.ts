// The rows of a live value.

type Pair = [key: string, row: unknown]

/**
 * An immutable map in the order of its keys.
 *
 * Each change of a live value needs a new snapshot. A copy of a `Map` hashes all keys again, which takes
 * longer than a frame of the screen for 50,000 rows. This class keeps a sorted array instead, so a copy only
 * moves pointers.
 */
export class SortedRows implements ReadonlyMap<string, unknown> {
  static readonly empty: SortedRows = new SortedRows([])
  /**
   * This is an ordinary property, so that `console.log`, deep comparisons and the proxies of Vue can read it.
   */
  private readonly pairs: readonly Pair[]

  private constructor(pairs: readonly Pair[]) {
    this.pairs = pairs
  }

  /**
   * Returns the rows after the changes, or the same object if no row differs. A row of `undefined` deletes
   * its key.
   */
  with(changes: ReadonlyMap<string, unknown>): SortedRows {
    const keys = [...changes.keys()].filter((key) => !Object.is(changes.get(key), this.get(key)))
    if (keys.length === 0) return this
    const before = this.pairs
    const after = new Array<Pair>(before.length + keys.length)
    let read = 0
    let written = 0
    for (const key of keys.sort()) {
      for (const place = findPlace(before, key); read < place; ) after[written++] = before[read++] as Pair
      if (before[read]?.[0] === key) read += 1
      const row = changes.get(key)
      if (row !== undefined) after[written++] = [key, row]
    }
    while (read < before.length) after[written++] = before[read++] as Pair
    after.length = written
    return new SortedRows(after)
  }

  get size(): number {
    return this.pairs.length
  }

  get(key: string): unknown {
    const pair = this.pairs[findPlace(this.pairs, key)]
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

  forEach(visit: (row: unknown, key: string, rows: this) => void, self?: unknown): void {
    for (const [key, row] of this.pairs) visit.call(self, row, key, this)
  }
}

/** Returns the place of the first pair whose key is not below `key`. */
function findPlace(pairs: readonly Pair[], key: string): number {
  let low = 0
  let high = pairs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((pairs[middle] as Pair)[0] < key) low = middle + 1
    else high = middle
  }
  return low
}
