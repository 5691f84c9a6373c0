// The ticks of the timeline.

const minuteMs = 60_000
/** Possible distances between two ticks, in minutes. */
const steps = [2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1_440]
const ticksMax = 7

/**
 * Returns the times at which the timeline has ticks. They are round local times, such as full hours, even on
 * a day with 23 or 25 hours.
 */
export function ticksOf(fromMs: number, untilMs: number): number[] {
  const step = steps.find((minutes) => (untilMs - fromMs) / (minutes * minuteMs) <= ticksMax) ?? 1_440
  // When clocks are set forward, `setHours` can return the same moment twice, for example for 2:00 and for
  // 3:00.
  const ticks = new Set<number>()
  for (let minutes = 0; ; minutes += step) {
    const ms = new Date(fromMs).setHours(0, minutes, 0, 0)
    if (ms >= untilMs) return [...ticks]
    if (ms >= fromMs) ticks.add(ms)
  }
}
