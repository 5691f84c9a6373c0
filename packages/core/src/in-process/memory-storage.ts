// An in-memory implementation of the storage port, in three layers. A `DiskImage` holds the data, and applies
// writes synchronously. A `MemoryStorage` is one process's asynchronous handle to an image. A `MemoryDisk`
// hands out one such handle at a time, and lets a test inject crashes and write errors.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { beginning, type Entry, type Position } from '../model/entry.ts'
import {
  checkWrite,
  type Storage,
  type StorageOwner,
  type StorageRecord,
  type StorageWrite,
  type Stored,
  type StoredSnapshot,
} from '../ports/storage.ts'

interface PendingWrite {
  readonly write: StorageWrite
  readonly done: (error?: Error) => void
}

/**
 * An in-memory disk for tests. When its storage is closed, the content remains for the next call to `open`.
 *
 * @example
 * const disk = new MemoryDisk()
 * const replica = await openReplica({ machine, group, transport, voters, storage: disk.open() })
 */
export class MemoryDisk {
  readonly #image = new DiskImage()
  #storage: MemoryStorage | null = null

  /** @throws {Error} the previous storage is still open */
  open(): Storage {
    if (this.#storage?.inUse === true) {
      throw new Error('This disk is in use: close its storage first, or call crash().')
    }

    this.#image.dropChunks()
    this.#storage = new MemoryStorage(this.#image)
    return this.#storage
  }

  /** The contents that replicas have archived, oldest first. See `StorageWrite.archive`. */
  get archives(): readonly Stored[] {
    return this.#image.archives
  }

  /** Acts as if the process had died: pending writes are lost, and their callbacks are never called. */
  crash(): void {
    this.#storage?.crash()
  }

  /** Makes all further writes of the open storage fail, as on a disk that is full or broken. */
  fail(error: Error): void {
    this.#storage?.fail(error)
  }
}

class MemoryStorage implements Storage {
  readonly #image: DiskImage
  #pending: PendingWrite[] = []

  /** Settles when the pending writes are complete; `null` if there are none. */
  #flushing: Promise<void> | null = null

  #error: Error | null = null
  #state: 'open' | 'closing' | 'closed' | 'crashed' = 'open'

  constructor(image: DiskImage) {
    this.#image = image
  }

  get inUse(): boolean {
    return this.#state === 'open' || this.#state === 'closing'
  }

  async load(): Promise<Stored | null> {
    return this.#image.load()
  }

  write(write: StorageWrite, done: (error?: Error) => void): void {
    // A process that has crashed receives no callbacks.
    if (this.#state === 'crashed') return
    if (this.#state !== 'open') throw new Error('The storage is closed; open the disk again to write.')

    this.#pending.push({ write, done })
    this.#flushing ??= this.#flush()
  }

  async close(): Promise<void> {
    if (this.#state === 'open') this.#state = 'closing'
    await this.#flushing
    if (this.#state === 'closing') this.#state = 'closed'
  }

  crash(): void {
    this.#state = 'crashed'
    this.#pending = []
  }

  fail(error: Error): void {
    this.#error = error
  }

  /** Completes one batch of writes per event loop turn. A write made by a callback joins the next batch. */
  async #flush(): Promise<void> {
    while (this.#pending.length > 0) {
      await nextTurn()

      const batch = this.#pending.splice(0)
      for (const pending of batch) {
        // Check before every write, because the previous callback may have closed or crashed this storage.
        if (this.inUse) this.#completeWrite(pending)
      }
    }

    this.#flushing = null
  }

  /** Once a write has failed, all later ones fail. */
  #completeWrite({ write, done }: PendingWrite): void {
    try {
      if (this.#error === null) this.#image.apply(write)
    } catch (error) {
      this.#error = error as Error
    }

    done(this.#error ?? undefined)
  }
}

/** Everything on a disk, except for archives and the chunks of an incomplete snapshot. */
interface Content {
  owner: StorageOwner | null
  record: StorageRecord | null
  snapshot: StoredSnapshot | null
  start: Position
  entries: Entry[]
}

const emptyContent = (): Content => ({
  owner: null,
  record: null,
  snapshot: null,
  start: beginning,
  entries: [],
})

/** The content of a disk. `apply` changes it as the storage port prescribes. */
export class DiskImage {
  #content = emptyContent()

  /** Chunks of an incomplete snapshot. */
  #chunks: Uint8Array[] = []

  /** Earlier contents that were archived, oldest first. */
  readonly archives: Stored[] = []

  /** @throws {Error} if the write would leave a gap in the log or a snapshot, and then nothing changes */
  apply(write: StorageWrite): void {
    const { start, entries } = this.#content
    const log = { start: start.index, end: start.index + entries.length }
    const chunkBytes = this.#chunks.reduce((sum, { length }) => sum + length, 0)
    checkWrite(write, log, chunkBytes)

    if (write.archive) this.#archive()
    if (write.owner !== undefined) this.#content.owner = write.owner
    if (write.record !== undefined) this.#content.record = write.record
    this.#updateSnapshot(write)
    this.#updateLog(write)
  }

  /** Returns the content, as `Storage.load` does. */
  load(): Stored | null {
    const { owner, record, snapshot, start, entries } = this.#content
    if (owner === null || record === null) return null

    return { owner, record, snapshot, start, entries: [...entries] }
  }

  /** Returns an independent image with the same content, as a snapshot of the disk would. */
  copy(): DiskImage {
    const copy = new DiskImage()
    copy.#content = { ...this.#content, entries: [...this.#content.entries] }
    return copy
  }

  /** Deletes an incomplete snapshot, as a restart does. */
  dropChunks(): void {
    this.#chunks = []
  }

  #archive(): void {
    const stored = this.load()
    if (stored !== null) this.archives.push(stored)
    this.#content = emptyContent()
  }

  #updateSnapshot({ chunk, snapshot }: StorageWrite): void {
    if (chunk !== undefined) {
      if (chunk.offset === 0) this.dropChunks()
      this.#chunks.push(chunk.bytes)
    }

    if (snapshot !== undefined) {
      this.#content.snapshot = { ...snapshot, chunks: this.#chunks }
      this.#chunks = []
    }
  }

  #updateLog({ begin, truncate, append = [], forget = 0 }: StorageWrite): void {
    const content = this.#content
    if (begin !== undefined) {
      content.start = begin
      content.entries = []
    }

    if (truncate !== undefined) content.entries.length = truncate - content.start.index
    for (const entry of append) content.entries.push(entry)

    const forgotten = content.entries.splice(0, Math.max(0, forget - content.start.index))
    const lastForgotten = forgotten.at(-1)
    if (lastForgotten !== undefined) content.start = { index: forget, chain: lastForgotten.chain }
  }
}
