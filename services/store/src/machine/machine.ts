// The replicated machine of the store. This folder makes all decisions about keys and leases. It knows
// nothing of HTTP, gRPC or permissions.

import { type Context, defineMachine, type Replica } from '@quorate/core'
import { scheduleAging } from './changes.ts'
import { age, compact, noticeNewHistory, sweep } from './compaction.ts'
import { importKeys } from './import.ts'
import { expire, grant, keepAlive, revoke } from './leases.ts'
import { settings } from './settings.ts'
import { put, remove, renew } from './single-keys.ts'
import { initialState, rejections, type State } from './state.ts'
import { deleteFirst, transact } from './transactions.ts'

/**
 * `onMembership` alone would not do: timers fire before it, and a busy group's revision also rises between
 * two views.
 */
const inHistory =
  <Input, Result>(run: (state: State, input: Input, ctx: Context) => Result) =>
  (state: State, input: Input, ctx: Context): Result => {
    noticeNewHistory(state, ctx)
    return run(state, input, ctx)
  }

export const store = defineMachine({
  name: 'config-store',
  version: 1,
  settings,
  initial: initialState,
  rejections,
  // Each lease has a timer, and the default quota has room for about a million.
  limits: { timersMax: 10_000_000, timersPerEntryMax: 500 },
  timers: { expire: inHistory(expire), sweep, age },
  onMembership: (state, _, ctx) => noticeNewHistory(state, ctx),
  onSettings(state, _, ctx) {
    if (state.isAging) scheduleAging(state, ctx)
  },
  reducers: {
    transact: inHistory(transact),
    deleteFirst: inHistory(deleteFirst),
    put: inHistory(put),
    delete: inHistory(remove),
    renew,
    grant,
    keepAlive,
    revoke: inHistory(revoke),
    compact: inHistory(compact),
    import: inHistory(importKeys),
    /** Raises or ends the alarm of an operator. The alarm of the quota ends only when there is room again. */
    setAlarm(state, isRaised: boolean) {
      state.isAlarmRaised = isRaised === true
    },
  },
})

export type StoreReplica = Replica<typeof store>
