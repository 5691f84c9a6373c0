// The store's replicated state machine. The code in this folder makes every decision about keys and leases,
// and knows nothing about HTTP, gRPC or permissions.

import { type Context, defineMachine, type Replica } from '@quorate/core'
import { scheduleAging } from './changes.ts'
import { compact, compactByAge, jumpIfRecovered, sweep } from './compaction.ts'
import { importPart } from './import.ts'
import { expire, grant, keepAlive, revoke } from './leases.ts'
import { settings } from './settings.ts'
import { put, remove, renew } from './single-keys.ts'
import { initialState, rejections, type State } from './state.ts'
import { deleteFirst, transact } from './transactions.ts'

/**
 * Wraps a handler that creates or compacts revisions, so that it first checks whether the group was recovered or
 * restored. Checking in `onMembership` is not enough, because timers fire before that hook, and because a
 * busy group's revision also advances between membership changes.
 */
function withRecoveryCheck<Input, Result>(
  handler: (state: State, input: Input, ctx: Context) => Result,
): (state: State, input: Input, ctx: Context) => Result {
  return (state, input, ctx) => {
    jumpIfRecovered(state, ctx)
    return handler(state, input, ctx)
  }
}

export const store = defineMachine({
  name: 'config-store',
  version: 1,
  settings,
  initial: initialState,
  rejections,

  // Each lease has a timer, and the default quota has room for about a million leases.
  limits: { timersMax: 10_000_000, timersPerEntryMax: 500 },
  timers: { expire: withRecoveryCheck(expire), sweep, age: compactByAge },

  onMembership: (state, _, ctx) => jumpIfRecovered(state, ctx),
  onSettings(state, _, ctx) {
    // The timer's delay depends on `keepHistoryMs`, which may have changed.
    if (state.isAging) scheduleAging(state, ctx)
  },

  reducers: {
    transact: withRecoveryCheck(transact),
    deleteFirst: withRecoveryCheck(deleteFirst),
    put: withRecoveryCheck(put),
    delete: withRecoveryCheck(remove),
    renew,
    grant,
    keepAlive,
    revoke: withRecoveryCheck(revoke),
    compact: withRecoveryCheck(compact),
    import: withRecoveryCheck(importPart),

    /** Raises or clears the manual NOSPACE alarm. An alarm caused by the quota lasts until space is freed. */
    setAlarm(state, isRaised: boolean) {
      state.isAlarmRaised = isRaised === true
    },
  },
})

export type StoreReplica = Replica<typeof store>
