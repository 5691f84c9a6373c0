// Messages between the runner and the client processes, over Node's IPC channel. All times are taken from the
// host's monotonic clock.

import type { LockInput } from '@quorate/testkit'

/** Settings of a client process. They are its only argument, as JSON. */
export interface ClientSettings {
  readonly name: string
  readonly seed: number
  /** URLs of the nodes, or of their balancer. */
  readonly urls: readonly string[]
  /** URL of the node on which the client runs. */
  readonly ownUrl: string
  /**
   * Whether the client goes on using a resource after it has lost the lock. Set by `--fault deaf-clients`.
   */
  readonly isDeaf: boolean
}

export type ClientMessage =
  /** An operation has begun. */
  | {
      readonly type: 'begun'
      readonly number: number
      readonly input: LockInput
      readonly atMs: number
    }
  /** An operation has ended. `output` is missing if its outcome is unknown. */
  | {
      readonly type: 'ended'
      readonly number: number
      readonly output?: number | null | boolean
      readonly atMs: number
    }
  /** The client uses what a lock protects. */
  | ({ readonly type: 'access' } & Access)
  /** The client has carried out an order. `problems` are sentences. */
  | { readonly type: 'done'; readonly problems: readonly string[] }

export interface Access {
  readonly lock: string
  readonly token: number
  /** Last time at which the client knew that it held the lock. */
  readonly ownedAtMs: number
}

export type Order =
  /** Release everything and stop working. */
  | 'rest'
  /** Check that every lock can be acquired at the client's own node, and that none is in use afterwards. */
  | 'examine'
