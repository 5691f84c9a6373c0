// Fires the timers and effect retries that are still pending at the end of a run, even if they are days away.
//
// Even an idle node has work to do every second, so simulating all that time would take too long. Instead,
// all clocks leap together to the next deadline, for as long as a fixed budget of events lasts.
//
// A repeating timer must not use up this budget before we reach a distant one. We therefore stop for each key
// only a few times at first, after which it just fires once per leap. Any budget that is left over at the end
// goes to these repeating timers.

import type { Replica } from '@quorate/core'
import type { ServiceCluster } from './service-cluster.ts'

/** The budget of events, which costs about a second of CPU time. */
const stepsMax = 20_000

/** How often we stop for the same key: while other keys are still waiting for their turn, and in total. */
const stopsMax = { initial: 3, total: 32 }

const dayMs = 86_400_000

/** Deadlines that are further away than this are ignored. */
const horizonMs = 400 * dayMs

/** How long to wait for a running effect before leaping, since the leap would expire its lease. */
const effectWaitMsMax = 30_000

/**
 * To the group, a leap looks like a stall, which postpones a lease by up to this long (R11.12). That extra
 * time has to pass normally.
 */
const postponementMsMax = 32_000

/** Time that passes normally after each leap. */
const settleMs = 1_000

/** The time at which a timer or an effect's next attempt is due. */
interface Deadline {
  readonly key: string
  readonly dueMs: number
}

/** Returns false if the budget ran out before the last timer or effect. */
export async function fastForward(cluster: ServiceCluster): Promise<boolean> {
  const { clock } = cluster
  const { replica } = cluster.service(1)
  const stepLimit = clock.steps + stepsMax
  const endMs = clock.wallMs() + horizonMs

  async function advanceWhile(condition: () => boolean, msMax: number): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < msMax; elapsedMs += settleMs) {
      if (clock.steps >= stepLimit || !condition()) return
      await clock.advance(settleMs)
    }
  }

  // A node that has crashed keeps its effects until its lease expires, and only then does their real work start.
  await advanceWhile(() => hasRunningEffect(replica), replica.status.leaseMs)

  const stopCounts = new Map<string, number>()
  let previousKey: string | undefined

  while (clock.steps < stepLimit) {
    await advanceWhile(() => hasRunningEffect(replica), effectWaitMsMax)

    const next = chooseNextStop(listDeadlines(replica, endMs), stopCounts)
    if (next === undefined) {
      if (hasRunningEffect(replica)) continue
      return true
    }

    const { key, dueMs } = next
    const gapMs = dueMs - clock.wallMs()
    const mayBePostponed = key === previousKey && gapMs <= postponementMsMax
    stopCounts.set(key, (stopCounts.get(key) ?? 0) + 1)
    previousKey = key

    // Land shortly before the deadline, and pass it at normal speed.
    if (gapMs > settleMs && !mayBePostponed) clock.leap(gapMs - settleMs / 2)
    await clock.advance(settleMs)
    await advanceWhile(() => clock.wallMs() <= dueMs, postponementMsMax)
  }

  return false
}

function hasRunningEffect(replica: Replica): boolean {
  return [...replica.admin.effects()].some(({ nodeid }) => nodeid !== null)
}

/** Returns the deadlines before `endMs`, earliest first. */
function listDeadlines(replica: Replica, endMs: number): Deadline[] {
  const deadlines: Deadline[] = []

  for (const { key, dueMs } of replica.admin.timers()) {
    deadlines.push({ key: `timer ${key}`, dueMs })
  }
  for (const { key, dueMs } of replica.admin.effects()) {
    if (dueMs !== null) deadlines.push({ key: `effect ${key}`, dueMs })
  }

  return deadlines.filter(({ dueMs }) => dueMs < endMs).sort((a, b) => a.dueMs - b.dueMs)
}

function chooseNextStop(
  deadlines: readonly Deadline[],
  stopCounts: ReadonlyMap<string, number>,
): Deadline | undefined {
  const findBelow = (limit: number) => deadlines.find(({ key }) => (stopCounts.get(key) ?? 0) < limit)
  return findBelow(stopsMax.initial) ?? findBelow(stopsMax.total)
}
