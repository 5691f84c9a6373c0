// Timers that follow a cron expression.
//
// Nodes may have different versions of the time zone rules, so replicas would diverge if each computed the
// next firing time itself. Instead, one replica searches for the next few times (see replica/cron/search.ts)
// and submits them in a `$cron` command, and all replicas fire at those times. zone-rules.ts explains what
// happens when the next search has other rules.

import { badOption, messageOf } from '../../errors.ts'
import type { CronTimer } from '../state/timers.ts'
import { type CronTimesOptions, findSearchProblem, timesOfCron } from './expression.ts'
import { applyZoneResult, searchInZone, type ZoneRecord, type ZoneResult } from './zone-rules.ts'

/** The policy for times at which the group could not run the timer. See `CronWhen.missed`. */
export type MissedRuns = 'skip' | 'once' | 'all'

/** A cron timer's replicated state. All times are in milliseconds since 1970, like `Context.timeOfDay`. */
export interface CronSchedule {
  readonly expression: string
  readonly timeZone: string
  readonly missed: MissedRuns

  /** The upcoming times found so far, in ascending order. */
  readonly times: readonly number[]

  /** The last time for which the timer fired or was skipped. Initially `CronWhen.after`. */
  readonly lastMs: number

  /** The next search starts after this time. Infinite if the expression has no further times. */
  readonly searchedMs: number

  /**
   * The timer only fires for times after this one, even if the clock is set back. `-Infinity` means no limit.
   */
  readonly notBeforeMs: number

  /** Absent in UTC, before the first search, and before protocol version 4. */
  readonly zone?: ZoneRecord
}

/** A timer whose times must be searched. */
export interface CronRequest extends CronTimer {
  /** The version of the searching node's time zone rules. Absent if the group does not record those yet. */
  readonly zoneRules?: string
}

/** The result of a search for one timer. */
export interface CronTimes {
  readonly key: string
  readonly sequence: number

  /** The value of `CronSchedule.searchedMs` from which the search started. */
  readonly searchedMs: number

  /** The times found after `searchedMs`, unless they replace the known ones. Empty if there are none. */
  readonly times: readonly number[]

  readonly zone?: ZoneResult
}

interface Firing {
  /** The time for which the timer fires, or `null` if the run is skipped. */
  readonly dueMs: number | null

  /** The updated schedule, or `undefined` if the timer will never fire again. */
  readonly next: CronSchedule | undefined
}

/** A run counts as missed if it would start later than this, or if the following run is already due. */
const lateMsMax = 60_000

/** Setting the clock back by up to three hours never repeats a run. A larger step may. */
const toleratedStepBackMs = 3 * 3_600_000

/** Knowing two times ensures that the next one is already known when the timer fires. */
const knownTimesMin = 2

/** Maximum number of times that one search returns. */
export const timesPerSearch = 5

/** Whether a schedule is running out of known times, and a search could find more. */
export function isSearchDue({ times, searchedMs }: CronSchedule): boolean {
  return times.length < knownTimesMin && searchedMs < Number.POSITIVE_INFINITY
}

/** Returns the schedule of a new timer, which fires for times after `afterMs`. */
export function newCron(
  options: Pick<CronSchedule, 'expression' | 'timeZone' | 'missed'>,
  afterMs: number,
  nowMs: number,
): CronSchedule {
  // An `afterMs` far in the future is a hard limit, which holds even if the clock is set back by days. One
  // that is only slightly ahead may just be the time of an earlier run, from before the clock was set back.
  // Treating that as a limit would silence the timer for days if the clock were later set back by days.
  const isHardLimit = afterMs - nowMs > toleratedStepBackMs
  const notBeforeMs = isHardLimit ? afterMs : Number.NEGATIVE_INFINITY

  return { ...options, times: [], lastMs: afterMs, searchedMs: afterMs, notBeforeMs }
}

/** Returns the schedule with the times that a search found, or `null` if the result is outdated. */
export function addTimes(cron: CronSchedule, { searchedMs, times, zone }: CronTimes): CronSchedule | null {
  if (cron.searchedMs !== searchedMs) return null
  if (zone !== undefined) return applyZoneResult(cron, times, zone)

  // If the search found nothing, the expression has no later times and needs no further search.
  return { ...cron, times: [...cron.times, ...times], searchedMs: times.at(-1) ?? Number.POSITIVE_INFINITY }
}

