// The disk of one node. Writes complete in order, some time after they were submitted. After a crash, the
// disk has all completed writes, and perhaps the first few of the others, but never half a write. A disk can
// be slow, full, or lost.

import { ChunkDecoder, DiskImage, type LoopStorage } from '@quorate/core/internal/simulation'
import type { StorageWrite, Stored } from '@quorate/core/ports'
import type { Environment } from './environment.ts'

/** A write does not fit the contents of the disk, so it breaks the contract of the storage port. */
export class RejectedWrite extends Error {}

type Done = (error?: Error) => void

/** A finished write whose callback was not called yet. */
export interface Written {
  readonly done: Done
  readonly error: Error | undefined
}

/** The history of a disk while one process had it open. A test can repeat it on a real disk. */
export class DiskLife {
  /** All writes of the process, in order. */
  readonly writes: StorageWrite[] = []
  /**
   * Total of completed writes after each completion: `[2, 3]` if two writes completed together, and then a
   * third.
   */
  readonly done: number[] = []
  /**
   * Number of writes on the disk after the process had ended: all completed ones, and perhaps the first few
   * others.
   */
  kept = 0
  /** True if the disk lost everything after the process had ended. */
  isLost = false
}

/** All disks can have the same owner, because no simulated process opens another node's disk. */
const owner = { group: 'simulated', nodeid: 0, machine: 'simulated' }

export class Disk {
  readonly #environment: Environment
  readonly #lives: DiskLife[] | undefined
  #life = new DiskLife()
  #image = new DiskImage()
  #pending: { readonly write: StorageWrite; readonly done: Done }[] = []
  /** True once a write has failed. From then on all writes of the current process fail. */
  #failed = false
  full = false
  /** Virtual time until which no write completes. */
  slowUntilUs = 0
  /** Draws the duration of a sync in microseconds. `null` if a write can complete in any step. */
  drawSyncUs: (() => number) | null = null
  /** Number of pending writes that the running sync covers. Later writes wait for the next sync. */
  #syncing = 0

  /** @param diskLives receives one array per disk, with a `DiskLife` for each process that opens the disk */
  constructor(environment: Environment, diskLives?: DiskLife[][]) {
    this.#environment = environment
    this.#lives = diskLives && []
    if (this.#lives !== undefined) diskLives?.push(this.#lives)
  }

  get idle(): boolean {
    return this.#pending.length === 0
  }

  /** Opens the disk for a new process, and returns what is stored. */
  open(): LoopStorage['stored'] {
    this.#failed = false
    if (this.#environment.random.oneIn(2)) this.full = false
    this.#image.dropChunks()
    this.#life = new DiskLife()
    this.#lives?.push(this.#life)
    return restorable(this.#image.load())
  }

  write(write: StorageWrite, done: Done): void {
    // The caller may change its array afterwards.
    const own = write.append ? { ...write, append: [...write.append] } : write
    this.#pending.push({ write: own, done })
    this.#life.writes.push(own)
    if (this.#syncing === 0) this.#startSync()
  }

  complete(count: number): readonly Written[] {
    if (this.#pending.length === 0 || this.slowUntilUs > this.#environment.nowUs) return []
    const written = this.#pending
      .splice(0, this.#syncing || count)
      .map(({ write, done }) => ({ done, error: this.#finish(write) }))
    const { done, kept } = this.#life
    if (!this.#failed && done.at(-1) !== kept) done.push(kept)
    this.#startSync()
    return written
  }

  /**
   * Called when the process crashes. The first few pending writes may reach the disk. The others are lost.
   */
  crash(): void {
    const { random, statistics } = this.#environment
    const kept = random.below(this.#pending.length + 1)
    const surviving = this.#failed || this.full ? 0 : kept
    for (const { write } of this.#pending.slice(0, surviving)) this.#apply(write)
    statistics.count('pending write survived a crash', surviving)
    statistics.count('pending write lost at a crash', this.#pending.length - surviving)
    this.#pending = []
    this.#syncing = 0
  }

  /**
   * Makes the disk fast again, and gives it room. The writes of a process that has seen an error still fail.
   */
  repair(): void {
    this.full = false
    this.slowUntilUs = 0
  }

  wipe(): void {
    this.#image = new DiskImage()
    this.#life.isLost = true
  }

  #startSync(): void {
    this.#syncing = 0
    if (this.drawSyncUs === null || this.idle) return
    this.#syncing = this.#pending.length
    this.slowUntilUs = Math.max(this.slowUntilUs, this.#environment.nowUs + this.drawSyncUs())
  }

  #apply(write: StorageWrite): void {
    try {
      this.#image.apply({ ...write, owner })
    } catch (cause) {
      throw new RejectedWrite((cause as Error).message, { cause })
    }
    this.#life.kept += 1
  }

  #finish(write: StorageWrite): Error | undefined {
    if (this.#failed || this.full) return this.#fail(write)
    this.#apply(write)
    this.#environment.count('write done')
    return undefined
  }

  /** Fails a write. The first write that fails may have reached the disk. Later ones have not. */
  #fail(write: StorageWrite): Error {
    if (!this.#failed && this.#environment.random.oneIn(2)) {
      this.#apply(write)
      this.#environment.count('failed write that reached the disk')
    }
    this.#failed = true
    this.#environment.count('write failed')
    return new Error('No space left on the simulated disk.')
  }
}

/** Reads the stored snapshot into a decoder, as `LoopStorage` requires. */
function restorable(stored: Stored | null): LoopStorage['stored'] {
  if (stored === null) return null
  const { snapshot, ...rest } = stored
  if (snapshot === null) return { ...rest, snapshot }
  const decoder = new ChunkDecoder()
  let bytes = 0
  for (const chunk of snapshot.chunks as Iterable<Uint8Array>) {
    decoder.add(chunk)
    bytes += chunk.length
  }
  return { ...rest, snapshot: { index: snapshot.index, bytes, decoder } }
}
