// The file-based implementation of a replica's `Storage`. It uses group commit: while one batch of writes is
// on its way to disk, new writes queue up to form the next batch. Once a write has failed, all later writes
// fail with the same error.
//
// format.ts explains segments and archives, and the section "Disk" in docs/protocol covers the design.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Storage } from '@quorate/core'
import type { StorageWrite, Stored } from '@quorate/core/ports'
import { checkWrite, encodeRecord } from '@quorate/core/ports'
import { type Contents, estimateWriteBytes, type PreparedWrite } from './contents.ts'
import type { DirectoryLock } from './directory-lock.ts'
import { writeFailedError } from './errors.ts'
import type { LogWriter } from './log-writer.ts'
import type { SnapshotFile } from './operations.ts'
import { readArchives } from './recover.ts'
import type { SnapshotWriter } from './snapshots.ts'

/** A batch accepts no more writes once it reaches this size, which bounds the latency of each write. */
const batchBytesMax = 1024 * 1024

interface PendingWrite {
  readonly write: StorageWrite
  readonly done: (error?: Error) => void
}

/** The parts that `openStorage` assembles. */
interface OpenedStorage {
  readonly path: string
  readonly lock: DirectoryLock
  readonly log: LogWriter
  readonly snapshots: SnapshotWriter
  readonly contents: Contents
}

/** Writes that go to disk together. */
class Batch {
  /** The parts of the encoded operations, in order. */
  readonly parts: Uint8Array[] = []

  operationBytes = 0
  writeCount = 0

  /** Size of the snapshot chunks, which are written to a separate file. */
  chunkBytes = 0

  /** Snapshots that can be deleted once the batch is on disk. */
  readonly obsoleteSnapshots: SnapshotFile[] = []

  get hasOperations(): boolean {
    return this.parts.length > 0
  }

  get isFull(): boolean {
    return this.operationBytes + this.chunkBytes >= batchBytesMax
  }

  addOperations(parts: readonly Uint8Array[]): void {
    for (const part of parts) {
      this.parts.push(part)
      this.operationBytes += part.length
    }
  }
}

export class FileStorage implements Storage {
  readonly #opened: OpenedStorage
  readonly #pendingWrites: PendingWrite[] = []
  readonly #syncListeners: ((durationMs: number) => void)[] = []

  /** The storage's contents when it was opened. The first write resets this to `undefined`. */
  #initialContents: Stored | null | undefined

  /** The running `#drain` loop, or `null` while there is nothing to write. */
  #draining: Promise<void> | null = null

  /** `null` until `close` is called, after which `write` throws. */
  #closing: Promise<void> | null = null

  /** The first write error. It is never cleared, and all later writes fail with it. */
  #failure: Error | null = null

  /** Use `openStorage` instead. */
  constructor(opened: OpenedStorage, stored: Stored | null) {
    this.#opened = opened
    this.#initialContents = stored
  }

  async load(): Promise<Stored | null> {
    if (this.#initialContents === undefined) throw new Error('load() must come before the first write.')
    return this.#initialContents
  }

  /** Number of archives in this directory. Unlike `archives`, this reads nothing from the disk. */
  get archiveCount(): number {
    return this.#opened.contents.head.archives.length
  }

  /** Reads the contents that were set aside with `StorageWrite.archive`, oldest first. */
  archives(): Promise<readonly Stored[]> {
    const { path, contents } = this.#opened
    return readArchives(path, contents.head.archives)
  }

  /** Reports how long the disk takes to write and sync each batch. The listener must not throw. */
  onSync(listener: (durationMs: number) => void): void {
    this.#syncListeners.push(listener)
  }

  write(write: StorageWrite, done: (error?: Error) => void): void {
    if (this.#closing !== null) throw new Error('The storage is closed; open it again to write.')

    this.#initialContents = undefined
    this.#pendingWrites.push({ write, done })
    this.#draining ??= this.#drain()
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    const { snapshots, log, lock } = this.#opened
    await this.#draining

    await using resources = new AsyncDisposableStack()
    resources.defer(() => lock.release())
    resources.defer(() => log.close())
    resources.defer(() => snapshots.close())
  }

  async #drain(): Promise<void> {
    // Yield once, so that all the writes that the caller makes synchronously can share the first batch.
    await null

    while (this.#pendingWrites.length > 0) {
      if (this.#failure === null) {
        await this.#commitBatch()
      } else {
        await this.#completeWrites(this.#pendingWrites.length, this.#failure)
      }
    }

    this.#draining = null
  }

  /** Commits the oldest pending writes as one batch. Records any error in `#failure` instead of throwing. */
  async #commitBatch(): Promise<void> {
    const { log, snapshots, contents, path } = this.#opened
    const batch = new Batch()
    let failure: Error | null = null

    // Fill the batch. If one write fails, the writes before it are still committed below.
    try {
      while (batch.writeCount < this.#pendingWrites.length && !batch.isFull) {
        const { write } = this.#pendingWrites[batch.writeCount] as PendingWrite
        const wasAdded = await this.#tryAddWrite(write, batch)
        if (!wasAdded) break
        batch.writeCount += 1
      }
    } catch (error) {
      failure = error as Error
    }

    try {
      // The directory is checked while the disk is busy, so that the check adds no latency.
      const appending = batch.hasOperations ? this.#appendToLog(batch.parts) : null
      await Promise.all([appending, log.checkDirectory()])
      await this.#completeWrites(batch.writeCount)

      // Now that the batch is durable, the files that it made obsolete can go.
      for (const snapshot of batch.obsoleteSnapshots) await snapshots.delete(snapshot)
      const oldestNeededSegment = contents.pruneSegments() ?? log.segment
      await log.releaseSegmentsBefore(oldestNeededSegment)

      log.prepareNextSegment()
    } catch (error) {
      failure = error as Error
    }

    if (failure !== null) this.#failure = writeFailedError(path, failure)
  }

