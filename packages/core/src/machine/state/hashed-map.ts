import { estimateBytes } from '../data/size.ts'
import { walkAll } from '../data/walk.ts'
import { EntryHash } from '../tables/table-tree.ts'

/** Estimated memory with which this map and the queues of its owner refer to a value. */
export const entryBytes = 100

/**
 * A map of immutable values with a hash of all of them. A replica takes a digest every second (R13.6), so the
 * hash must cost time only for the values that have changed.
 */
export class HashedMap<Value> {
  readonly #values = new Map<string, Value>()
  readonly #hash = new EntryHash()
  /** For each key that has changed since the last `fingerprint`, the value that `#hash` contains. */
  readonly #hashed = new Map<string, Value | undefined>()
  readonly #save: (value: Value) => unknown
  #bytes = 0

  /** @param save returns the form of a value that snapshots contain. It must include the key */
  constructor(save: (value: Value) => unknown = (value) => value) {
    this.#save = save
  }

  get size(): number {
    return this.#values.size
  }

  /** Estimated memory of the values. */
  get bytes(): number {
    return this.#bytes
  }

  has(key: string): boolean {
    return this.#values.has(key)
  }

  get(key: string): Value | undefined {
    return this.#values.get(key)
  }

  values(): Iterable<Value> {
    return this.#values.values()
  }

  /** Sets a value, or deletes it if `value` is `undefined`. */
  put(key: string, value: Value | undefined): void {
    const before = this.#values.get(key)
    if (before !== undefined) this.#bytes -= entryBytes + estimateBytes(before)
    if (value !== undefined) this.#bytes += entryBytes + estimateBytes(value)
    if (!this.#hashed.has(key)) this.#hashed.set(key, before)
    else if (this.#hashed.get(key) === value) this.#hashed.delete(key)
    if (value === undefined) this.#values.delete(key)
    else this.#values.set(key, value)
  }

  /** Fills this empty map with the values of another, without measuring or hashing them again. */
  copyFrom(other: HashedMap<Value>): void {
    for (const [key, value] of other.#values) this.#values.set(key, value)
    for (const [key, value] of other.#hashed) this.#hashed.set(key, value)
    Object.assign(this.#hash, other.#hash)
    this.#bytes = other.#bytes
  }

  /** Returns numbers that are equal for maps with equal values, whatever their history. */
  fingerprint(): readonly number[] {
    for (const [key, before] of this.#hashed) {
      const now = this.#values.get(key)
      if (before !== undefined) this.#hash.remove(walkAll(this.#save(before)))
      if (now !== undefined) this.#hash.add(walkAll(this.#save(now)))
    }
    this.#hashed.clear()
    return [this.size, this.#hash.low, this.#hash.high]
  }
}
