// Follows who holds locks and who waits for them.

import { readAhead } from '../base/read-ahead.ts'
import type { LockInfo } from '../types.ts'
import { holdMs, type LockCalls } from './commands.ts'

/** Yields a lock now, and again after each change. If changes follow quickly, some are skipped, but never the last. */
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
  const seen = new Set<string>()
  // A watch that has started survives a dead host.
  const retry = { signal, untilMs: Number.POSITIVE_INFINITY }
  async function* readNames(end: AbortSignal): AsyncGenerator<string | null> {
    for await (const { value } of calls.stream('changes', () => ({ prefix }), { signal: end }))
      yield* value ?? [null]
  }
  for await (const changed of readAhead(readNames, signal)) {
    if (changed === null) for await (const { lock } of calls.list('list', { prefix }, retry)) seen.add(lock)
    else seen.add(changed)
    // If events were missed, also yield the locks that were in use before: they may be free now.
    for (const lock of changed === null ? [...seen] : [changed]) {
      const view = await calls.query('get', { lock }, retry)
      if (isUnused(view)) seen.delete(lock)
      yield view
    }
  }
}

/** Returns whether the lock is unused. `list` leaves out unused locks. */
const isUnused = ({ used, sharers, waiting, delayedUntilMs, values }: LockInfo): boolean =>
  used + sharers + waiting + delayedUntilMs + Object.keys(values).length === 0
