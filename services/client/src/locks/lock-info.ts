// Follows the holders and waiters of locks. Rapid changes may be coalesced, but the latest state of a lock is
// always reported.

import { throwIfAborted } from '../base/abort.ts'
import { readAhead } from '../base/streams/read-ahead.ts'
import type { Change } from '../base/streams/watches.ts'
import type { LockInfo } from '../types.ts'
import { type LockCalls, longPollMs } from './commands.ts'

/** Yields the state of one lock, first immediately and then after each change. */
export async function* pollLock(
  calls: LockCalls,
  lock: string,
  signal?: AbortSignal,
): AsyncGenerator<LockInfo> {
  const options = { signal, holdMs: longPollMs, untilMs: Number.POSITIVE_INFINITY }
  let seenTag: string | undefined

  for (;;) {
    // The node holds the query until the lock's tag differs from ours, or until `holdMs` has passed.
    const info = await calls.query('get', { lock, seen: seenTag }, options)
    if (info.tag !== seenTag) yield info
    seenTag = info.tag
  }
}

/** Yields all locks whose names start with `prefix`, and then each one again when it has changed. */
export async function* watchLocks(
  calls: LockCalls,
  prefix: string,
  signal?: AbortSignal,
): AsyncGenerator<LockInfo> {
  async function* readChanges(readSignal: AbortSignal): AsyncGenerator<Change<LockInfo>> {
    for await (const changes of calls.watch('locks', { prefix }, { signal: readSignal })) yield* changes
  }

  for await (const { key, after } of readAhead(readChanges, signal)) {
    throwIfAborted(calls.nodes.closed)
    yield after ?? describeUnusedLock(key)
  }
}

/** The service stores nothing for an unused lock, so a deleted row is reported as this empty state. */
const describeUnusedLock = (lock: string): LockInfo => ({
  lock,
  permits: 0,
  used: 0,
  sharers: 0,
  waiting: 0,
  delayedUntilMs: 0,
  highestToken: null,
  values: {},
  holders: [],
  waiters: [],
})
