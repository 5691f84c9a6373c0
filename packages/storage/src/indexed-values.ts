import type { Index } from '@quorate/core'
import { Fifo } from '@quorate/core/ports'

/** Holds one value for each index in a contiguous range of the log. */
export class IndexedValues<Value> {
  #values = new Fifo<Value>()

  /** @throws {RangeError} if there is no value at `index` */
  at(index: Index): Value {
    return this.#values.at(index)
  }

  /** Returns the values from `start` up to, but not including, `end`, as far as they exist. */
  slice(start: Index, end: Index): Value[] {
    return this.#values.slice(start, end)
  }

  /**
   * Sets the value at `index` and drops all later values. If that would leave a gap before `index`, the
   * earlier values are dropped as well.
   */
  set(index: Index, value: Value): void {
    const { start, end } = this.#values
    if (index < start || index > end) {
      this.#values = new Fifo(index)
    } else {
      this.#values.dropFrom(index)
    }

    this.#values.push(value)
  }

  dropBefore(index: Index): void {
    this.#values.dropBefore(index)
  }
}
