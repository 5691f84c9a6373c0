// A map that tracks the hash and the estimated size of its contents, used for timers and effects.
//
// A replica computes a digest of its state every second (R13.6), which is too often to hash every value. The
// map therefore remembers which keys have changed, and updates its hash lazily by removing their old values
// and adding the new ones.

import { estimateBytes } from '../data/size.ts'
import { walkAll } from '../data/walk.ts'
import { EntryHash } from '../tables/entry-hash.ts'

/** Estimated overhead of one value, for its slots in this map and in the owner's queues. */
export const entryBytes = 100

/** The values must be immutable, because the map only notices changes that are made through `put`. */
export class HashedMap<Value> {
  readonly #values = new Map<string, Value>()
  readonly #hash = new EntryHash()
  readonly #save: (value: Value) => unknown
  #bytes = 0

  /** For each key that has changed since the last `fingerprint`, the old value that `#hash` still covers. */
  readonly #staleValues = new Map<string, Value | undefined>()

  /** @param save converts a value to its snapshot form, which is what gets hashed and must include the key */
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
    const oldValue = this.#values.get(key)
    if (oldValue !== undefined) this.#bytes -= entryBytes + estimateBytes(oldValue)
    if (value !== undefined) this.#bytes += entryBytes + estimateBytes(value)

    if (!this.#staleValues.has(key)) {
      this.#staleValues.set(key, oldValue)
    } else if (this.#staleValues.get(key) === value) {
      // The key is back at the value that the hash covers.
      this.#staleValues.delete(key)
    }

    if (value === undefined) {
      this.#values.delete(key)
    } else {
      this.#values.set(key, value)
    }
  }

  /** Copies `source` into this map, which must be empty, without measuring or hashing the values again. */
  copyFrom(source: HashedMap<Value>): void {
    for (const [key, value] of source.#values) this.#values.set(key, value)
    for (const [key, value] of source.#staleValues) this.#staleValues.set(key, value)

    Object.assign(this.#hash, source.#hash)
    this.#bytes = source.#bytes
  }

  /** Returns a fingerprint that depends only on the contents, and not on the order in which they were put. */
  fingerprint(): readonly number[] {
    this.#updateHash()
    return [this.size, this.#hash.low, this.#hash.high]
  }

  #updateHash(): void {
    for (const [key, oldValue] of this.#staleValues) {
      const newValue = this.#values.get(key)
      if (oldValue !== undefined) this.#hash.remove(walkAll(this.#save(oldValue)))
      if (newValue !== undefined) this.#hash.add(walkAll(this.#save(newValue)))
    }
    this.#staleValues.clear()
  }
}
