// Events that the machine emits. A server uses them to respond to waiting clients. If it has missed some, it reads the
// state instead.

import type { AnyEffects, AnyTimers, Context } from '@quorate/core'

export type SessionEnd = 'closed' | 'expired' | 'ended-by-operator'

export type LockEvent =
  | {
      readonly type: 'granted'
      readonly session: string
      readonly id: string
      readonly tokens: readonly number[]
    }
  /** A waiting request has ended without getting its locks. */
  | {
      readonly type: 'dropped'
      readonly session: string
      readonly id: string
      readonly reason: 'timeout' | 'cancelled' | 'session-ended'
    }
  /** A holder has lost its locks without releasing them. */
  | {
      readonly type: 'lost'
      readonly session: string
      readonly id: string
      readonly reason: 'session-ended' | 'forced'
    }
  /** The holders, waiters or values of a lock have changed, or the lock is no longer blocked (`lockDelayMs`). */
  | { readonly type: 'changed'; readonly lock: string }
  | { readonly type: 'session-ended'; readonly session: string; readonly reason: SessionEnd }

/** The context of the machine's functions. Its `emit` accepts only the events above. */
export type LockContext = Context<AnyTimers, AnyEffects, LockEvent>
