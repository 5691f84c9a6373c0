// A random but repeatable workload with all kinds of writes, and the expected contents after each write,
// which the in-memory disk computes.

import { MemoryDisk, type Storage } from '@quorate/core'
import { type Entry, emptyChain, type Position, type StorageWrite } from '@quorate/core/ports'
import { comparable, comparableAll, entry, owner, record, written } from './storage.test-support.ts'

/**
 * An endless series of writes, numbered from 1. In the `StorageRecord` of write `n`, `commit` is `n`. Writes
 * of snapshot chunks have no `StorageRecord`.
 */
export class Workload {
  readonly #random: (below: number) => number
  #count = 0
  #start: Position = { index: 0, chain: emptyChain }
  #entries: Entry[] = []

  /**
   * Remaining writes of a snapshot. No other write comes between them, so a test that continues after the
   * last stored `StorageRecord` repeats all chunks of an unfinished snapshot.
   */
  readonly #following: StorageWrite[] = []

  constructor(seed: number) {
    this.#random = randomOf(seed)
  }

  next(): StorageWrite {
    this.#count += 1
    const following = this.#following.shift()
    if (following?.chunk !== undefined) return following

    const kind = this.#random(40)
    if (following === undefined && kind < 4 && this.#count > 1) return this.#chunks()

    return {
      owner,
      record: record(this.#count),
      ...(following === undefined ? this.#change(kind) : this.#snapshot()),
    }
  }

  /**
   * Returns the first chunk of a snapshot, and queues its other writes. Some snapshots are never completed.
   */
  #chunks(): StorageWrite {
    const chunks: StorageWrite[] = []
    for (let offset = 0, remaining = 1 + this.#random(5); remaining > 0; remaining--) {
      const bytes = new Uint8Array(1 + this.#random(20_000)).fill(this.#count + remaining)
      chunks.push({ chunk: { offset, bytes } })
      offset += bytes.length
    }

    // `next` replaces this empty write by the one that completes the snapshot.
    if (this.#random(3) > 0) chunks.push({})
    const [first, ...following] = chunks as [StorageWrite, ...StorageWrite[]]
    this.#following.push(...following)
    return first
  }

  #change(kind: number): StorageWrite {
    if (kind === 8) return { archive: true, ...this.#restartLog({ index: 0, chain: emptyChain }) }
    if (kind < 15) return this.#truncate()
    if (kind < 25) return { ...this.#append(), forget: this.#forget() }
    return this.#append()
  }

  /** Completes a snapshot. Half of the snapshots also replace the log. */
  #snapshot(): StorageWrite {
    const snapshot = this.#positionAfter(this.#entries.length)
    if (this.#random(2) === 0) return { snapshot }

    const startEntry = entry(snapshot.chain, this.#count)
    const position = { index: snapshot.index + 5, chain: startEntry.chain }
    return { snapshot: position, begin: position, ...this.#restartLog(position) }
  }

  #restartLog(start: Position): StorageWrite {
    this.#start = start
    this.#entries = []
    return this.#append()
  }

  #truncate(): StorageWrite {
    this.#entries.length -= this.#random(this.#entries.length + 1)
    return { truncate: this.#start.index + this.#entries.length, ...this.#append() }
  }

  #append(): StorageWrite {
    const append: Entry[] = []
    for (let i = this.#random(6); i > 0; i--) {
      const { chain } = this.#positionAfter(this.#entries.length)

      // A few entries are large, so that segments fill up soon.
      const bytes = this.#random(15) === 0 ? this.#random(300_000) : 0
      append.push(entry(chain, this.#count * 10 + i, 7 + bytes))
      this.#entries.push(append.at(-1) as Entry)
    }

    return { append }
  }

  #forget(): number {
    const count = this.#random(this.#entries.length + 1)
    this.#start = this.#positionAfter(count)
    this.#entries.splice(0, count)
    return this.#start.index
  }

  /** Returns the position after the first `count` entries. */
  #positionAfter(count: number): Position {
    const chain = this.#entries[count - 1]?.chain ?? this.#start.chain
    return { index: this.#start.index + count, chain }
  }
}

/** Returns the number of the last write with a `StorageRecord` among the first `count` writes. */
export function lastWithRecord(seed: number, count: number): number {
  const workload = new Workload(seed)
  let last = 0
  for (let n = 1; n <= count; n++) if (workload.next().record !== undefined) last = n
  return last
}

/** Computes what a data directory and its archives contain after the first writes of a workload. */
export class Twin {
  readonly #workload: Workload
  readonly #disk = new MemoryDisk()
  readonly #storage: Storage
  #count = 0

  constructor(seed: number) {
    this.#workload = new Workload(seed)
    this.#storage = this.#disk.open()
  }

  /** Returns the contents after the first `count` writes. `count` must not decrease from call to call. */
  async after(count: number): Promise<unknown> {
    for (; this.#count < count; this.#count++) await written(this.#storage, this.#workload.next())
    return {
      stored: await comparable(await this.#storage.load()),
      archives: await comparableAll(this.#disk.archives),
    }
  }
}

/**
 * Returns random whole numbers below a bound, the same for the same seed: a linear congruential generator.
 */
export function randomOf(seed: number): (below: number) => number {
  let state = seed >>> 0
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}
