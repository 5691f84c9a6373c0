// A queue in which each item keeps its position. `Array.shift` moves all items of a long array each time.
// This queue only clears the array slot of a taken item, and later removes many cleared slots in one step.

const takenBeforeCut = 1024

export class Fifo<T> {
  #items: (T | undefined)[] = []
  #taken = 0
  #arrayStart: number

  /** @param start position of the first item */
  constructor(start = 0) {
    this.#arrayStart = start
  }

  /** Position of the oldest item in the queue. */
  get start(): number {
    return this.#arrayStart + this.#taken
  }

  /** Position that the next item will get. */
  get end(): number {
    return this.#arrayStart + this.#items.length
  }

  get length(): number {
    return this.#items.length - this.#taken
  }

  /** The newest item, or `undefined` if the queue is empty. */
  get last(): T | undefined {
    return this.length === 0 ? undefined : this.#items.at(-1)
  }

  push(item: T): void {
    this.#items.push(item)
  }

  at(position: number): T {
    if (position < this.start || position >= this.end) {
      throw new RangeError(`Position ${position} is not in the queue (${this.start} to ${this.end - 1}).`)
    }
    return this.#items[position - this.#arrayStart] as T
  }

  /**
   * Returns the items from position `from` up to, but not including, `to`; fewer if some are not in the
   * queue.
   */
  slice(from: number, to: number): T[] {
    const first = Math.max(from, this.start)
    const end = Math.max(to, this.start)
    return this.#items.slice(first - this.#arrayStart, end - this.#arrayStart) as T[]
  }

  shift(): T | undefined {
    const item = this.#items[this.#taken]
    this.dropBefore(this.start + 1)
    return item
  }

  /** Removes the items before `position`. */
  dropBefore(position: number): void {
    const before = this.#taken
    this.#taken = Math.max(before, Math.min(position, this.end) - this.#arrayStart)
    this.#items.fill(undefined, before, this.#taken)
    if (this.#taken < takenBeforeCut || this.#taken * 2 < this.#items.length) return
    this.#items = this.#items.slice(this.#taken)
    this.#arrayStart += this.#taken
    this.#taken = 0
  }

  /** Removes the item at `position` and all later ones. */
  dropFrom(position: number): void {
    this.#items.length = Math.min(this.#items.length, Math.max(position, this.start) - this.#arrayStart)
  }
}
