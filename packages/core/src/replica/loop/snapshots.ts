// Snapshots of the machine's state: stored on disk, sent to joiners, received from donors, or captured for
// backups. Each snapshot is encoded or decoded in chunks, while commands continue.

import { setImmediate as turn } from 'node:timers/promises'
import { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import type { ChunkEncoder } from '../../machine/data/chunk-encoder.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Chain, Index, Position } from '../../model/entry.ts'
import type { ReplicaLimits, ReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import type { SnapshotChunk, StorageOwner, StorageWrite, Stored } from '../../ports/storage.ts'
import { recordOf } from '../../protocol/disk.ts'
import type { InputOf } from '../../protocol/input.ts'
import type { Loop } from './loop.ts'

interface Writing {
  readonly at: Position
  readonly encoder: ChunkEncoder
  offset: number
  /** Size of the log when the snapshot was started. */
  readonly logBytes: number
  readonly version: number
}

interface NextChunk extends SnapshotChunk {
  readonly at: Position
  /** Whether this chunk completes the snapshot. */
  readonly last: boolean
}

/**
 * Size that the log may reach, as a share of the last snapshot. A restart takes about ten times as long to
 * replay a byte of the log as to restore a byte of a snapshot, so the log has to be the smaller part.
 */
const logShareMax = 1 / 4

/** Keeps the stored log short: decides when to store a new snapshot, and encodes it (R9.7). */
export class Compaction {
  /** Index of the newest snapshot on disk; 0 if there is none. */
  index: Index
  /** Size of the applied entries after the snapshot, in bytes. */
  logBytes = 0
  #snapshotBytes: number
  /**
   * The machine's version at the newest snapshot, or at the first entry if there is none. 0 if the log is
   * empty.
   */
  #version: number
  #beganMs: number
  #writing: Writing | null = null

  /** @param bytes size of the snapshot at `index`; 0 if there is none */
  constructor(index: Index, bytes: number, version: number, nowMs: number) {
    this.index = index
    this.#snapshotBytes = bytes
    this.#version = version
    this.#beganMs = nowMs
  }

  stored({ snapshot }: StorageWrite): void {
    if (snapshot !== undefined) this.index = snapshot.index
  }

  /** Notes that `bytes` bytes of entries were applied. `version` is the machine's version after them. */
  applied(bytes: number, version: number): void {
    this.logBytes += bytes
    this.#version ||= version
  }

  /**
   * Whether to store a snapshot now. A snapshot is also due when the machine's version was raised: a later
   * build may be unable to apply entries of the old version.
   */
  isDue(
    { logBytesMax }: ReplicaLimits,
    { snapshotMs }: ReplicaTimeouts,
    nowMs: number,
    version: number,
  ): boolean {
    if (this.#writing !== null || this.logBytes === 0) return false
    if (version > this.#version) return true
    if (nowMs - this.#beganMs > snapshotMs) return true
    return this.logBytes > Math.max(logBytesMax, logShareMax * this.#snapshotBytes)
  }

  begin(at: Position, encoder: ChunkEncoder, nowMs: number, version: number): void {
    this.#writing = { at, encoder, offset: 0, logBytes: this.logBytes, version }
    this.#beganMs = nowMs
  }

  /** Encodes the next chunk; `null` if no snapshot is being stored. */
  next({ chunkBytesMax }: ReplicaLimits): NextChunk | null {
    const writing = this.#writing
    if (writing === null) return null
    const { at, encoder, offset } = writing
    const { bytes, isLast: last } = encoder.next(chunkBytesMax)
    writing.offset += bytes.length
    return { at, offset, bytes, last }
  }

  isWriting(at: Position): boolean {
    return this.#writing?.at === at
  }

  finish(): void {
    const { offset, logBytes, version } = this.#writing as Writing
    this.#version = version
    this.#snapshotBytes = offset
    this.logBytes -= logBytes
    this.#writing = null
  }

  /**
   * Gives up the snapshot that is being stored: a donor's snapshot arrives, or this replica archives its
   * state.
   */
  cancel(): void {
    this.#writing = null
  }

  /** A donor's snapshot has replaced the state. No entries follow it yet. */
  replaced(bytes: number, version: number): void {
    this.#writing = null
    this.#version = version
    this.#snapshotBytes = bytes
    this.logBytes = 0
  }
}

/** The snapshot that a donor sends to joiners. It shows the state at the time of `take`. */
export class OutgoingSnapshot {
  readonly #buffers = new ChunkBuffers()
  #index: Index = 0
  /** `null` if nothing is left to encode. */
  #encoder: ChunkEncoder | null = null
  #offset = 0

  /** Replaces the snapshot with one of the current state. Returns its index. */
  take(replicated: ReplicatedState): Index {
    this.#buffers.reuse()
    this.#encoder = replicated.captureSnapshot()
    this.#index = replicated.index
    this.#offset = 0
    return this.#index
  }

  /** Encodes the next `bytes` bytes, or fewer at the end of the snapshot. */
  next(bytes: number): InputOf<'encoded-chunk'> | null {
    if (this.#encoder === null) return null
    const { bytes: encoded, isLast: last } = this.#encoder.next(bytes)
    const chunk = this.#buffers.keep(encoded)
    const offset = this.#offset
    this.#offset += chunk.length
    if (last) this.#encoder = null
    return { type: 'encoded-chunk', index: this.#index, offset, bytes: chunk, last }
  }

  drop(): void {
    this.#encoder = null
    this.#buffers.release()
  }
}

/**
 * Buffers for the chunks of a snapshot. Ordinary buffers of this size make V8 collect all garbage, which
 * takes half a second for a large state. Shared buffers do not, but V8 frees them late. So the next snapshot
 * reuses them.
 */
export class ChunkBuffers {
  #buffers: SharedArrayBuffer[] = []
  #used = 0
  /** Buffers of a released snapshot. They can be used again until V8 frees them. */
  #reusable: WeakRef<SharedArrayBuffer[]> | null = null

  /** Copies `chunk`. The copy is valid until `reuse` or `release`. */
  keep(chunk: Uint8Array): Uint8Array {
    const { length } = chunk
    let buffer = this.#buffers[this.#used]
    if (buffer === undefined || buffer.byteLength < length) buffer = new SharedArrayBuffer(length)
    this.#buffers[this.#used++] = buffer
    const kept = new Uint8Array(buffer, 0, length)
    kept.set(chunk)
    return kept
  }

  /** Makes the buffers available for the next snapshot. The chunks of the last one become invalid. */
  reuse(): void {
    this.#buffers = this.#reusable?.deref() ?? this.#buffers
    this.#reusable = null
    this.#used = 0
  }

  /** Lets V8 free the buffers, because no snapshot follows for now. */
  release(): void {
    this.#reusable = new WeakRef(this.#buffers)
    this.#buffers = []
    this.#used = 0
  }
}

export class IncomingSnapshot {
  readonly decoder: ChunkDecoder = new ChunkDecoder()
  bytes = 0

  add(chunk: Uint8Array): void {
    this.bytes += chunk.length
    try {
      this.decoder.add(chunk)
    } catch {
      // Ignore the error for now. Chunks from donors with different states may not fit together. The engine
      // then finds a wrong digest, and drops them. If the digest is right, `ReplicatedState.restoreFrom`
      // throws the same error.
    }
  }
}

/** Returns the current state as `Storage.load` would. Later commands do not change it. */
export function capture({ engine, replicated }: Loop, owner: StorageOwner): Stored {
  const { index } = replicated
  const { log, limits } = engine.state
  const at = { index, chain: log.chainAt(index) as Chain }
  return {
    owner,
    record: { ...recordOf(engine.state), certain: index, commit: index },
    snapshot: { ...at, chunks: chunksOf(replicated.captureSnapshot(), limits.chunkBytesMax) },
    start: at,
    entries: [],
  }
}

/** Encodes a snapshot. Other work gets a turn of the event loop after each chunk. */
async function* chunksOf(encoder: ChunkEncoder, bytesMax: number): AsyncGenerator<Uint8Array> {
  for (;;) {
    const { bytes, isLast } = encoder.next(bytesMax)
    yield bytes
    if (isLast) return
    await turn()
  }
}
