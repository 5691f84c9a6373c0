// Keeps the stored log short by periodically storing a snapshot of the state, after which older entries can
// be dropped (R9.7). This file decides when a snapshot is due and encodes it. The loop writes it to disk one
// chunk at a time, while commands continue to be applied.
//
// Frequent snapshots waste CPU time and disk writes, whereas rare ones leave a long log for a restart to
// replay. The log may grow as large as the last snapshot, so that we write about one byte of snapshot for each
// byte of log. A replay costs time rather than bytes, however, so a log that was slow to apply is cut earlier.
// For example, a snapshot of 100 MB is followed by 100 MB of log or by four seconds of applying it, whichever
// comes first. Each replica measures its own time, which is safe because snapshots never affect the state.
//
// Normally, the next chunk follows once the previous one is on disk. But each chunk waits behind all pending
// entries, so under heavy writes the log would outrun the snapshot. The loop therefore also adds chunks between
// entries, so that the log grows by no more than the size of the snapshot until its last chunk is encoded.

import type { ChunkEncoder } from '../../machine/data/chunk-encoder.ts'
import type { Index, Position } from '../../model/entry.ts'
import type { ReplicaLimits, ReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import type { SnapshotChunk, StorageWrite } from '../../ports/storage.ts'

/** The cost of a part of the log, in space and in the time that a restart needs to replay it. */
export interface LogSize {
  /** Total size of the payloads. */
  readonly bytes: number

  /** How long this replica took to apply the entries. It is 0 if the clock has no stopwatch. */
  readonly applyMs: number
}

export const emptyLogSize: LogSize = { bytes: 0, applyMs: 0 }

export function addLogSizes(a: LogSize, b: LogSize): LogSize {
  return { bytes: a.bytes + b.bytes, applyMs: a.applyMs + b.applyMs }
}

interface SnapshotInProgress {
  readonly position: Position
  readonly encoder: ChunkEncoder
  readonly machineVersion: number
  encodedBytes: number
  isFullyEncoded: boolean

  /** Size of the entries that this snapshot makes redundant. */
  readonly coveredLog: LogSize
}

interface EncodedChunk {
  /** The log position of the snapshot that the chunk belongs to. */
  readonly position: Position

  readonly chunk: SnapshotChunk
  readonly isLast: boolean
}

/**
 * A millisecond of applying entries is worth this much snapshot. Encoding or restoring that takes about a
 * third of a millisecond, so a replica spends less time on snapshots than on the entries that cause them.
 */
const snapshotBytesPerApplyMs = 25_000

/** A replay that is quicker than this is not worth a snapshot, however small the state is. */
const slowReplayMs = 500

export class Compaction {
  /** Index of the newest snapshot on disk; 0 if there is none. */
  snapshotIndex: Index

  /** Size of the entries applied since that snapshot. */
  #log = emptyLogSize

  #snapshotBytes: number
  #lastStartMs: number
  #inProgress: SnapshotInProgress | null = null

  /**
   * A slow log causes no snapshot before this time. After each snapshot, the disk rests for as long as the
   * snapshot took, because an overloaded host would otherwise write one after the other.
   */
  #restUntilMs = Number.NEGATIVE_INFINITY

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

  /** Total size of the entries applied since the newest snapshot. */
  get logBytes(): number {
    return this.#log.bytes
  }

  /** True if the log has grown by more bytes since the start of a snapshot than were encoded of it. */
  get isSnapshotBehind(): boolean {
    const snapshot = this.#inProgress
    if (snapshot === null || snapshot.isFullyEncoded) return false

    return snapshot.encodedBytes < this.#log.bytes - snapshot.coveredLog.bytes
  }

  /** Records a write that has reached the disk. */
  recordStored({ snapshot }: StorageWrite): void {
    if (snapshot !== undefined) this.snapshotIndex = snapshot.index
  }

  /** Records the size of newly applied entries, and the machine's version after them. */
  recordApplied(size: LogSize, machineVersion: number): void {
    this.#log = addLogSizes(this.#log, size)
    if (this.#baseVersion === 0) this.#baseVersion = machineVersion
  }

  /** Records that a snapshot from another replica has replaced the state. */
  recordRestored(snapshotBytes: number, machineVersion: number): void {
    this.#inProgress = null
    this.#baseVersion = machineVersion
    this.#snapshotBytes = snapshotBytes
    this.#log = emptyLogSize
  }

  isDue(limits: ReplicaLimits, timeouts: ReplicaTimeouts, nowMs: number, machineVersion: number): boolean {
    if (this.#inProgress !== null || this.logBytes === 0) return false

    // After an upgrade, a later build may no longer be able to replay the old version's entries.
    if (machineVersion > this.#baseVersion) return true

    const bytesMax = Math.max(limits.logBytesMax, this.#snapshotBytes)
    const applyMsMax = Math.max(slowReplayMs, bytesMax / snapshotBytesPerApplyMs)

    const isSnapshotOld = nowMs - this.#lastStartMs > timeouts.snapshotMs
    const isLogLarge = this.#log.bytes > bytesMax
    const isLogSlow = this.#log.applyMs > applyMsMax && nowMs >= this.#restUntilMs
    return isSnapshotOld || isLogLarge || isLogSlow
  }

  start(position: Position, encoder: ChunkEncoder, nowMs: number, machineVersion: number): void {
    const progress = { encodedBytes: 0, isFullyEncoded: false }
    this.#inProgress = { position, encoder, machineVersion, coveredLog: this.#log, ...progress }
    this.#lastStartMs = nowMs
  }

  /** Returns `null` if no snapshot is in progress. */
  encodeNextChunk({ chunkBytesMax }: ReplicaLimits): EncodedChunk | null {
    const snapshot = this.#inProgress
    if (snapshot === null) return null

    const offset = snapshot.encodedBytes
    const { bytes, isLast } = snapshot.encoder.next(chunkBytesMax)
    snapshot.encodedBytes += bytes.length
    snapshot.isFullyEncoded = isLast

    return { position: snapshot.position, chunk: { offset, bytes }, isLast }
  }

  /** Returns whether the chunk's snapshot is still in progress, and no further chunk has been encoded. */
  isNewest({ position, chunk }: EncodedChunk): boolean {
    const snapshot = this.#inProgress
    return snapshot?.position === position && snapshot.encodedBytes === chunk.offset + chunk.bytes.length
  }

  /** Call this once the last chunk is on disk. */
  finish(nowMs: number): void {
    const snapshot = this.#inProgress as SnapshotInProgress
    this.#inProgress = null
    this.#restUntilMs = nowMs + (nowMs - this.#lastStartMs)

    this.#baseVersion = snapshot.machineVersion
    this.#snapshotBytes = snapshot.encodedBytes
    this.#log = {
      bytes: this.#log.bytes - snapshot.coveredLog.bytes,
      applyMs: this.#log.applyMs - snapshot.coveredLog.applyMs,
    }
  }

  /** Abandons the current snapshot, as another replica's is arriving or the state is being archived. */
  cancel(): void {
    this.#inProgress = null
  }
}
