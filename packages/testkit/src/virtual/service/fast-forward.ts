// Lets the timers fire that a run has left behind, even if they are due in days.
//
// An idle node has work each second, so living through that time would take too long. Instead, all clocks
// leap together to the next timer. A timer that repeats must not use up the budget before a distant one is
// reached. So each timer is waited for only a few times at first, and then merely fires once in each leap.
// The rest of the budget goes to these timers.

import type { Replica } from '@quorate/core'
import type { ServiceCluster } from './service-cluster.ts'

/** Budget of events. It costs about a second of CPU time. */
const stepsMax = 20_000

/** How often a timer or an effect with the same key is waited for: at first, and in all. */
const waitsMax = { first: 3, all: 32 }

/** Timers that are due later than this never fire. */
const horizonMs = 400 * 86_400_000

/** How long a leap waits for an effect that is being performed, because the leap expires its lease. */
const effectMs = 30_000

/**
 * A leap counts as a stall, which postpones a lease by up to this long (R11.12). That rest must pass
 * normally.
 */
const watchedMs = 32_000

/** Time that passes normally after each leap. */
const settleMs = 1_000

/** Returns false if the budget has ended before the last timer or effect. */
export async function fastForward(cluster: ServiceCluster): Promise<boolean> {
  const { clock } = cluster
  const lastStep = clock.steps + stepsMax
  const lastMs = clock.wallMs() + horizonMs
  const waits = new Map<string, number>()
  const { replica } = cluster.service(1)
  const advanceWhile = async (holds: () => boolean, msMax: number): Promise<void> => {
    for (let ms = 0; ms < msMax && clock.steps < lastStep && holds(); ms += settleMs) {
      await clock.advance(settleMs)
    }
  }
  const isPerforming = (): boolean => [...replica.admin.effects()].some(({ nodeid }) => nodeid !== null)
  let lastKey = ''
  while (clock.steps < lastStep) {
    await advanceWhile(isPerforming, effectMs)
    const due = listDue(replica).filter(({ dueMs }) => dueMs < lastMs)
    const findBelow = (most: number) => due.find(({ key }) => (waits.get(key) ?? 0) < most)
    const next = findBelow(waitsMax.first) ?? findBelow(waitsMax.all)
    if (next === undefined && isPerforming()) continue
    if (next === undefined) return true
    const { key, dueMs } = next
    waits.set(key, (waits.get(key) ?? 0) + 1)
    const gapMs = dueMs - clock.wallMs()
    const mayBePostponed = key === lastKey && gapMs <= watchedMs
    lastKey = key
    if (gapMs > settleMs && !mayBePostponed) clock.leap(gapMs - settleMs / 2)
    await clock.advance(settleMs)
    await advanceWhile(() => clock.wallMs() <= dueMs, watchedMs)
  }
  return false
}

/**
 * Returns the timers, and the effects that wait for their next attempt, in the order in which they are due.
 */
function listDue(replica: Replica): { readonly key: string; readonly dueMs: number }[] {
  const timers = [...replica.admin.timers()].map(({ key, dueMs }) => ({ key: `timer ${key}`, dueMs }))
  const effects = [...replica.admin.effects()].flatMap(({ key, dueMs }) =>
    dueMs === null ? [] : { key: `effect ${key}`, dueMs },
  )
  return [...timers, ...effects].sort((a, b) => a.dueMs - b.dueMs)
}
