// Holds the operations that the search has not yet placed in its order. As in Lowe's "Testing for
// linearizability", this is a doubly linked list, so removing and restoring an item both take constant time.

/** A link in a `PendingList`. A removed entry keeps pointing to its neighbours, so it can be restored. */
export interface Entry<Item> {
  readonly item: Item

  /** Index of the item in the original array. */
  readonly index: number

  previous: Entry<Item> | null
  next: Entry<Item> | null
}

export class PendingList<Item> {
  first: Entry<Item> | null = null
  removedCount = 0
  readonly #originalLength: number

  constructor(items: readonly Item[]) {
    this.#originalLength = items.length

    for (let index = items.length - 1; index >= 0; index--) {
      const entry: Entry<Item> = { item: items[index] as Item, index, previous: null, next: this.first }
      if (this.first !== null) this.first.previous = entry
      this.first = entry
    }
  }

  get isEmpty(): boolean {
    return this.removedCount === this.#originalLength
  }

  remove(entry: Entry<Item>): void {
    this.#link(entry.previous, entry.next)
    this.removedCount += 1
  }

  /** Undoes `remove`. Entries must be restored in the reverse order of their removal. */
  restore(entry: Entry<Item>): void {
    this.#link(entry.previous, entry)
    this.#link(entry, entry.next)
    this.removedCount -= 1
  }

  /** Encodes the set of removed items as ranges of indexes, such as `0-41,43-43`. There are usually few. */
  encodeRemoved(): string {
    const ranges: string[] = []
    let encodedCount = 0
    let gapStart = 0

    // The removed items are the gaps around the remaining entries.
    for (let entry = this.first; encodedCount < this.removedCount; entry = entry?.next ?? null) {
      const gapEnd = entry?.index ?? this.#originalLength
      if (gapEnd > gapStart) ranges.push(`${gapStart}-${gapEnd - 1}`)

      encodedCount += gapEnd - gapStart
      gapStart = gapEnd + 1
    }
    return ranges.join(',')
  }

  /** Makes two entries adjacent, where `null` stands for either end of the list. */
  #link(left: Entry<Item> | null, right: Entry<Item> | null): void {
    if (left === null) {
      this.first = right
    } else {
      left.next = right
    }

    if (right !== null) right.previous = left
  }
}
