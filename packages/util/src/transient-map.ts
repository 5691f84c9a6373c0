/**
 * A `Map` for entries that come and go all the time, such as open requests.
 *
 * Once a `Map` is old, V8 keeps its outgrown hash tables until the next full collection. The deleted entries
 * in them, and all that they refer to, survive the cheap collections of young objects. So this map moves its
 * entries into a new `Map` from time to time. Do not call `set` while iterating.
 */
export class TransientMap<Key, Value> {
  #map = new Map<Key, Value>()
  #setsLeft = 0

  get size(): number {
    return this.#map.size
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key)
  }

  set(key: Key, value: Value): void {
    if (--this.#setsLeft < 0) {
      this.#map = new Map(this.#map)
      // So each call copies at most half of an entry.
      this.#setsLeft = 64 + 2 * this.#map.size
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
