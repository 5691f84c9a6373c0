// Adapts a store watch to the interface that `liveConfig` needs: the initial keys, followed by a callback for
// each batch of changes. A batch never contains only part of a transaction.

import { Lease } from '@quorate/lease'
import type { KeyChange } from '../types.ts'
import { decodeValue } from './contents.ts'

export interface TrackedKey {
  readonly key: string

  /** Bytes if the value is not UTF-8. */
  readonly value: string | Uint8Array
}

/** One transaction, or several that have arrived together. Each key appears once. */
export interface TrackedChanges {
  readonly cause: 'set'

  /** `value` is `undefined` if the key was deleted. */
  readonly differences: readonly { readonly key: string; readonly value: TrackedKey | undefined }[]
}

export interface TrackedKeys {
  /** The keys at the start. The handler receives every change after that. */
  readonly entries: readonly TrackedKey[]

  stop(): void
}

type Batch = TrackedChanges['differences']

/** Implements `StoreClient.track`. Tracking stops when `closing` fires. */
export async function trackKeys(
  watch: (signal: AbortSignal) => AsyncIterable<KeyChange>,
  closing: AbortSignal,
  handler: (changes: TrackedChanges) => void,
  onError: (error: Error) => void,
): Promise<TrackedKeys> {
  const tracking = new Lease({ signal: closing })
  const { signal } = tracking
  const batches = batchChanges(watch(signal))

  const { value: initialBatch = [] } = await batches.next().catch((error) => {
    tracking.end()
    throw error
  })

  // Wait for a timer, so that the caller receives the initial entries before the first change.
  setTimeout(() => {
    void deliverBatches(batches, handler)
      .catch((error) => (signal.aborted ? undefined : onError(error)))
      .finally(() => tracking.end())
  })

  const entries = initialBatch.map(({ value }) => value).filter((entry) => entry !== undefined)
  return { entries, stop: () => tracking.end() }
}

async function deliverBatches(
  batches: AsyncIterable<Batch>,
  handler: (changes: TrackedChanges) => void,
): Promise<void> {
  for await (const differences of batches) {
    if (differences.length > 0) handler({ cause: 'set', differences })
  }
}

/** Yields a batch at each `current` event, where the watch has caught up. Skips keys that are not UTF-8. */
async function* batchChanges(changes: AsyncIterable<KeyChange>): AsyncGenerator<Batch, undefined> {
  const pending = new Map<string, TrackedKey | undefined>()

  for await (const change of changes) {
    if (change.type === 'current') {
      yield [...pending].map(([key, value]) => ({ key, value }))
      pending.clear()
    } else if (change.keyBase64 === undefined) {
      const { key } = change
      pending.set(key, change.type === 'put' ? { key, value: decodeValue(change) } : undefined)
    }
  }
}
