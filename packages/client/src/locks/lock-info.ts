// Follows who holds locks and who waits for them.

import { throwIfAborted } from '../base/abort.ts'
import { readAhead } from '../base/streams/read-ahead.ts'
import type { Change } from '../base/streams/watches.ts'
import type { LockInfo } from '../types.ts'
import { holdMs, type LockCalls } from './commands.ts'

/**
 * Yields a lock now, and again after each change. If changes follow quickly, some are skipped, but never the
 * last.
 */
export async function* changes(
  calls: LockCalls,
  lock: string,
  signal?: AbortSignal,
): AsyncGenerator<LockInfo> {
  const options = { signal, holdMs, untilMs: Number.POSITIVE_INFINITY }
  for (let seen: string | undefined; ; ) {
    const shown = await calls.query('get', { lock, seen }, options)
    if (shown.tag !== seen) yield shown
    seen = shown.tag
  }
}

/** Yields all locks whose names start with `prefix`, and then each one again when it has changed. */
export async function* watch(
  calls: LockCalls,
  prefix: string,
  signal?: AbortSignal,
): AsyncGenerator<LockInfo> {
  async function* readChanges(end: AbortSignal): AsyncGenerator<Change<LockInfo>> {
    for await (const changes of calls.watch('locks', { prefix }, { signal: end })) yield* changes
  }
  for await (const { key, after } of readAhead(readChanges, signal)) {
    throwIfAborted(calls.nodes.closed)
    yield after ?? showUnused(key)
  }
}

/** The service stores nothing of an unused lock. */
const showUnused = (lock: string): LockInfo => ({
  lock,
  permits: 0,
  used: 0,
  sharers: 0,
  waiting: 0,
  delayedUntilMs: 0,
  values: {},
  holders: [],
  waiters: [],
})
