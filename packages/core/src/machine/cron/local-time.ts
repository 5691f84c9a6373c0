// Converts between instants and the *local times* of a time zone, by this process's rules for the zone. A local
// time is in milliseconds since 1970 too, as if the zone's clocks showed UTC. A *gap* is a range of local times
// that the clocks skip.

import { Cron, CronPattern } from 'croner'

const secondMs = 1000
const dayMs = 86_400_000

/** With this rule, `0 2,14 * * *` fires twice a day even when the clocks change, as in Unix cron. */
export const fixedTimeRule = 'no-wildcard'

/** Returns a function that gives the local time minus UTC at an instant. */
export function createOffsetReader(timeZone: string): (timeMs: number) => number {
  const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })

  return (timeMs) => {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(format.format(timeMs)) ?? []
    const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * secondMs
    return sign === '-' ? -offsetMs : offsetMs
  }
}

/** Whether a valid expression fires in every hour, so that a change of the offset does not concern it. */
export function matchesEveryHour(expression: string): boolean {
  return new CronPattern(expression).hour.every(Boolean)
}

/**
 * Adds the runs that Croner drops. It moves a fixed time in a gap to the end of the gap, but only within the
 * same day, and in Nuuk, the clocks go from 23:00 to midnight.
 *
 * @param times the next `max` times after `afterMs`, according to Croner
 */
export function addRunsAtMidnight(
  times: readonly number[],
  expression: string,
  { timeZone, afterMs, max }: { readonly timeZone: string; readonly afterMs: number; readonly max: number },
): readonly number[] {
  const { isFixedTime, hour } = new CronPattern(expression, undefined, { fixedTimeRule })
  if (!isFixedTime || !hour[23]) return times

  const offsetAt = createOffsetReader(timeZone)
  const localTimes = new Cron(expression, { utcOffset: 0 })
  const untilMs = times[max - 1] ?? Number.POSITIVE_INFINITY
  const addedTimes: number[] = []

  // Check the end of each day on which the expression fires. Start a day early, to cover any offset.
  let next = localTimes.nextRun(new Date(afterMs - dayMs))
  while (next !== null && next.getTime() < untilMs + dayMs && addedTimes.length < max) {
    const localMidnightMs = (Math.floor(next.getTime() / dayMs) + 1) * dayMs
    const midnightMs = localMidnightMs - offsetAt(localMidnightMs + dayMs)
    const gapMs = offsetAt(midnightMs) - offsetAt(midnightMs - secondMs)

    const firstInGap = gapMs > 0 ? localTimes.nextRun(new Date(localMidnightMs - gapMs - 1)) : null
    const isDropped = firstInGap !== null && firstInGap.getTime() < localMidnightMs
    if (isDropped && midnightMs > afterMs) addedTimes.push(midnightMs)

    next = localTimes.nextRun(new Date(localMidnightMs - 1))
  }

  return [...new Set([...times, ...addedTimes])].sort((a, b) => a - b).slice(0, max)
}
