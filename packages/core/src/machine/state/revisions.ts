// Chooses where revisions continue when a group is created, recovered or restored from a backup (R10.7).
//
// Revisions serve as fencing tokens, so they must keep increasing even though such a group may have lost
// entries, and cannot know which revisions those used. The clock provides an upper bound: no group applies a
// million commands per second, so its revisions never overtake the number of microseconds since 1970.

import type { GroupState } from './group-state.ts'

const revisionsPerMs = 1000

/** More commands than a group could plausibly lose. The clock catches up with this many in 72 minutes. */
const lostRevisionsMax = 2 ** 32

/** Correct clocks never set the time of day back by more than this. */
const clockSetbackMsMax = 1000

/**
 * Returns a revision above any that the group's predecessors can have used, even in entries that were lost.
 *
 * @param before the state after the last entry that survived
 * @param nowMs the current cluster time
 */
export function skipRevisions(before: GroupState, nowMs: number, timeOfDayMs: number): number {
  const boundByDate = Math.max(0, Math.floor(timeOfDayMs)) * revisionsPerMs
  const isNewGroup = before.id === null
  if (isNewGroup) return boundByDate

  // If the group's clocks were once ahead, its revisions may still be ahead of today's date.
  const elapsedMs = Math.floor(nowMs - before.timeMs)
  const boundByElapsedTime = before.revision + elapsedMs * revisionsPerMs

  // If the time of day has gone backwards, some clock is or was wrong, and neither bound can be trusted.
  const lastTimeOfDayMs = before.timeMs + before.timeOfDay.offsetMs
  const isClockWrong = timeOfDayMs < lastTimeOfDayMs - clockSetbackMsMax
  const safetyMargin = isClockWrong ? lostRevisionsMax : 0

  return Math.max(boundByDate, boundByElapsedTime) + safetyMargin
}
