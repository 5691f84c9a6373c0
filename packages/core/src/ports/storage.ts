// The storage port: the interface between a replica and its disk. See "Disk" in docs/protocol.
//
// A backend stores the log, the latest snapshot, a small *record* of protocol state, and the identity of the
// replica that owns them. The replica loads all of this once at startup, and from then on only writes.

import type { Entry, Index, Position } from '../model/entry.ts'
import type { StorageRecord } from '../model/storage-record.ts'

export type { StorageRecord } from '../model/storage-record.ts'

/** The replica to which the storage belongs. Two replicas must never share it. */
export interface StorageOwner {
  readonly group: string
  readonly nodeid: number
  readonly machine: string
}

/** A snapshot of the replicated state at an index. */
export interface StoredSnapshot extends Position {
  /** The snapshot's bytes in order. They can be read once, before the first write. */
  readonly chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>
}

/** A chunk of a snapshot that is being written. */
export interface SnapshotChunk {
  /** Byte offset of the chunk in the snapshot: 0, or the end of the previous chunk. */
  readonly offset: number

  readonly bytes: Uint8Array
}

/**
 * One atomic write. Its fields take effect in the order in which they are listed here. An idle replica makes
 * empty writes to test the disk.
 */
export interface StorageWrite {
  /**
   * Archives the current content for later investigation, and leaves the storage empty. An empty storage is
   * not archived. The backend never deletes its archives.
   */
  readonly archive?: true

  /** Replaces the current owner. It is set in the very first write, and in every write with `archive`. */
  readonly owner?: StorageOwner

  /** Replaces the current record. */
  readonly record?: StorageRecord

  /**
   * A chunk of a new snapshot. A write with a chunk has no other fields. Offset 0 discards any incomplete
   * snapshot. An incomplete snapshot survives all other writes, even `archive`, but not a restart.
   */
  readonly chunk?: SnapshotChunk

  /** Completes the new snapshot, which has this position. Its chunks replace the previous snapshot. */
  readonly snapshot?: Position

  /** Deletes all entries. The next entry follows this position. */
  readonly begin?: Position

  /** Deletes the entries after this index. */
  readonly truncate?: Index

  /** Entries to add at the end of the log. */
  readonly append?: readonly Entry[]

  /**
   * Allows the backend to delete the entries up to this index, because a snapshot covers them and no replica
   * needs them any more.
   */
  readonly forget?: Index
}

/**
 * Checks that a write is consistent with what is already stored. A backend may call this before applying it.
 *
 * @param log `start` is the index before the first entry, and `end` is the index of the last entry
 * @param chunkBytes size of the incomplete snapshot
 * @throws {Error} if the write is inconsistent, which is a bug in the caller
 */
export function checkWrite(
  { archive, chunk, snapshot, begin, truncate, append = [], forget }: StorageWrite,
  log: { readonly start: Index; readonly end: Index },
  chunkBytes: number,
): void {
  if (chunk !== undefined && chunk.offset !== 0 && chunk.offset !== chunkBytes) {
    throw new Error(
      `chunk.offset must be ${chunkBytes}, the end of the last chunk, or 0 to start over (got ${chunk.offset}).`,
    )
  }
  if (snapshot !== undefined && chunkBytes === 0) {
    throw new Error('snapshot is set, but no chunk of the new snapshot was written.')
  }

  // `archive` and `begin` empty the log before the remaining fields take effect.
  const indexAfterArchive = archive ? 0 : undefined
  const emptiedAt = begin?.index ?? indexAfterArchive
  const start = emptiedAt ?? log.start
  const end = emptiedAt ?? log.end
  if (truncate !== undefined && (truncate < start || truncate > end)) {
    throw new Error(`truncate must be an index of the log, ${start} to ${end} (got ${truncate}).`)
  }

  const newEnd = (truncate ?? end) + append.length
  if (forget !== undefined && forget > newEnd) {
    throw new Error(`forget must be at most ${newEnd}, the end of the log (got ${forget}).`)
  }
}

/** Contents of the storage when it was opened. */
export interface Stored {
  readonly owner: StorageOwner
  readonly record: StorageRecord
  readonly snapshot: StoredSnapshot | null

  /** Position before the first entry of `entries`. */
  readonly start: Position

  readonly entries: readonly Entry[]
}

/**
 * The disk of one replica. An implementation guarantees:
 *
 * 1. **Atomic.** After a crash, each write has been applied either completely or not at all.
 * 2. **In order.** If a write survives a crash, so do all earlier writes.
 * 3. **Durable.** Once `done` is called without an error, the write survives any crash, even a power failure.
 * 4. **No silent errors.** A write that fails calls `done` with the error, and so does every later write.
 */
export interface Storage {
  /** Returns the content, or `null` if nothing was ever written. A replica calls it once, before writing. */
  load(): Promise<Stored | null>

  /**
   * Starts a write, possibly while others are still in flight. `done` is called exactly once, on a later turn
   * of the event loop, and in the order of the writes.
   */
  write(write: StorageWrite, done: (error?: Error) => void): void

  /** Waits for all writes, and closes the storage. */
  close(): Promise<void>
}
