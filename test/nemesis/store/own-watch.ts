// One watch of our own client, which lasts for the whole run. Unlike the other watchers, it finds the next
// node itself.

import { isDeepStrictEqual } from 'node:util'
import { StoreClient } from '@quorate/client'
import type { RecordedWatch } from './verdict.ts'

/** The value is `null` after a deletion. */
type Change = [revision: number, key: string, value: number | null]

export class OwnWatch {
  /** All changes up to this revision were reported. 0 until the watch has started. */
  revision = 0
  readonly #changes: Change[] = []
  readonly #stopping = new AbortController()
  /** Revision of the keys with which the watch has started. */
  #first = 0

  constructor(urls: readonly string[], prefix: string, onFailure: (error: Error) => void) {
    this.#follow(urls, prefix).catch((error) => this.#stopping.signal.aborted || onFailure(error))
  }

  close(): void {
    this.#stopping.abort()
  }

  /**
   * Returns the violation, if there is one.
   *
   * @param reference watches that have together reported each change once, in order
   */
  judge(reference: readonly RecordedWatch[]): string[] {
    const due = reference
      .flatMap(({ responses }) => responses.flat())
      .flatMap((each): Change[] =>
        typeof each === 'number' ? [] : [[each.revision, each.key, each.after?.value ?? null]],
      )
      .filter(([revision]) => revision > this.#first)
    for (let place = 0; place < Math.max(due.length, this.#changes.length); place++) {
      const [seen = 'nothing', expected = 'nothing'] = [this.#changes[place], due[place]]
      if (!isDeepStrictEqual(seen, expected)) {
        return [`The watch of our client has reported ${seen} instead of ${expected}.`]
      }
    }
    return []
  }

  async #follow(urls: readonly string[], prefix: string): Promise<void> {
    await using client = new StoreClient({ urls, deadlineMs: 180_000 })
    for await (const change of client.watch(prefix, { signal: this.#stopping.signal })) {
      if (change.type === 'current') {
        this.revision = change.revision
        this.#first ||= change.revision
      } else if (this.#first > 0) {
        this.#changes.push([change.revision, change.key, change.type === 'put' ? Number(change.value) : null])
      }
    }
  }
}
