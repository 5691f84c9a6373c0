// Watches the keys under a prefix. The watch lists the keys at one revision and then follows the changes
// after it, and both steps can resume at any node. If the store no longer has the revision that the watch
// needs, the watch starts over with a new list. It sends the list's history id along with the revision,
// because a store that started with all disks empty uses the same revisions for other changes.

import { throwIfAborted } from '../base/abort.ts'
import type { ServiceCalls } from '../base/calls.ts'
import { ServiceError } from '../base/errors.ts'
import type { KeyChange, StoreOperations } from '../types.ts'
import type { KeyName } from './contents.ts'

/** Number of keys that the client requests for each page. */
export const keysPerPage = 1_000

/** Implements `StoreClient.watch`. */
export function watchKeys(
  calls: ServiceCalls<StoreOperations>,
  prefix: string,
  signal?: AbortSignal,
): AsyncGenerator<KeyChange> {
  return new KeyWatch(calls, { prefix }, signal).run()
}

/** Like `watchKeys`, for a single key. */
export async function* watchKey(
  calls: ServiceCalls<StoreOperations>,
  key: string,
  signal: AbortSignal,
): AsyncGenerator<KeyChange> {
  for await (const change of new KeyWatch(calls, { prefix: key, exact: true }, signal).run()) {
    if (change.type === 'current' || change.key === key) yield change
  }
}

interface Selection {
  readonly prefix: string

  /** Asks the node to leave out the longer keys. A node of 0.2.0 cannot, so they may arrive all the same. */
  readonly exact?: true
}

class KeyWatch {
  readonly #calls: ServiceCalls<StoreOperations>
  #selection: Selection

  /** Updated in place as the watch progresses, so that it also affects the later pages of a list. */
  readonly #retry: { signal: AbortSignal | undefined; untilMs?: number; hasStarted?: boolean }

  /** The keys that exist as far as the caller knows, by `keyId`. */
  readonly #knownKeys = new Map<string, KeyName>()

  constructor(calls: ServiceCalls<StoreOperations>, selection: Selection, signal: AbortSignal | undefined) {
    this.#calls = calls
    this.#selection = selection
    this.#retry = { signal }
  }

  async *run(): AsyncGenerator<KeyChange> {
    const { signal } = this.#retry

    for (;;) {
      try {
        for await (const change of this.#listAndFollow()) {
          throwIfAborted(signal)
          this.#record(change)
          yield change
        }
      } catch (error) {
        throwIfAborted(signal)

        const code = error instanceof ServiceError ? error.code : null
        if (code === 'bad-request' && this.#selection.exact) {
          this.#selection = { prefix: this.#selection.prefix }
        } else if (code !== 'compacted') {
          throw error
        }
      }
    }
  }

  async *#listAndFollow(): AsyncGenerator<KeyChange> {
    const selection = this.#selection
    const unlistedKeys = new Map(this.#knownKeys)
    let revision = 0
    let historyId = ''

    for await (const page of this.#calls.pages('list', { ...selection, limit: keysPerPage }, this.#retry)) {
      // After the first response, the watch waits out any outage.
      this.#retry.untilMs = Number.POSITIVE_INFINITY
      revision = page.revision
      historyId = page.historyId

      for (const { expiresAtMs: _, ...entry } of page.items) {
        unlistedKeys.delete(keyId(entry))
        yield { type: 'put', ...entry }
      }
    }

    // These keys were deleted by changes that the watch missed.
    for (const name of unlistedKeys.values()) yield { type: 'delete', ...name, revision }

    // Each value contains only whole transactions, so a new stream can resume right after the last change.
    const stream = this.#calls.stream(
      'changes',
      () => ({ ...selection, after: revision, historyId }),
      this.#retry,
    )
    for await (const { value } of stream) {
      for (const change of value ?? []) {
        this.#retry.hasStarted = true
        revision = change.revision
        yield change
      }
    }
  }

  #record(change: KeyChange): void {
    if (change.type === 'delete') {
      this.#knownKeys.delete(keyId(change))
    } else if (change.type === 'put') {
      const { key, keyBase64 } = change
      this.#knownKeys.set(keyId(change), keyBase64 === undefined ? { key } : { key, keyBase64 })
    }
  }
}

/** Returns a unique id for a key. Binary keys get a lone surrogate in front, which no UTF-8 key can have. */
function keyId({ key, keyBase64 }: KeyName): string {
  return keyBase64 === undefined ? key : `\ud800${keyBase64}`
}
