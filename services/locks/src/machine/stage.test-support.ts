// Runs the lock state machine without replicas, and provides shorthands for its commands.

import { Rejection, Table, type TableRange } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { is } from 'uvu/assert'
import type { AcquireInput, RequestStatus } from './acquire.ts'
import { rejectDeadlock } from './deadlock.ts'
import type { LockEvent } from './events.ts'
import { locks } from './machine.ts'
import type { RejectionCode } from './rejections.ts'
import { lockPrefix, type Want } from './state.ts'

export const ttlMs = 10_000

export type Stage = MachineStage<typeof locks>

/** Creates a stage on which these sessions are open. They expire after `ttlMs` unless they are kept alive. */
export const stageOf = (...sessions: string[]): Stage => stageAt(Date.UTC(2026, 0, 1), ...sessions)

/** Like `stageOf`, with a clock that starts at `startMs`. */
export function stageAt(startMs: number, ...sessions: string[]): Stage {
  const stage = new MachineStage(locks, { startMs, nodeids: [1, 2, 3] })
  for (const id of sessions) stage.submit.openSession({ id, client: 'tests', ttlMs, lockDelayMs: 0 })

  // Discard the events of the setup.
  stage.takeEvents()
  return stage
}

export const exclusive = (lock: string): Want => ({ mode: 'exclusive', lock })
export const shared = (lock: string): Want => ({ mode: 'shared', lock })
export const permits = (lock: string, count: number, of: number): Want => ({
  mode: 'permits',
  lock,
  count,
  of,
})

/** Requests locks. The request's id defaults to the session's name. A deadlock throws a rejection. */
export function ask(
  stage: Stage,
  session: string,
  wants: Want | readonly Want[],
  options: Partial<AcquireInput> = {},
): RequestStatus {
  const status = stage.submit.acquire({
    session,
    id: session,
    owner: '',
    waitMs: null,
    reentrant: false,
    detectDeadlock: true,
    value: null,
    ...options,
    wants: Array.isArray(wants) ? wants : [wants as Want],
  })

  return status.status === 'deadlock' ? rejectDeadlock(status.cycle) : status
}

export const release = (stage: Stage, session: string, id: string = session): boolean =>
  stage.submit.release({ session, id }).released

/** Returns short names of the requests that hold the lock, in the order of their keys. */
export const holders = ({ state }: Stage, lock: string): string[] =>
  [...state.holders.prefix(lockPrefix(lock))].map(([, key]) => shortName(key))

/** Returns short names of the requests that wait for the lock, in queue order. */
export const waiters = ({ state }: Stage, lock: string): string[] =>
  [...state.queues.prefix(lockPrefix(lock))].map(([, key]) => shortName(key))

/** Returns a short name for a request: `session/id`, or only `session` if both are the same. */
function shortName(key: string): string {
  const [session, id] = key.split('\0') as [string, string]
  return session === id ? session : `${session}/${id}`
}

/** Consumes all pending events, and returns those of one type. */
export const eventsOf = <Type extends LockEvent['type']>(
  stage: Stage,
  type: Type,
): Extract<LockEvent, { type: Type }>[] =>
  stage.takeEvents().filter((event): event is Extract<LockEvent, { type: Type }> => event.type === type)

/** Returns how many table entries `action` reads, a cost that does not depend on the host's speed. */
export function readsDuring(action: () => unknown): number {
  const { get, range } = Table.prototype
  let reads = 0

  Table.prototype.get = function (key: string) {
    reads += 1
    return get.call(this, key)
  }

  Table.prototype.range = function* (this: Table<unknown>, bounds: TableRange = {}) {
    for (const entry of range.call(this, bounds)) {
      reads += 1
      yield entry
    }
  } as never

  try {
    action()
    return reads
  } finally {
    Object.assign(Table.prototype, { get, range })
  }
}

/** Returns the code that a command is rejected with; `null` if it is not rejected. */
export function codeOf(action: () => unknown): string | null {
  try {
    action()
    return null
  } catch (error) {
    if (error instanceof Rejection) return error.code
    throw error
  }
}

/** Checks that a command is rejected with this code. */
export const isRejected = (action: () => unknown, code: RejectionCode): void => is(codeOf(action), code)
