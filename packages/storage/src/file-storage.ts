// The storage of a replica. While one batch of writes goes to disk, later writes wait for the next batch.
// Design: docs/protocol, "Disk".

import { setImmediate as turn } from 'node:timers/promises'
import type { Storage } from '@quorate/core'
import type { StorageWrite, Stored } from '@quorate/core/ports'
import { checkWrite, encodeRecord } from '@quorate/core/ports'
import { type Contents, estimatedBytes, type PreparedWrite } from './contents.ts'
import type { DirectoryLock } from './directory-lock.ts'
import { writeFailed } from './errors.ts'
import type { LogWriter } from './log-writer.ts'
import type { SnapshotFile } from './operations.ts'
import { readArchives } from './recover.ts'
import type { Snapshots } from './snapshots.ts'

/** A batch takes no more writes once it has this size. This limits how long each write waits. */
const batchBytesMax = 1024 * 1024

interface PendingWrite {
  readonly write: StorageWrite
  readonly done: (error?: Error) => void
}

/** Writes that go to disk together. */
interface Batch {
  readonly operations: Buffer[]
  /** Size of the operations. */
  bytes: number
  /** Size of the snapshot chunks, which are written to a separate file. */
  chunkBytes: number
  /** Snapshots that can be deleted once the batch is on disk. */
  readonly replaced: SnapshotFile[]
}

interface OpenedStorage {
  readonly path: string
  readonly lock: DirectoryLock
  readonly log: LogWriter
  readonly snapshots: Snapshots
  readonly contents: Contents
}

export class FileStorage implements Storage {
  readonly #opened: OpenedStorage
  /** Contents of the storage when it was opened; `undefined` after the first write. */
  #stored: Stored | null | undefined
  #pending: PendingWrite[] = []
  #failure: Error | null = null
  #working: Promise<void> | null = null
  #closed: Promise<void> | null = null
  readonly #syncListeners: ((durationMs: number) => void)[] = []

  /** Use `openStorage` instead. */
  constructor(opened: OpenedStorage, stored: Stored | null) {
    this.#opened = opened
    this.#stored = stored
  }

  async load(): Promise<Stored | null> {
    if (this.#stored === undefined) throw new Error('load() must come before the first write.')
    return this.#stored
  }

  /** Number of archives in this directory. Unlike `archives`, this reads nothing from the disk. */
  get archiveCount(): number {
    return this.#opened.contents.head.archives.length
  }

  /**
   * Returns the contents that replicas have archived in this directory, oldest first
   * (`StorageWrite.archive`).
   */
  archives(): Promise<readonly Stored[]> {
    const { path, contents } = this.#opened
    return readArchives(path, contents.head.archives)
  }

  /**
   * Calls `listener` after each batch of writes, with the time that the disk took to write and sync it, in
   * milliseconds. The listener must not throw.
   */
  onSync(listener: (durationMs: number) => void): void {
    this.#syncListeners.push(listener)
  }

  write(write: StorageWrite, done: (error?: Error) => void): void {
    if (this.#closed !== null) throw new Error('The storage is closed; open it again to write.')
    this.#stored = undefined
    this.#pending.push({ write, done })
    this.#working ??= this.#work()
  }

  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    const { snapshots, log, lock } = this.#opened
    await this.#working
    try {
      await snapshots.close()
      await log.close()
    } finally {
      await lock.release()
    }
  }

  async #work(): Promise<void> {
    // Wait until the caller has made all writes of this turn, so that they go to disk together.
    await null
    while (this.#pending.length > 0) {
      if (this.#failure === null) await this.#commit()
      else await this.#settle(this.#pending.length, this.#failure)
    }
    this.#working = null
  }

  /** Writes the first pending writes to disk as one batch. */
  async #commit(): Promise<void> {
    const { log, snapshots, contents, path } = this.#opened
    const batch: Batch = { operations: [], bytes: 0, chunkBytes: 0, replaced: [] }
    let count = 0
    let failure: Error | null = null
    try {
      while (count < this.#pending.length && batch.bytes + batch.chunkBytes < batchBytesMax) {
        if (await this.#add((this.#pending[count] as PendingWrite).write, batch)) count += 1
        else break
      }
    } catch (error) {
      // The writes before the failed one are still confirmed.
      failure = error as Error
    }
    try {
      const { operations } = batch
      // While the disk is busy, check that the directory is still in its place. This check takes no extra
      // time.
      await Promise.all([operations.length > 0 && this.#append(Buffer.concat(operations)), log.checkPlace()])
      await this.#settle(count)
      for (const snapshot of batch.replaced) await snapshots.delete(snapshot)
      await log.release(contents.firstSegment ?? log.segment)
      log.prepareNext()
    } catch (error) {
      failure = error as Error
    }
    if (failure !== null) this.#failure = writeFailed(path, failure)
  }

  async #append(bytes: Buffer): Promise<void> {
    const startMs = performance.now()
    await this.#opened.log.append(bytes)
    for (const listener of this.#syncListeners) listener(performance.now() - startMs)
  }

  /** Adds a write to the batch. Returns false if the write must wait for the next batch. */
  async #add(write: StorageWrite, batch: Batch): Promise<boolean> {
    const { log, snapshots, contents } = this.#opened
    const { start, end } = contents.head
    checkWrite(write, { start: start.index, end: end.index }, snapshots.receivedBytes)
    if (write.chunk !== undefined) {
      await snapshots.receive(write.chunk)
      batch.chunkBytes += write.chunk.bytes.length
      return true
    }
    const isFirst = batch.operations.length === 0
    // Snapshots and archives start a new batch. Otherwise earlier writes would wait until the snapshot is on
    // disk, or be missing from the archive.
    if (!isFirst && (write.archive || write.snapshot !== undefined)) return false
    const prepared: PreparedWrite = {
      ...write,
      record: write.record && encodeRecord(write.record),
      snapshot: write.snapshot && (await snapshots.complete(write.snapshot)),
    }
    const replaced = contents.head.snapshot
    const hasRoom = log.hasRoom(batch.bytes + estimatedBytes(prepared))
    if (!isFirst && !hasRoom) return false
    const isArchived = (write.archive || !hasRoom) && (await this.#startSegment(batch, write.archive))
    add(batch, contents.perform(prepared, log.segment))
    if (replaced !== null && contents.head.snapshot !== replaced && !isArchived) batch.replaced.push(replaced)
    return true
  }

  /**
   * Starts a new segment. With `archive`, also archives the contents. Returns false if nothing was archived.
   */
  async #startSegment(batch: Batch, archive = false): Promise<boolean> {
    const { log, contents } = this.#opened
    const { segment, lastBatch } = log
    await log.startNextSegment()
    // Archive only after `startNextSegment`, which can throw, for example if the disk is full. If the
    // contents were archived before the error, `#commit` would find an empty log, and delete segments that
    // are still needed.
    const isArchived = archive && contents.archive(segment, lastBatch)
    add(batch, contents.beginSegment(log.segment))
    if (isArchived) log.keepOlder()
    return isArchived
  }

  /** Calls `done` for the first `count` pending writes. */
  async #settle(count: number, error?: Error): Promise<void> {
    // `done` must not run in the same turn as `write`. After a failure, no disk access separates them, so
    // wait here.
    if (error !== undefined) await turn()
    // Each callback runs separately: if one throws, the others are still called.
    for (const { done } of this.#pending.splice(0, count)) queueMicrotask(() => done(error))
  }
}

function add(batch: Batch, operations: readonly Buffer[]): void {
  for (const operation of operations) {
    batch.operations.push(operation)
    batch.bytes += operation.length
  }
}
