// A simulated disk. Writes complete in order, some time after they were submitted. After a crash, the
// disk has all completed writes, and perhaps the first few pending writes, but never half a write. A disk can
// be slow, full, lost, or rolled back to an older copy.

import { ChunkDecoder, DiskImage, type LoopStorage } from '@quorate/core/internal/simulation'
import type { StorageWrite, Stored } from '@quorate/core/ports'
import type { Environment } from './environment.ts'

/** Thrown if a write is inconsistent with the disk's contents, which breaks the storage port's contract. */
export class RejectedWrite extends Error {}

type WriteCallback = (error?: Error) => void

interface PendingWrite {
  readonly write: StorageWrite
  readonly done: WriteCallback
}

/** A write that has succeeded or failed, but whose callback has not been called yet. */
export interface CompletedWrite {
  readonly done: WriteCallback
  readonly error: Error | undefined
}

/** The history of a disk while one process had it open. A test can replay it on a real disk. */
export class DiskLife {
  /** All writes of the process, in order. */
  readonly writes: StorageWrite[] = []

  /**
   * Running total of completed writes. For example, it is `[2, 3]` if two writes completed together, and then
   * a third.
   */
  readonly done: number[] = []

  /** Number of writes on the disk after the process stopped, which may include some that were pending. */
  kept = 0

  /** True if the disk lost everything after the process stopped. */
  isLost = false
}

/** All disks can have the same owner, because no simulated process opens another node's disk. */
const owner = { group: 'simulated', nodeid: 0, machine: 'simulated' }

export class Disk {
  isFull = false

  /** Virtual time until which no write completes. */
  slowUntilUs = 0

  /** On a slow node, draws the duration of each sync. If it is `null`, a write can complete in any step. */
  drawSyncUs: (() => number) | null = null

  readonly #environment: Environment
  #recordedLives: DiskLife[] | undefined
  #currentLife = new DiskLife()
  #image = new DiskImage()
  #pending: PendingWrite[] = []

  /** Once a write has failed, all further writes of the same process fail too. */
  #hasFailed = false

  /** Number of pending writes that the running sync covers, or 0 if no sync is running. */
  #syncingCount = 0

  /** @param diskLives receives one array per disk, with a `DiskLife` for each process that opens the disk */
  constructor(environment: Environment, diskLives?: DiskLife[][]) {
    this.#environment = environment

    if (diskLives !== undefined) {
      this.#recordedLives = []
      diskLives.push(this.#recordedLives)
    }
  }

  get isIdle(): boolean {
    return this.#pending.length === 0
  }

  /** Opens the disk for a new process and returns its content. Half the time, a full disk has space again. */
  open(): LoopStorage['stored'] {
    this.#hasFailed = false
    if (this.#environment.random.oneIn(2)) this.isFull = false
    this.#image.dropChunks()

    this.#currentLife = new DiskLife()
    this.#recordedLives?.push(this.#currentLife)

    return loadSnapshot(this.#image.load())
  }

  write(write: StorageWrite, done: WriteCallback): void {
    // Copy the entries, because the caller may change its array afterwards.
    const queuedWrite = write.append ? { ...write, append: [...write.append] } : write
    this.#pending.push({ write: queuedWrite, done })
    this.#currentLife.writes.push(queuedWrite)

    if (this.#syncingCount === 0) this.#startNextSync()
  }

  /**
   * Completes the writes of the running sync, or up to `count` writes if no sync is running. The caller is
   * responsible for calling their callbacks.
   */
  complete(count: number): readonly CompletedWrite[] {
    if (this.isIdle || this.slowUntilUs > this.#environment.nowUs) return []

    const batchSize = this.#syncingCount > 0 ? this.#syncingCount : count
    const completed: CompletedWrite[] = []
    for (const { write, done } of this.#pending.splice(0, batchSize)) {
      const error = this.#performWrite(write)
      completed.push({ done, error })
    }

    const life = this.#currentLife
    if (!this.#hasFailed && life.done.at(-1) !== life.kept) life.done.push(life.kept)

    this.#startNextSync()
    return completed
  }

  /** Called if the process dies. A random prefix of the pending writes reaches the disk; the rest is lost. */
  crash(): void {
    const { random, statistics } = this.#environment
    const prefixLength = random.below(this.#pending.length + 1)
    const survivorCount = this.#isWritable ? prefixLength : 0

    for (const { write } of this.#pending.slice(0, survivorCount)) this.#persist(write)
    statistics.count('pending write survived a crash', survivorCount)
    statistics.count('pending write lost at a crash', this.#pending.length - survivorCount)

    this.#pending = []
    this.#syncingCount = 0
  }

  /** Frees space and cancels any delay. If a write of the current process failed, its writes keep failing. */
  repair(): void {
    this.isFull = false
    this.slowUntilUs = 0
  }

  wipe(): void {
    this.#image = new DiskImage()
    this.#currentLife.isLost = true
  }

  /** Returns a copy of all completed writes, for `rollBack`. */
  copy(): DiskImage {
    return this.#image.copy()
  }

  /** Replaces the content with an older copy. No writes can reproduce that, so the recorded lives stop here. */
  rollBack(copy: DiskImage): void {
    this.#image = copy
    this.#recordedLives = undefined
  }

  get #isWritable(): boolean {
    return !this.#hasFailed && !this.isFull
  }

  /** A sync covers the writes that are pending when it starts. Later writes must wait for the next sync. */
  #startNextSync(): void {
    this.#syncingCount = 0
    if (this.drawSyncUs === null || this.isIdle) return

    this.#syncingCount = this.#pending.length
    this.slowUntilUs = Math.max(this.slowUntilUs, this.#environment.nowUs + this.drawSyncUs())
  }

  #performWrite(write: StorageWrite): Error | undefined {
    if (!this.#isWritable) return this.#failWrite(write)

    this.#persist(write)
    this.#environment.count('write done')
    return undefined
  }

  #failWrite(write: StorageWrite): Error {
    // The first write that fails may reach the disk anyway, but later writes never do.
    if (!this.#hasFailed && this.#environment.random.oneIn(2)) {
      this.#persist(write)
      this.#environment.count('failed write that reached the disk')
    }

    this.#hasFailed = true
    this.#environment.count('write failed')
    return new Error('No space left on the simulated disk.')
  }

  #persist(write: StorageWrite): void {
    try {
      this.#image.apply({ ...write, owner })
    } catch (cause) {
      throw new RejectedWrite((cause as Error).message, { cause })
    }
    this.#currentLife.kept += 1
  }
}

/** Returns the stored data with its snapshot read into a decoder, as `LoopStorage` requires. */
function loadSnapshot(stored: Stored | null): LoopStorage['stored'] {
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
