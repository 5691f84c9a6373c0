// A watch lists the keys at one revision, and then follows the changes after it. Both can continue at any
// node.

import { throwIfAborted } from '../base/abort.ts'
import type { ServiceCalls } from '../base/calls.ts'
import { ServiceError } from '../base/errors.ts'
import type { KeyChange, StoreOperations } from '../types.ts'
import type { KeyName } from './contents.ts'

/** Number of keys that the client requests for each page. */
export const keysPerPage = 1_000

/**
 * Rejections after which a watch must start over. A revision lies in the future if the group has lost all its
 * data.
 */
const lostRevision = ['compacted', 'future-revision']

/** Distinguishes keys that are not UTF-8. No other key starts with half of a surrogate pair. */
const identify = ({ key, keyBase64 }: KeyName): string =>
  keyBase64 === undefined ? key : `\ud800${keyBase64}`

/** See `StoreClient.watch`. */
export async function* watchKeys(
  calls: ServiceCalls<StoreOperations>,
  prefix: string,
  signal?: AbortSignal,
): AsyncGenerator<KeyChange> {
  /** The keys that exist, as far as the caller knows. */
  const known = new Map<string, KeyName>()
  const retry: { signal: AbortSignal | undefined; untilMs?: number; hasStarted?: boolean } = { signal }

  async function* startOver(): AsyncGenerator<KeyChange> {
    const gone = new Map(known)
    let after = 0
    for await (const { revision, items } of calls.pages('list', { prefix, limit: keysPerPage }, retry)) {
      retry.untilMs = Number.POSITIVE_INFINITY
      after = revision
      for (const { expiresAtMs: _, ...found } of items) {
        gone.delete(identify(found))
        yield { type: 'put', ...found }
      }
    }
    for (const name of gone.values()) yield { type: 'delete', ...name, revision: after }
    // A value has only whole transactions, so the next stream can start exactly after its last change.
    for await (const { value } of calls.stream('changes', () => ({ prefix, after }), retry)) {
      for (const change of value ?? []) {
        retry.hasStarted = true
        after = change.revision
        yield change
      }
    }
  }

  for (;;) {
    try {
      for await (const change of startOver()) {
        throwIfAborted(signal)
        if (change.type === 'delete') known.delete(identify(change))
        if (change.type === 'put') {
          const { key, keyBase64 } = change
          known.set(identify(change), keyBase64 === undefined ? { key } : { key, keyBase64 })
        }
        yield change
      }
    } catch (error) {
      throwIfAborted(signal)
      if (!(error instanceof ServiceError && lostRevision.includes(error.code))) throw error
    }
  }
}
