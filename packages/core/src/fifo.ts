// A queue that stays fast when it grows long. `Array.shift` moves every item of a long array, whereas this
// queue only clears the slot of a removed item, and occasionally discards all cleared slots in one step.

/** Minimum number of cleared slots for which it is worth copying the array. */
const clearedSlotsMin = 1024

/**
 * A first-in, first-out queue. Items are numbered consecutively as they are pushed, and keep this *position*
 * when older items are removed.
 */
export class Fifo<T> {
  #items: (T | undefined)[] = []

  /** Array index of the oldest item. All slots before it have been cleared. */
  #head = 0

  /** The position that corresponds to array index 0. */
  #arrayStart: number

  /** @param start position of the first item */
  constructor(start = 0) {
    this.#arrayStart = start
  }

  /** Position of the oldest item in the queue. */
  get start(): number {
    return this.#arrayStart + this.#head
  }

  /** Position that the next item will get. */
  get end(): number {
    return this.#arrayStart + this.#items.length
  }

  get length(): number {
    return this.#items.length - this.#head
  }

  /** The newest item, or `undefined` if the queue is empty. */
  get last(): T | undefined {
    return this.length === 0 ? undefined : this.#items.at(-1)
  }

  push(item: T): void {
    this.#items.push(item)
  }

  /** @throws {RangeError} if the queue has no item at `position` */
  at(position: number): T {
    if (position < this.start || position >= this.end) {
      throw new RangeError(`Position ${position} is not in the queue (${this.start} to ${this.end - 1}).`)
    }
    return this.#items[position - this.#arrayStart] as T
  }

  /** Returns the queued items whose positions lie between `from` (inclusive) and `to` (exclusive). */
  slice(from: number, to: number): T[] {
    const first = Math.max(from, this.start)
    const end = Math.max(to, this.start)
    return this.#items.slice(first - this.#arrayStart, end - this.#arrayStart) as T[]
  }

  /** Removes and returns the oldest item, if there is one. */
  shift(): T | undefined {
    const item = this.#items[this.#head]
    this.dropBefore(this.start + 1)
    return item
  }

  /** Removes the items before `position`. */
  dropBefore(position: number): void {
    const oldHead = this.#head
    const index = Math.min(position, this.end) - this.#arrayStart
    this.#head = Math.max(oldHead, index)
    this.#items.fill(undefined, oldHead, this.#head)

    const isHalfCleared = this.#head * 2 >= this.#items.length
    if (isHalfCleared && this.#head >= clearedSlotsMin) this.#compact()
  }

  /** Removes the item at `position` and all later ones. */
  dropFrom(position: number): void {
    const index = Math.max(position, this.start) - this.#arrayStart
    this.#items.length = Math.min(this.#items.length, index)
  }

  #compact(): void {
    this.#items = this.#items.slice(this.#head)
    this.#arrayStart += this.#head
    this.#head = 0
  }
}
