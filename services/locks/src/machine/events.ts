// The events that the lock machine emits. They tell clients why a request or session ended, which the state
// does not record. In each event, `id` identifies a request within its session.

import type { AnyEffects, AnyTimers, Context } from '@quorate/core'

export type SessionEnd = 'closed' | 'expired' | 'ended-by-operator'

export type LockEvent =
  /** A request has acquired its locks. `tokens` holds a fencing token for each, in the requested order. */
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

/** The context for the machine's reducers and timers, whose `emit` accepts only the events above. */
export type LockContext = Context<AnyTimers, AnyEffects, LockEvent>
