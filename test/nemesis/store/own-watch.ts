// A watch through our own `StoreClient`, which stays open for the whole run. The workload resumes its gRPC
// watches by hand, whereas this client must fail over automatically without losing or repeating a change.

import { isDeepStrictEqual } from 'node:util'
import { StoreClient } from '@quorate/client'
import { listEvents } from './model.ts'
import type { RecordedWatch } from './verdict.ts'

interface Change {
  readonly revision: number
  readonly key: string

  /** `null` for a deletion. */
  readonly value: number | null
}

const retryDeadlineMs = 180_000

export class OwnWatch {
  /** The revision up to which all changes were reported, or 0 until the watch has started. */
  revision = 0

  /** Revision of the initial keys, which the watch lists before any changes; 0 until they are complete. */
  #initialRevision = 0

  readonly #changes: Change[] = []
  readonly #stopping = new AbortController()

  constructor(urls: readonly string[], prefix: string, onFailure: (error: Error) => void) {
    this.#recordChanges(urls, prefix).catch((error) => {
      if (!this.#stopping.signal.aborted) onFailure(error)
    })
  }

  close(): void {
    this.#stopping.abort()
  }

  /**
   * Returns a violation for the first change that differs from the reference, or an empty list.
   *
   * @param reference watches that together reported every change exactly once, in order
   */
  check(reference: readonly RecordedWatch[]): string[] {
    const expectedChanges = reference
      .flatMap(({ responses }) => listEvents(responses))
      .filter(({ revision }) => revision > this.#initialRevision)
      .map(({ revision, key, after }): Change => ({ revision, key, value: after?.value ?? null }))

    const length = Math.max(expectedChanges.length, this.#changes.length)
    for (let index = 0; index < length; index++) {
      const actual = this.#changes[index]
      const expected = expectedChanges[index]

      if (!isDeepStrictEqual(actual, expected)) {
        return [`The watch of our client has reported ${describe(actual)} instead of ${describe(expected)}.`]
      }
    }
    return []
  }

  async #recordChanges(urls: readonly string[], prefix: string): Promise<void> {
    await using client = new StoreClient({ urls, deadlineMs: retryDeadlineMs })

    for await (const update of client.watch(prefix, { signal: this.#stopping.signal })) {
      const hasStarted = this.#initialRevision > 0

      if (update.type === 'current') {
        this.revision = update.revision
        if (!hasStarted) this.#initialRevision = update.revision
      } else if (hasStarted) {
        const value = update.type === 'put' ? Number(update.value) : null
        this.#changes.push({ revision: update.revision, key: update.key, value })
      }
    }
  }
}

function describe(change: Change | undefined): string {
  if (change === undefined) return 'nothing'
  return [change.revision, change.key, change.value].join(',')
}
