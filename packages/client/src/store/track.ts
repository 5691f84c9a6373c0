// Turns a watch into the keys at its start, and sets of changes that belong together.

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

/** See `StoreClient.track`. */
export async function trackKeys(
  watch: (signal: AbortSignal) => AsyncIterable<KeyChange>,
  closing: AbortSignal,
  handler: (changes: TrackedChanges) => void,
  failed: (error: Error) => void,
): Promise<TrackedKeys> {
  const tracking = new Lease({ signal: closing })
  const { signal } = tracking
  const sets = joinChanges(watch(signal))
  const { value: first = [] } = await sets.next().catch((error) => {
    tracking.end()
    throw error
  })
  const report = async (): Promise<void> => {
    for await (const differences of sets) if (differences.length > 0) handler({ cause: 'set', differences })
  }
  // The caller receives the entries before the first change.
  setTimeout(() =>
    report()
      .catch((error) => signal.aborted || failed(error))
      .finally(() => tracking.end()),
  )
  return { entries: first.flatMap(({ value }) => value ?? []), stop: () => tracking.end() }
}

/** Yields the changes up to each `current`. */
async function* joinChanges(
  changes: AsyncIterable<KeyChange>,
): AsyncGenerator<TrackedChanges['differences'], undefined> {
  const changed = new Map<string, TrackedKey | undefined>()
  for await (const change of changes) {
    if (change.type === 'current') {
      yield [...changed].map(([key, value]) => ({ key, value }))
      changed.clear()
    } else if (change.keyBase64 === undefined) {
      const { key } = change
      changed.set(key, change.type === 'put' ? { key, value: decodeValue(change) } : undefined)
    }
  }
}
