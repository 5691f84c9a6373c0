// Reports timers of the machine that do not run on time.

import type { ReplicaStatus } from '@quorate/core'
import type { FindProblems } from '../../service/reports.ts'

const lateMsMin = 2_000

/** Timers must stay late for this long. They are briefly late after every outage. */
const durationMsMin = 2_000

/** Returns a function for `addProblems`. */
export function createTimerCheck(replica: {
  readonly status: Pick<ReplicaStatus, 'nowMs' | 'timers'>
}): FindProblems {
  let lateSinceMs = Number.POSITIVE_INFINITY
  return function* () {
    const { nowMs, timers } = replica.status
    const { lateMs, postponed } = timers
    lateSinceMs = lateMs < lateMsMin ? Number.POSITIVE_INFINITY : Math.min(lateSinceMs, nowMs)
    if (nowMs - lateSinceMs >= durationMsMin) {
      yield {
        code: 'timers-late',
        message: `Timers run ${Math.round(lateMs / 1000)} s late, which delays schedules and the expiry of leases`,
        hint: 'Delete frequent jobs or timers, or let them run less often',
      }
    }
    if (postponed > 0) {
      yield {
        code: 'timers-postponed',
        message: `The effects, the timers or the users' share of the memory have reached their limit, which postpones ${postponed} of the timers`,
        hint: 'Check that a node performs the effects. Otherwise delete data, or cancel timers',
      }
    }
  }
}
