// A storage that measures how long it takes to store a snapshot, from its first chunk on.

import type { Storage } from '@quorate/core'
import type { StorageWrite, Stored } from '@quorate/core/ports'

export interface TimedSnapshot {
  readonly milliseconds: number
  readonly bytes: number
}

export class TimedStorage implements Storage {
  readonly #storage: Storage
  #beginMs = 0
  #bytes = 0
  /** Resolves the promise of `nextSnapshot`. */
  #stored: ((snapshot: TimedSnapshot) => void) | undefined

  constructor(storage: Storage) {
    this.#storage = storage
  }

  /** Resolves when the next snapshot is stored completely. */
  nextSnapshot(): Promise<TimedSnapshot> {
    return new Promise((resolve) => {
      this.#stored = resolve
    })
  }

  load(): Promise<Stored | null> {
    return this.#storage.load()
  }

  write(write: StorageWrite, done: (error?: Error) => void): void {
    if (write.chunk?.offset === 0) [this.#beginMs, this.#bytes] = [performance.now(), 0]
    this.#bytes += write.chunk?.bytes.length ?? 0
    // The next snapshot may begin before this one is stored.
    const beginMs = this.#beginMs
    const bytes = this.#bytes
    this.#storage.write(write, (error) => {
      if (error === undefined && write.snapshot !== undefined) {
        this.#stored?.({ milliseconds: performance.now() - beginMs, bytes })
        this.#stored = undefined
      }
      done(error)
    })
  }

  close(): Promise<void> {
    return this.#storage.close()
  }
}
