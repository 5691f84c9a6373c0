// Fires the timers and effect retries that are still pending at the end of a run, even if they are days away.
// All clocks leap together from one deadline to the next, for as long as a fixed budget of events lasts.

import type { Replica } from '@quorate/core'
import { postponementMsMax, Stops, settleMs } from '../../simulate/stops.ts'
import type { ServiceCluster } from './service-cluster.ts'

/** The budget of events, which costs about a second of CPU time. */
const stepsMax = 20_000

/** How long to wait for a running effect before leaping, since the leap would expire its lease. */
const effectWaitMsMax = 30_000

/** Returns false if the budget ran out before the last timer or effect. */
export async function fastForward(cluster: ServiceCluster): Promise<boolean> {
  const { clock } = cluster
  const { replica } = cluster.service(1)
  const stepLimit = clock.steps + stepsMax
  const stops = new Stops(clock.wallMs())

  async function advanceWhile(condition: () => boolean, msMax: number): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < msMax; elapsedMs += settleMs) {
      if (clock.steps >= stepLimit || !condition()) return
      await clock.advance(settleMs)
    }
  }

  // A node that has crashed keeps its effects until its lease expires, and only then does their real work start.
  await advanceWhile(() => hasRunningEffect(replica), replica.status.leaseMs)

  while (clock.steps < stepLimit) {
    await advanceWhile(() => hasRunningEffect(replica), effectWaitMsMax)

    const next = stops.next(replica.admin.timers(), replica.admin.effects(), clock.wallMs())
    if (next === undefined) {
      if (hasRunningEffect(replica)) continue
      return true
    }

    const { dueMs, leapMs } = next
    if (leapMs > 0) clock.leap(leapMs)
    await clock.advance(settleMs)
    await advanceWhile(() => clock.wallMs() <= dueMs, postponementMsMax)
  }

  return false
}

function hasRunningEffect(replica: Replica): boolean {
  return [...replica.admin.effects()].some(({ nodeid }) => nodeid !== null)
}
