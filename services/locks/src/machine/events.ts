// Events that the machine emits. They say why a request or a session has ended, which the state does not.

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
  | { readonly type: 'session-ended'; readonly session: string; readonly reason: SessionEnd }

/** The context of the machine's functions. Its `emit` accepts only the events above. */
export type LockContext = Context<AnyTimers, AnyEffects, LockEvent>
