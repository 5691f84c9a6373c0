// The messages that the lock workload (the *runner*) and its client processes exchange over Node's IPC
// channel. The runner sends *requests*, and a client reports everything that it does. All times come from the
// host's monotonic clock, so they are comparable across processes.

import type { LockInput, LockOutput } from '@quorate/testkit'

/** The settings that a client process receives as its only argument, in JSON. */
export interface ClientSettings {
  readonly name: string
  readonly seed: number

  /** URLs of the nodes, or of their balancer. */
  readonly urls: readonly string[]

  /** URL of the node on which the client runs. */
  readonly ownUrl: string

  /** Whether the client keeps using the resource after losing its lock. Set by `--fault deaf-clients`. */
  readonly isDeaf: boolean
}

export type Request =
  /** Release all locks and stop working. */
  | 'rest'
  /** Check that every lock can be acquired at the client's own node, and that none is in use afterwards. */
  | 'examine'

export type ClientMessage = OperationStarted | OperationEnded | ResourceAccessed | RequestDone

/** The client is about to acquire or release a lock. */
export interface OperationStarted {
  readonly type: 'begun'

  /** Identifies the operation within its process. The matching `OperationEnded` repeats it. */
  readonly number: number

  readonly input: LockInput
  readonly atMs: number
}

export interface OperationEnded {
  readonly type: 'ended'
  readonly number: number

  /** Absent if the outcome is unknown. */
  readonly output?: LockOutput

  readonly atMs: number
}

/** One use of the resource that a lock protects. */
export interface Access {
  readonly lock: string
  readonly token: number

  /** The last time at which the client knew that it held the lock. */
  readonly ownedAtMs: number
}

interface ResourceAccessed extends Access {
  readonly type: 'access'
}

interface RequestDone {
  readonly type: 'done'

  /** A message for each problem that the client found. */
  readonly problems: readonly string[]
}