  async #appendToLog(parts: readonly Uint8Array[]): Promise<void> {
    const startMs = performance.now()
    await this.#opened.log.append(parts)
    for (const listener of this.#syncListeners) listener(performance.now() - startMs)
  }

  /** Adds a write to the batch, or returns false if the write must wait for the next batch. */
  async #tryAddWrite(write: StorageWrite, batch: Batch): Promise<boolean> {
    const { log, snapshots, contents } = this.#opened
    const { start, end } = contents.head
    checkWrite(write, { start: start.index, end: end.index }, snapshots.receivedBytes)

    if (write.chunk !== undefined) {
      await snapshots.writeChunk(write.chunk)
      batch.chunkBytes += write.chunk.bytes.length
      return true
    }

    // Earlier writes in the same batch would be missing from an archive, or delayed by a snapshot's sync.
    const mustStartBatch = write.archive || write.snapshot !== undefined
    if (mustStartBatch && batch.hasOperations) return false

    const record = write.record && encodeRecord(write.record)
    const snapshot = write.snapshot && (await snapshots.complete(write.snapshot))
    const prepared: PreparedWrite = { ...write, record, snapshot }

    // A batch cannot span two segments.
    const fitsInSegment = log.hasRoom(batch.operationBytes + estimateWriteBytes(prepared))
    if (!fitsInSegment && batch.hasOperations) return false

    const previousSnapshot = contents.head.snapshot
    let wasArchived = false
    if (write.archive || !fitsInSegment) {
      wasArchived = await this.#startSegment(write, batch)
    }
    batch.addOperations(contents.applyWrite(prepared, log.segment))

    const isSnapshotReplaced = previousSnapshot !== null && contents.head.snapshot !== previousSnapshot
    if (isSnapshotReplaced && !wasArchived) batch.obsoleteSnapshots.push(previousSnapshot)
    return true
  }

  /**
   * Starts a new segment for `write`, and archives the old contents if the write asks for it.
   *
   * @returns whether an archive was created
   */
  async #startSegment(write: StorageWrite, batch: Batch): Promise<boolean> {
    const { log, contents } = this.#opened
    const { segment: previousSegment, lastBatch } = log

    // This must come first because it can throw, for example on a full disk. Had we already archived the
    // contents, `#commitBatch` would see an empty log and delete segments that are still needed.
    await log.startNextSegment()

    let wasArchived = false
    if (write.archive) wasArchived = contents.archive(previousSegment, lastBatch)

    batch.addOperations(contents.startSegment(log.segment))
    if (wasArchived) log.retainSealedSegments()
    return wasArchived
  }

  /** Removes the oldest `count` writes from the queue, and reports their outcome. */
  async #completeWrites(count: number, error?: Error): Promise<void> {
    // `done` must not run in the same turn of the event loop as `write`. Disk I/O normally separates the two,
    // but there is none after a failure.
    if (error !== undefined) await nextTurn()

    // Each callback gets its own microtask, so that one that throws cannot keep the others from running.
    const completed = this.#pendingWrites.splice(0, count)
    for (const { done } of completed) queueMicrotask(() => done(error))
  }
}
