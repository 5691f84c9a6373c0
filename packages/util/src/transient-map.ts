/** Keeps a nearly empty map from being copied at almost every `set`. */
const setsBetweenCopiesMin = 64

/**
 * A `Map` for entries that come and go all the time, such as open requests.
 *
 * Once a `Map` has been promoted to V8's old generation, its outgrown hash tables are freed only by a full
 * garbage collection. Until then, they keep the deleted entries alive, along with everything that these refer
 * to. To avoid that, this class periodically copies its entries into a new `Map`.
 *
 * Do not call `set` while iterating.
 */
export class TransientMap<Key, Value> {
  #map = new Map<Key, Value>()
  #setsUntilCopy = 0

  get size(): number {
    return this.#map.size
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key)
  }

  set(key: Key, value: Value): void {
    this.#setsUntilCopy -= 1

    if (this.#setsUntilCopy < 0) {
      this.#map = new Map(this.#map)
      // The interval grows with the size, which keeps the amortized cost of `set` constant.
      this.#setsUntilCopy = setsBetweenCopiesMin + 2 * this.#map.size
    }

    this.#map.set(key, value)
  }

  delete(key: Key): boolean {
    return this.#map.delete(key)
  }

  clear(): void {
    this.#map.clear()
  }

  keys(): IterableIterator<Key> {
    return this.#map.keys()
  }

  values(): IterableIterator<Value> {
    return this.#map.values()
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.#map.entries()
  }
}
