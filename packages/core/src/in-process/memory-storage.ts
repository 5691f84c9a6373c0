import { setImmediate as turn } from 'node:timers/promises'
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
 * An in-memory disk for tests. When its storage is closed, the content remains for the next call of `open`.
 *
 * @example
 * const disk = new MemoryDisk()
 * const replica = await openReplica({ machine, group, transport, voters, storage: disk.open() })
 */
export class MemoryDisk {
  readonly #image = new DiskImage()
  #opened: MemoryStorage | null = null

  /** @throws {Error} the previous storage is still open */
  open(): Storage {
    if (this.#opened?.inUse === true) {
      throw new Error('This disk is in use: close its storage first, or call crash().')
    }
    this.#image.dropChunks()
    this.#opened = new MemoryStorage(this.#image)
    return this.#opened
  }

  /** The contents that replicas have archived, oldest first. See `StorageWrite.archive`. */
  get archives(): readonly Stored[] {
    return this.#image.archives
  }

  /** Acts as if the process had died: pending writes are lost, and their callbacks are never called. */
  crash(): void {
    this.#opened?.crash()
  }

  /** Makes all further writes of the open storage fail, as on a disk that is full or broken. */
  fail(error: Error): void {
    this.#opened?.fail(error)
  }
}

class MemoryStorage implements Storage {
  readonly #image: DiskImage
  #pending: PendingWrite[] = []
  /** Settles when the pending writes are complete; `null` if there are none. */
  #syncing: Promise<void> | null = null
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
    this.#syncing ??= this.#sync()
  }

  async close(): Promise<void> {
    if (this.#state === 'open') this.#state = 'closing'
    await this.#syncing
    if (this.#state === 'closing') this.#state = 'closed'
  }

  crash(): void {
    this.#state = 'crashed'
    this.#pending = []
  }

  fail(error: Error): void {
    this.#error = error
  }

  /** If a callback makes another write, that write waits for the next turn. */
  async #sync(): Promise<void> {
    while (this.#pending.length > 0) {
      await turn()
      // A callback can close or crash this storage.
      for (const pending of this.#pending.splice(0)) if (this.inUse) this.#finish(pending)
    }
    this.#syncing = null
  }

  /** Once a write has failed, all later ones fail. */
  #finish({ write, done }: PendingWrite): void {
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

const empty = (): Content => ({ owner: null, record: null, snapshot: null, start: beginning, entries: [] })

/** The content of a disk. `apply` changes it as the storage port prescribes. */
export class DiskImage {
  #content = empty()
  /** Chunks of an incomplete snapshot. */
  #chunks: Uint8Array[] = []
  /** Oldest first. */
  readonly archives: Stored[] = []

  /** @throws {Error} the write would leave a gap in the log or in a snapshot. Nothing is changed */
  apply(write: StorageWrite): void {
    const { start, entries } = this.#content
    const log = { start: start.index, end: start.index + entries.length }
    const chunkBytes = this.#chunks.reduce((sum, { length }) => sum + length, 0)
    checkWrite(write, log, chunkBytes)
    if (write.archive) {
      const stored = this.load()
      if (stored !== null) this.archives.push(stored)
      this.#content = empty()
    }
    const content = this.#content
    const { owner, record, chunk, snapshot, begin, truncate, append = [], forget = 0 } = write
    if (owner !== undefined) content.owner = owner
    if (record !== undefined) content.record = record
    if (chunk?.offset === 0) this.#chunks = []
    if (chunk !== undefined) this.#chunks.push(chunk.bytes)
    if (snapshot !== undefined) {
      content.snapshot = { ...snapshot, chunks: this.#chunks }
      this.#chunks = []
    }
    if (begin !== undefined) Object.assign(content, { start: begin, entries: [] })
    if (truncate !== undefined) content.entries.length = truncate - content.start.index
    for (const entry of append) content.entries.push(entry)
    const forgotten = content.entries.splice(0, Math.max(0, forget - content.start.index))
    const last = forgotten.at(-1)
    if (last !== undefined) content.start = { index: forget, chain: last.chain }
  }

  /** Returns the content, as `Storage.load` does. */
  load(): Stored | null {
    const { owner, record, entries } = this.#content
    return owner && record && { ...this.#content, owner, record, entries: [...entries] }
  }

  /** Deletes an incomplete snapshot, as a restart does. */
  dropChunks(): void {
    this.#chunks = []
  }
}
