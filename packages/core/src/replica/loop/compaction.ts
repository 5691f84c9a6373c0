// Keeps the stored log short by periodically storing a snapshot of the state, after which older entries can
// be dropped (R9.7). This file decides when a snapshot is due and encodes it. The loop writes it to disk one
// chunk at a time, while commands continue to be applied.

import type { ChunkEncoder } from '../../machine/data/chunk-encoder.ts'
import type { Index, Position } from '../../model/entry.ts'
import type { ReplicaLimits, ReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import type { SnapshotChunk, StorageWrite } from '../../ports/storage.ts'

interface SnapshotInProgress {
  readonly position: Position
  readonly encoder: ChunkEncoder
  readonly machineVersion: number
  encodedBytes: number

  /** Size of the entries that this snapshot makes redundant. */
  readonly coveredLogBytes: number
}

interface EncodedChunk {
  /** The log position of the snapshot that the chunk belongs to. */
  readonly position: Position

  readonly chunk: SnapshotChunk
  readonly isLast: boolean
}

/**
 * How large the log may grow, as a fraction of the last snapshot. On a restart, replaying a byte of the log
 * takes about ten times as long as restoring a byte of a snapshot, so the log has to be the smaller part.
 */
const logShareMax = 1 / 4

export class Compaction {
  /** Index of the newest snapshot on disk; 0 if there is none. */
  snapshotIndex: Index

  /** Total size of the entries applied since that snapshot. */
  logBytes = 0

  #snapshotBytes: number
  #lastStartMs: number
  #inProgress: SnapshotInProgress | null = null

  /**
   * The machine version with which a replay would start: that of the newest snapshot or, failing that, of the
   * first entry. It is 0 while the log is empty.
   */
  #baseVersion: number

  constructor(snapshotIndex: Index, snapshotBytes: number, baseVersion: number, nowMs: number) {
    this.snapshotIndex = snapshotIndex
    this.#snapshotBytes = snapshotBytes
    this.#baseVersion = baseVersion
    this.#lastStartMs = nowMs
  }

  /** Records a write that has reached the disk. */
  recordStored({ snapshot }: StorageWrite): void {
    if (snapshot !== undefined) this.snapshotIndex = snapshot.index
  }

  /** Records the size of newly applied entries, and the machine's version after them. */
  recordApplied(bytes: number, machineVersion: number): void {
    this.logBytes += bytes
    if (this.#baseVersion === 0) this.#baseVersion = machineVersion
  }

  /** Records that a snapshot from another replica has replaced the state. */
  recordRestored(snapshotBytes: number, machineVersion: number): void {
    this.#inProgress = null
    this.#baseVersion = machineVersion
    this.#snapshotBytes = snapshotBytes
    this.logBytes = 0
  }

  isDue(limits: ReplicaLimits, timeouts: ReplicaTimeouts, nowMs: number, machineVersion: number): boolean {
    if (this.#inProgress !== null || this.logBytes === 0) return false

    // After an upgrade, a later build may no longer be able to replay the old version's entries.
    if (machineVersion > this.#baseVersion) return true

    const isSnapshotOld = nowMs - this.#lastStartMs > timeouts.snapshotMs
    const isLogLarge = this.logBytes > Math.max(limits.logBytesMax, logShareMax * this.#snapshotBytes)
    return isSnapshotOld || isLogLarge
  }

  start(position: Position, encoder: ChunkEncoder, nowMs: number, machineVersion: number): void {
    this.#inProgress = { position, encoder, machineVersion, encodedBytes: 0, coveredLogBytes: this.logBytes }
    this.#lastStartMs = nowMs
  }

  /** Returns `null` if no snapshot is in progress. */
  encodeNextChunk({ chunkBytesMax }: ReplicaLimits): EncodedChunk | null {
    const snapshot = this.#inProgress
    if (snapshot === null) return null

    const offset = snapshot.encodedBytes
    const { bytes, isLast } = snapshot.encoder.next(chunkBytesMax)
    snapshot.encodedBytes += bytes.length

    return { position: snapshot.position, chunk: { offset, bytes }, isLast }
  }

  /** Returns whether the snapshot that was started with this very `position` object is still in progress. */
  isWriting(position: Position): boolean {
    return this.#inProgress?.position === position
  }

  /** Call this once the last chunk is on disk. */
  finish(): void {
    const snapshot = this.#inProgress as SnapshotInProgress
    this.#inProgress = null

    this.#baseVersion = snapshot.machineVersion
    this.#snapshotBytes = snapshot.encodedBytes
    this.logBytes -= snapshot.coveredLogBytes
  }

  /**
   * Abandons the snapshot in progress, because another replica's is arriving or the state is being archived.
   */
  cancel(): void {
    this.#inProgress = null
  }
}
