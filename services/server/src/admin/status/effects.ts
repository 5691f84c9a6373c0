// Reports effects that pile up because no node has a handler for them. Effects that only wait for a label,
// for room or for the end of a drain are not reported, because such waits are often intended.

import type { ReplicaAdmin, ReplicaStatus } from '@quorate/core'
import type { FindProblems } from '../../service/reports.ts'

/** Long enough for the only node with a handler to restart. */
const gracePeriodMs = 120_000

/** Creates a check for `addProblems`. It tracks across calls how long the effects have had no handler. */
export function createEffectCheck(replica: {
  readonly admin: Pick<ReplicaAdmin, 'countEffects'>
  readonly status: Pick<ReplicaStatus, 'nowMs'>
}): FindProblems {
  /** For each name that has open effects and no offer, the cluster time at which that was first seen. */
  let unhandledSinceMs = new Map<string, number>()

  return function checkEffects() {
    const { nowMs } = replica.status
    const unhandled = replica.admin.countEffects().filter(({ open, isOffered }) => open > 0 && !isOffered)
    const findSinceMs = (name: string): number => Math.min(nowMs, unhandledSinceMs.get(name) ?? nowMs)
    unhandledSinceMs = new Map(unhandled.map(({ name }) => [name, findSinceMs(name)]))

    return unhandled
      .filter(({ name }) => nowMs - findSinceMs(name) >= gracePeriodMs)
      .map(({ name, open }) => ({
        code: 'effects-unhandled',
        message: `No present node has a handler for the effect '${name}'. Number of effects that wait: ${open}`,
        hint: "Start a node that performs it, or add its handler to the service's perform",
      }))
  }
}
