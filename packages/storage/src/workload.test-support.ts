// A random but repeatable workload with all kinds of writes, and the expected contents after each write,
// which the in-memory disk computes.

import { MemoryDisk, type Storage } from '@quorate/core'
import { type Entry, emptyChain, type Position, type StorageWrite } from '@quorate/core/ports'
import {
  comparable,
  comparableAll,
  entry,
  owner,
  record,
  tickBytes,
  written,
} from './storage.test-support.ts'

/**
 * A roll of a 40-sided die selects the kind of each write. The first rule that matches applies, and any other
 * roll makes a plain append.
 */
const die = { sides: 40, snapshotBelow: 4, archiveAt: 8, truncateBelow: 15, forgetBelow: 25 }

const chunksPerSnapshotMax = 5
const chunkBytesMax = 20_000
const abandonedSnapshotOneIn = 3

/** How far a snapshot that replaces the log is ahead of the log's last entry. */
const snapshotLeadEntries = 5

const entriesPerWriteMax = 5

/** A few entries are padded, so that segments fill up quickly. */
const paddedEntryOneIn = 15

const paddingBytesMax = 300_000

/**
 * An endless series of writes, numbered from 1. In the `StorageRecord` of write `n`, `commit` is `n`. Writes
 * of snapshot chunks have no `StorageRecord`.
 */
export class Workload {
  readonly #random: (below: number) => number
  #writeCount = 0
  #logStart: Position = { index: 0, chain: emptyChain }
  #entries: Entry[] = []

  /**
   * Remaining writes of a snapshot. No other write comes between them, so a test that continues after the
   * last stored `StorageRecord` repeats all chunks of an unfinished snapshot.
   */
  readonly #snapshotQueue: (StorageWrite | 'complete')[] = []

  constructor(seed: number) {
    this.#random = randomOf(seed)
  }

  next(): StorageWrite {
    this.#writeCount += 1
    const queued = this.#snapshotQueue.shift()
    if (queued !== undefined && queued !== 'complete') return queued

    const roll = this.#random(die.sides)
    if (queued === 'complete') return this.#withRecord(this.#completeSnapshot())

    // The first write is never a chunk, so that the owner and a record are stored before anything else.
    if (roll < die.snapshotBelow && this.#writeCount > 1) return this.#startSnapshot()
    return this.#withRecord(this.#changeLog(roll))
  }

  #withRecord(write: StorageWrite): StorageWrite {
    return { owner, record: record(this.#writeCount), ...write }
  }

  #oneIn(odds: number): boolean {
    return this.#random(odds) === 0
  }

  /** Returns a snapshot's first chunk, and queues its other writes. Some snapshots are never completed. */
  #startSnapshot(): StorageWrite {
    const chunks: StorageWrite[] = []
    let offset = 0
    for (let remaining = 1 + this.#random(chunksPerSnapshotMax); remaining > 0; remaining--) {
      const bytes = new Uint8Array(1 + this.#random(chunkBytesMax)).fill(this.#writeCount + remaining)
      chunks.push({ chunk: { offset, bytes } })
      offset += bytes.length
    }

    this.#snapshotQueue.push(...chunks.slice(1))
    if (!this.#oneIn(abandonedSnapshotOneIn)) this.#snapshotQueue.push('complete')
    return chunks[0] as StorageWrite
  }

  #changeLog(roll: number): StorageWrite {
    if (roll === die.archiveAt) return { archive: true, ...this.#restartLog({ index: 0, chain: emptyChain }) }
    if (roll < die.truncateBelow) return this.#truncate()
    if (roll < die.forgetBelow) return { ...this.#append(), forget: this.#forget() }
    return this.#append()
  }

  /** Completes a snapshot. Half of the snapshots also replace the log. */
  #completeSnapshot(): StorageWrite {
    const snapshot = this.#positionAfter(this.#entries.length)
    if (this.#oneIn(2)) return { snapshot }

    const startEntry = entry(snapshot.chain, this.#writeCount)
    const position = { index: snapshot.index + snapshotLeadEntries, chain: startEntry.chain }
    return { snapshot: position, begin: position, ...this.#restartLog(position) }
  }

  #restartLog(start: Position): StorageWrite {
    this.#logStart = start
    this.#entries = []
    return this.#append()
  }

  #truncate(): StorageWrite {
    this.#entries.length -= this.#random(this.#entries.length + 1)
    return { truncate: this.#logStart.index + this.#entries.length, ...this.#append() }
  }

  #append(): StorageWrite {
    const append: Entry[] = []
    for (let i = this.#random(entriesPerWriteMax + 1); i > 0; i--) {
      const { chain } = this.#positionAfter(this.#entries.length)
      const paddingBytes = this.#oneIn(paddedEntryOneIn) ? this.#random(paddingBytesMax) : 0
      const uniqueTimeMs = this.#writeCount * 10 + i

      const newEntry = entry(chain, uniqueTimeMs, tickBytes + paddingBytes)
      append.push(newEntry)
      this.#entries.push(newEntry)
    }

    return { append }
  }

  /** Drops a random number of the log's first entries, and returns the index that it now starts after. */
  #forget(): number {
    const count = this.#random(this.#entries.length + 1)
    this.#logStart = this.#positionAfter(count)
    this.#entries.splice(0, count)
    return this.#logStart.index
  }

  /** Returns the position after the first `count` entries. */
  #positionAfter(count: number): Position {
    const chain = this.#entries[count - 1]?.chain ?? this.#logStart.chain
    return { index: this.#logStart.index + count, chain }
  }
}

/** Returns the number of the last write with a `StorageRecord` among the first `count` writes. */
export function lastWithRecord(seed: number, count: number): number {
  const workload = new Workload(seed)
  let last = 0
  for (let number = 1; number <= count; number++) {
    const write = workload.next()
    if (write.record !== undefined) last = number
  }
  return last
}

/** Computes what a data directory and its archives contain after the first writes of a workload. */
export class Twin {
  readonly #workload: Workload
  readonly #disk = new MemoryDisk()
  readonly #storage: Storage
  #writeCount = 0

  constructor(seed: number) {
    this.#workload = new Workload(seed)
    this.#storage = this.#disk.open()
  }

  /** Returns the contents after the first `count` writes. `count` must not decrease from call to call. */
  async after(count: number): Promise<unknown> {
    while (this.#writeCount < count) {
      await written(this.#storage, this.#workload.next())
      this.#writeCount += 1
    }

    return {
      stored: await comparable(await this.#storage.load()),
      archives: await comparableAll(this.#disk.archives),
    }
  }
}

/**
 * Returns a seeded source of random integers below a bound. It is the linear congruential generator from
 * Numerical Recipes.
 */
export function randomOf(seed: number): (below: number) => number {
  let state = seed >>> 0
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}
