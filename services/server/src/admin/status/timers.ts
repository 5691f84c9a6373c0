// Reports when the machine's timers do not fire on time, either because they are running late or because a
// resource limit has postponed them.

import { formatRoughDuration } from '@quorate/client/base'
import type { ReplicaStatus } from '@quorate/core'
import type { FindProblems } from '../../service/reports.ts'

/** Minimum delay at which timers count as late. */
const lateMsMin = 2_000

/** Timers must stay late for this long to be reported, because they are briefly late after every outage. */
const gracePeriodMs = 2_000

/** Creates a check for `addProblems`. It tracks across calls how long the timers have been late. */
export function createTimerCheck(replica: {
  readonly status: Pick<ReplicaStatus, 'nowMs' | 'applied' | 'timers'>
}): FindProblems {
  /** The earliest cluster time at which the current delay was seen; `null` while the timers are on time. */
  let lateSinceMs: number | null = null

  /** The last entry that was applied, and the cluster time at which that was first seen. */
  let progress = { applied: 0, atMs: 0 }

  return function* checkTimers() {
    const { nowMs, applied, timers } = replica.status
    const { lateMs, postponed } = timers

    // No timer can fire during an outage, which has its own problem and needs different advice.
    if (applied !== progress.applied) progress = { applied, atMs: nowMs }
    const isStuck = nowMs - progress.atMs >= lateMsMin

    if (lateMs < lateMsMin || isStuck) {
      lateSinceMs = null
    } else if (lateSinceMs === null || nowMs < lateSinceMs) {
      lateSinceMs = nowMs
    }

    if (lateSinceMs !== null && nowMs - lateSinceMs >= gracePeriodMs) {
      yield {
        code: 'timers-late',
        message: `Timers run ${formatRoughDuration(lateMs)} late, which delays schedules and the expiry of leases`,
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