/** Decides whether a timer that is due runs or is skipped, and computes its next schedule. */
export function fireCron(cron: CronSchedule, nowMs: number): Firing {
  const { times, missed } = cron

  // 'all' catches up one run at a time, whereas the other policies consume every time that has passed.
  const consumedCount = missed === 'all' ? 1 : times.filter((timeMs) => timeMs <= nowMs).length
  const lastMs = times[consumedCount - 1] as number
  const remainingTimes = times.slice(consumedCount)

  const isMissed = consumedCount > 1 || nowMs - lastMs > lateMsMax
  const dueMs = isMissed && missed === 'skip' ? null : lastMs

  // Once the known times are used up, the search can jump to the current time, unless it must find the missed
  // times too.
  const skipsAhead = remainingTimes.length === 0 && missed !== 'all'
  const searchedMs = skipsAhead ? Math.max(cron.searchedMs, nowMs) : cron.searchedMs

  const isFinished = remainingTimes.length === 0 && searchedMs === Number.POSITIVE_INFINITY
  if (isFinished) return { dueMs, next: undefined }
  return { dueMs, next: { ...cron, times: remainingTimes, lastMs, searchedMs } }
}

/** Adapts a schedule after the time of day was set back from `beforeMs` to `nowMs`. */
export function restartCron(cron: CronSchedule, beforeMs: number, nowMs: number): CronSchedule {
  const { times, lastMs, searchedMs, missed, notBeforeMs } = cron

  // Do not resume beyond the first unhandled time, which may be overdue, for example after an outage.
  const handledUntilMs = times[0] === undefined ? searchedMs : times[0] - 1
  const resumeAfterMs = Math.max(notBeforeMs, Math.min(handledUntilMs, nowMs))

  const mayRepeatRuns = beforeMs - nowMs > toleratedStepBackMs
  if (mayRepeatRuns) {
    return { ...cron, times: [], lastMs: Math.min(lastMs, resumeAfterMs), searchedMs: resumeAfterMs }
  }

  // With 'all', searches never skip ahead, so the known times have no gaps and remain valid. Keeping them
  // saves a new search for each of perhaps thousands of timers.
  if (missed === 'all') return cron

  return { ...cron, times: [], searchedMs: Math.max(lastMs, resumeAfterMs) }
}

/**
 * Searches for a timer's next times, using this node's time zone rules.
 *
 * @throws {Error} if the expression or the time zone is invalid, or the timer has no future time
 */
export function searchCron({ key, sequence, cron, zoneRules }: CronRequest): CronTimes {
  const { expression, timeZone, searchedMs } = cron

  const result =
    zoneRules === undefined || timeZone === 'UTC'
      ? { times: timesOfCron(expression, { timeZone, after: searchedMs, max: timesPerSearch }) }
      : searchInZone(cron, zoneRules, timesPerSearch)
  if (result.times.length === 0 && cron.times.length === 0) {
    throw new Error(`The cron expression '${expression}' has no time in the future`)
  }

  return { key, sequence, searchedMs, ...result }
}

/**
 * Returns the next times of a cron expression, in milliseconds since 1970. A timer with this expression fires
 * at these times. Do not call this function in a reducer.
 *
 * ```ts
 * const [next] = nextCronTimes('0 2 * * *', { timeZone: 'Europe/Berlin' })
 * ```
 *
 * @throws {QuorateError} `BadOption` if the expression or the time zone is invalid
 */
export function nextCronTimes(expression: string, options: CronTimesOptions = {}): readonly number[] {
  try {
    return timesOfCron(expression, options)
  } catch (error) {
    return badOption(messageOf(error))
  }
}

/**
 * Returns whether a cron expression is valid and has a future time in a time zone that this node knows.
 *
 * Unlike `cronProblem`, it accepts an ambiguous time zone such as `BST`. A reducer that has called it must get
 * the same result when its log is replayed.
 *
 * ```ts
 * inputs: { add: z.object({ cron: z.string().refine((cron) => isCron(cron)) }) }
 * ```
 */
export const isCron = (expression: string, timeZone = 'UTC'): boolean =>
  findSearchProblem(expression, timeZone) === undefined
