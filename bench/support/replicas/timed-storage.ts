// Wraps a storage backend to time its snapshots. A snapshot is written as a series of chunks, and is timed
// from the first chunk until the write that completes it is durable.

import type { Storage } from '@quorate/core'
import type { StorageWrite, Stored } from '@quorate/core/ports'

export interface TimedSnapshot {
  readonly milliseconds: number
  readonly bytes: number
}

export class TimedStorage implements Storage {
  readonly #storage: Storage

  // Progress of the snapshot that is being written.
  #snapshotStartMs = 0
  #snapshotBytes = 0

  /** The pending call of `nextSnapshot`, if any. */
  #request: { readonly sinceMs: number; resolve(snapshot: TimedSnapshot): void } | undefined

  constructor(storage: Storage) {
    this.#storage = storage
  }

  /** Resolves when the next snapshot is stored completely. One that has already started does not count. */
  nextSnapshot(): Promise<TimedSnapshot> {
    return new Promise((resolve) => {
      this.#request = { sinceMs: performance.now(), resolve }
    })
  }

  load(): Promise<Stored | null> {
    return this.#storage.load()
  }

  write(write: StorageWrite, done: (error?: Error) => void): void {
    if (write.chunk?.offset === 0) {
      this.#snapshotStartMs = performance.now()
      this.#snapshotBytes = 0
    }
    this.#snapshotBytes += write.chunk?.bytes.length ?? 0

    // Copy the progress, because the next snapshot may start before this write finishes.
    const startMs = this.#snapshotStartMs
    const bytes = this.#snapshotBytes

    this.#storage.write(write, (error) => {
      const isStored = error === undefined && write.snapshot !== undefined
      if (isStored && this.#request !== undefined && startMs >= this.#request.sinceMs) {
        this.#request.resolve({ milliseconds: performance.now() - startMs, bytes })
        this.#request = undefined
      }
      done(error)
    })
  }

  close(): Promise<void> {
    return this.#storage.close()
  }
}
