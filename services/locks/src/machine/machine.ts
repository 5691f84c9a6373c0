// The lock service's replicated state machine. All decisions about locks are made in this folder, which knows
// nothing about HTTP or access rights and has no clock other than cluster time. Start with state.ts for the
// data model.

import { declareEvents, defineMachine, type Replica } from '@quorate/core'
import { acquire, giveUp, release } from './acquire.ts'
import type { LockEvent } from './events.ts'
import { grantNext } from './grant.ts'
import { endSession, forceRelease, forceReleaseByToken, grantWaiting, pause, takeAway } from './operators.ts'
import { acceptPrerelease } from './prerelease-state.ts'
import { rejections } from './rejections.ts'
import { clearSession, closeSession, expire, keepAlive, openSession } from './sessions.ts'
import { settings, timersMax, timersPerEntryMax } from './settings.ts'
import { initialState } from './state.ts'
import { clearDelay } from './tables.ts'
import { proclaim, setValue } from './values.ts'

export const locksV1 = defineMachine({
  name: 'lock-service',
  version: 1,
  settings,
  initial: initialState,
  events: declareEvents<LockEvent>(),
  rejections,
  limits: { timersMax, timersPerEntryMax },

  timers: {
    expire,
    clearSession,
    giveUp,
    takeAway,
    grantWaiting,
    /** Continues a `grantNext` that was too much work for one log entry. */
    continueGrants: (state, locks: readonly string[], ctx) => grantNext(state, ctx, locks),

    /** Unblocks a lock once its lock delay has passed. */
    endDelay(state, lock: string, ctx) {
      clearDelay(state, lock)
      grantNext(state, ctx, [lock])
    },
  },

  reducers: {
    openSession,
    keepAlive,
    closeSession,
    acquire,
    release,
    proclaim,
    setValue,
    forceRelease,
    endSession,
    pause,
  },
})

acceptPrerelease(locksV1)

export const locks = defineMachine({
  ...locksV1.definition,
  version: 2,
  previous: locksV1,
  reducers: { ...locksV1.definition.reducers, forceReleaseByToken },
})

export type LockReplica = Replica<typeof locks>
