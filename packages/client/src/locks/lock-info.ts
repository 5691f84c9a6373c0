// Shows who holds locks and who waits for them, now and after each change.

import { encodeName, encodeQuery } from '../base/encode.ts'
import { resultOf } from '../base/errors.ts'
import { follow, type ServiceEvent } from '../base/event-stream.ts'
import type { Nodes, Patience } from '../base/nodes.ts'
import { readAhead } from '../base/read-ahead.ts'
import type { LockInfo } from './answers.ts'
import { holdMs } from './commands.ts'

/** Returns the state of a lock, even if nobody uses it. */
export async function look(nodes: Nodes, lock: string, patience?: Patience): Promise<LockInfo> {
  return resultOf(await nodes.ask(() => ({ method: 'GET', path: pathOf(lock) }), patience))
}

/** Lists the locks in use whose names begin with `prefix`, sorted by name. */
export async function* list(nodes: Nodes, prefix: string, patience?: Patience): AsyncGenerator<LockInfo> {
  for (let after: string | null = ''; after !== null; ) {
    const query: Record<string, string> = { prefix, ...(after !== '' && { after }) }
    const path = `/locks?${encodeQuery(query)}`
    const answer = await nodes.ask(() => ({ method: 'GET', path }), patience)
    const page: { locks: LockInfo[]; after: string | null } = resultOf(answer)
    yield* page.locks
    after = page.after
  }
}

/** Yields a lock now, and again after each change. If changes follow quickly, some are skipped, but never the last. */
export async function* changes(nodes: Nodes, lock: string, signal?: AbortSignal): AsyncGenerator<LockInfo> {
  const patience = { signal, untilMs: Number.POSITIVE_INFINITY }
  // The service waits until the lock's tag differs from `seen`. No lock has the tag `none`, so the first answer comes
  // at once.
  for (let seen = 'none'; ; ) {
    const path = `${pathOf(lock)}/changes?seen=${seen}`
    const answer = await nodes.ask(() => ({ method: 'GET', path, holdMs }), patience)
    const view = resultOf<LockInfo & { readonly tag: string; readonly changed: boolean }>(answer)
    if (view.changed) yield view
    seen = view.tag
  }
}

/** Yields all locks whose names begin with `prefix`, and then each one again when it has changed. */
export async function* watch(nodes: Nodes, prefix: string, signal: AbortSignal): AsyncGenerator<LockInfo> {
  const path = `/events?lock=${encodeName('prefix', prefix)}`
  const seen = new Set<string>()
  // A watch that has begun outlasts a dead host.
  const patience = { signal, untilMs: Number.POSITIVE_INFINITY }
  const lockOf = ({ event, data }: ServiceEvent): string | null =>
    event === 'changed' ? `${data['lock']}` : null
  for await (const event of readAhead((end) => follow(nodes, path, end), lockOf, signal)) {
    const changed = lockOf(event)
    if (changed === null) for await (const { lock } of list(nodes, prefix, patience)) seen.add(lock)
    else seen.add(changed)
    // If events were missed, also yield the locks that were in use before: they may be free now.
    for (const lock of changed === null ? [...seen] : [changed]) {
      const view = await look(nodes, lock, patience)
      if (isUnused(view)) seen.delete(lock)
      yield view
    }
  }
}

/** Returns whether the lock is unused. `list` leaves out unused locks. */
const isUnused = ({ used, sharers, waiting, delayedUntilMs, values }: LockInfo): boolean =>
  used + sharers + waiting + delayedUntilMs + Object.keys(values).length === 0

const pathOf = (lock: string): string => `/locks/${encodeName('lock', lock)}`
