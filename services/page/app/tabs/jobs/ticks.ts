// Chooses the tick marks on the timeline's axis.

import { minuteMs } from '../../shared/format.ts'

const minutesPerDay = 1_440

/** Possible distances between two ticks, in minutes. */
const steps = [2, 5, 10, 15, 30, 60, 120, 180, 360, 720, minutesPerDay]
const ticksMax = 7

/**
 * Returns the ticks from `fromMs` up to, but not including, `untilMs`. They fall on round local times, such
 * as full hours, even on a day with 23 or 25 hours.
 */
export function listTicks(fromMs: number, untilMs: number): number[] {
  const stepMinutes = chooseStepMinutes(untilMs - fromMs)

  // When the clocks go forward, two local times such as 2:00 and 3:00 can be the same instant, hence the set.
  const ticks = new Set<number>()
  for (let minutesSinceMidnight = 0; ; minutesSinceMidnight += stepMinutes) {
    const tickMs = new Date(fromMs).setHours(0, minutesSinceMidnight, 0, 0)
    if (tickMs >= untilMs) return [...ticks]
    if (tickMs >= fromMs) ticks.add(tickMs)
  }
}

/** Returns the smallest step that does not crowd the axis, but never more than a day. */
function chooseStepMinutes(spanMs: number): number {
  return steps.find((minutes) => spanMs / (minutes * minuteMs) <= ticksMax) ?? minutesPerDay
}
