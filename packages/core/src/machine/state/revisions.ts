// Where the revisions of a new, forced or restored group start (R10.7).

import type { GroupState } from './group-state.ts'

/**
 * No group applies this many commands. So revisions stay behind the time, counted in microseconds since 1970.
 */
const revisionsPerMs = 1000
/** More commands than a group can plausibly lose. This many revisions are 72 minutes. */
const lostRevisionsMax = 2 ** 32
/** Right clocks do not set the time of day back by more than this. */
const setBackMsMax = 1000

/**
 * Returns a number above all revisions that the predecessors of a group can have used, lost entries included.
 */
export function skipRevisions(before: GroupState, nowMs: number, timeOfDayMs: number): number {
  const byDate = Math.max(0, Math.floor(timeOfDayMs)) * revisionsPerMs
  if (before.id === null) return byDate
  // This is the higher one if the group has once had clocks that were ahead.
  const byDuration = before.revision + Math.floor(nowMs - before.timeMs) * revisionsPerMs
  const isClockWrong = timeOfDayMs < before.timeMs + before.timeOfDay.offsetMs - setBackMsMax
  return Math.max(byDate, byDuration) + (isClockWrong ? lostRevisionsMax : 0)
}
