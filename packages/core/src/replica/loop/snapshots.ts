// Snapshots that leave or enter a running replica. When a joining replica is too far behind to catch up from
// the log, another replica, its donor, sends it a snapshot. Backups are snapshots too. All of them are
// encoded and decoded in chunks, so that commands can continue in between.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import type { ChunkEncoder } from '../../machine/data/chunk-encoder.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Chain, Index } from '../../model/entry.ts'
import type { StorageOwner, Stored } from '../../ports/storage.ts'
import type { InputOf } from '../../protocol/input.ts'
import { buildStorageRecord } from '../../protocol/persist.ts'
import type { State } from '../../protocol/state.ts'

/** The snapshot that a donor sends to joiners. */
export class OutgoingSnapshot {
  readonly #buffers = new ChunkBuffers()
  #index: Index = 0
  #offset = 0

  /** `null` if there is nothing left to encode. */
  #encoder: ChunkEncoder | null = null

  /** Replaces the snapshot with one of the current state. Later commands do not affect it. */
  capture(replicated: ReplicatedState): void {
    this.#buffers.reuse()
    this.#encoder = replicated.captureSnapshot()
    this.#index = replicated.index
    this.#offset = 0
  }

  /** Encodes the next `bytesMax` bytes, or fewer at the end. Returns `null` if there is nothing left. */
  encodeNextChunk(bytesMax: number): InputOf<'encoded-chunk'> | null {
    if (this.#encoder === null) return null

    const encoded = this.#encoder.next(bytesMax)
    const bytes = this.#buffers.keep(encoded.bytes)
    const offset = this.#offset

    this.#offset += bytes.length
    if (encoded.isLast) this.#encoder = null

    return { type: 'encoded-chunk', index: this.#index, offset, bytes, last: encoded.isLast }
  }

  drop(): void {
    this.#encoder = null
    this.#buffers.release()
  }
}

/**
 * Memory for the chunks of an outgoing snapshot. Allocating this much in ordinary buffers would trigger a
 * full garbage collection, which takes half a second for a large state. Shared buffers avoid that, but V8 is
 * slow to free them, so each snapshot reuses those of the previous one.
 */
export class ChunkBuffers {
  #buffers: SharedArrayBuffer[] = []
  #usedCount = 0

  /** The buffers of a released snapshot, which can be reclaimed until V8 frees them. */
  #released: WeakRef<SharedArrayBuffer[]> | null = null

  /** Returns a copy of `chunk` that stays valid until the next call to `reuse` or `release`. */
  keep(chunk: Uint8Array): Uint8Array {
    let buffer = this.#buffers[this.#usedCount]
    if (buffer === undefined || buffer.byteLength < chunk.length) {
      buffer = new SharedArrayBuffer(chunk.length)
      this.#buffers[this.#usedCount] = buffer
    }
    this.#usedCount += 1

    const copy = new Uint8Array(buffer, 0, chunk.length)
    copy.set(chunk)
    return copy
  }

  /** Makes the buffers available for the next snapshot. */
  reuse(): void {
    this.#buffers = this.#released?.deref() ?? this.#buffers
    this.#released = null
    this.#usedCount = 0
  }

  /** Allows V8 to free the buffers. */
  release(): void {
    this.#released = new WeakRef(this.#buffers)
    this.#buffers = []
    this.#usedCount = 0
  }
}

/** The snapshot that a joiner receives, which is decoded as it arrives. */
export class IncomingSnapshot {
  readonly decoder: ChunkDecoder = new ChunkDecoder()
  bytes = 0

  add(chunk: Uint8Array): void {
    this.bytes += chunk.length

    try {
      this.decoder.add(chunk)
    } catch {
      // Chunks from donors with different states may not fit together, in which case the engine will find
      // that the digest is wrong and drop them. If the digest is right, the error is not lost, because
      // `ReplicatedState.restoreFrom` throws it again.
    }
  }
}

/** Captures the current state in the form that `Storage.load` returns. Later commands do not affect it. */
export function captureBackup(engineState: State, replicated: ReplicatedState, owner: StorageOwner): Stored {
  const { index } = replicated
  const { log, limits } = engineState

  const position = { index, chain: log.chainAt(index) as Chain }
  const record = { ...buildStorageRecord(engineState), certain: index, commit: index }
  const chunks = encodeChunks(replicated.captureSnapshot(), limits.chunkBytesMax)

  return { owner, record, snapshot: { ...position, chunks }, start: position, entries: [] }
}

/** Encodes a snapshot on demand, yielding to the event loop between chunks. */
async function* encodeChunks(encoder: ChunkEncoder, bytesMax: number): AsyncGenerator<Uint8Array> {
  for (;;) {
    const { bytes, isLast } = encoder.next(bytesMax)
    yield bytes
    if (isLast) return

    await nextTurn()
  }
}
