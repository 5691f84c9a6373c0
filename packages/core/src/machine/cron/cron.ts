// Timers that follow a cron expression.
//
// Nodes may have different versions of the time zone rules, so a replica must not compute the next time on
// its own. One replica searches for the next few times (replica/cron/search.ts) and submits them as the
// command `$cron`. All replicas use these times.

import { badOption, messageOf } from '../../errors.ts'
import type { CronTimer } from '../state/timers.ts'
import { type CronTimesOptions, cronProblem, timesOfCron } from './expression.ts'

/** Policy for times at which the group could not run the timer: see `CronWhen.missed`. */
export type MissedRuns = 'skip' | 'once' | 'all'

/** The repetition of a timer. All times are in milliseconds since 1970, like `Context.timeOfDay`. */
export interface CronSchedule {
  readonly expression: string
  readonly timeZone: string
  readonly missed: MissedRuns
  /** The known next times, in order. The timer fires at the first. */
  readonly times: readonly number[]
  /** The last time for which the timer fired or was skipped. At first, the time in `CronWhen.after`. */
  readonly lastMs: number
  /** The next search finds only times after this one. Infinite if there are no more times. */
  readonly searchedMs: number
  /**
   * The timer never fires for a time up to this one, even if the clock is set back. `-Infinity` means no
   * limit.
   */
  readonly notBeforeMs: number
}

export interface CronTimes {
  readonly key: string
  readonly sequence: number
  /** `CronSchedule.searchedMs` when the search started. All times found are later. */
  readonly searchedMs: number
  /** Empty if there is no later time. */
  readonly times: readonly number[]
}

/** A run that would be late by more than this is missed. So is a run that would start after the next time. */
const lateMsMax = 60_000
/**
 * If the clock is set back by up to this much, no run repeats. If it is set back further, runs may repeat.
 */
const repeatMsMin = 3 * 3_600_000
/** Maximum number of times that one search returns. */
export const timesPerSearch = 5

/** Whether to search for further times now, so that the next one is always known. */
export const isSearchDue = ({ times, searchedMs }: CronSchedule): boolean =>
  times.length < 2 && searchedMs < Number.POSITIVE_INFINITY

/** Returns the schedule of a new timer, which fires for times after `afterMs`. */
export function newCron(
  options: Pick<CronSchedule, 'expression' | 'timeZone' | 'missed'>,
  afterMs: number,
  nowMs: number,
): CronSchedule {
  // If `afterMs` is far ahead, it is a limit: the timer waits for it even if the clock is set back by days.
  // If `afterMs` is slightly ahead, it is no limit. It may be the time of an earlier run, if the clock was
  // set back. As a limit, it would silence the timer for days if the clock is later set back by days.
  const notBeforeMs = afterMs - nowMs > repeatMsMin ? afterMs : Number.NEGATIVE_INFINITY
  return { ...options, times: [], lastMs: afterMs, searchedMs: afterMs, notBeforeMs }
}

interface Firing {
  /** The time for which the timer fires; `null` if the run is skipped. */
  readonly dueMs: number | null
  /** `undefined` if the timer will not fire again. */
  readonly next: CronSchedule | undefined
}

export function fireCron(cron: CronSchedule, nowMs: number): Firing {
  const { times, missed, searchedMs } = cron
  const passed = missed === 'all' ? 1 : times.filter((timeMs) => timeMs <= nowMs).length
  const lastMs = times[passed - 1] as number
  const left = times.slice(passed)
  const isSkipped = missed === 'skip' && (passed > 1 || nowMs - lastMs > lateMsMax)
  // With 'all', the search must also find the missed times.
  const afterMs = left.length > 0 || missed === 'all' ? searchedMs : Math.max(searchedMs, nowMs)
  const isOver = left.length === 0 && afterMs === Number.POSITIVE_INFINITY
  return {
    dueMs: isSkipped ? null : lastMs,
    next: isOver ? undefined : { ...cron, times: left, lastMs, searchedMs: afterMs },
  }
}

/** Adapts the schedule after the time of day was set back from `beforeMs` to `nowMs`. */
export function restartCron(cron: CronSchedule, beforeMs: number, nowMs: number): CronSchedule {
  const { times, lastMs, searchedMs, missed, notBeforeMs } = cron
  // All times up to `doneUntilMs` have been handled. Later times may be overdue, for example after an outage.
  const doneUntilMs = times[0] === undefined ? searchedMs : times[0] - 1
  const afterMs = Math.max(notBeforeMs, Math.min(doneUntilMs, nowMs))
  const mayRepeat = beforeMs - nowMs > repeatMsMin
  if (mayRepeat) return { ...cron, times: [], lastMs: Math.min(lastMs, afterMs), searchedMs: afterMs }
  // With 'all', a search never skips missed times. So the known times are complete, and remain valid. Keeping
  // them avoids a new search for each of perhaps thousands of timers.
  return missed === 'all' ? cron : { ...cron, times: [], searchedMs: Math.max(lastMs, afterMs) }
}

/** @throws {Error} the expression or the time zone is not valid, or there is no future time */
export function searchCron({ key, sequence, cron }: CronTimer): CronTimes {
  const { expression, timeZone, searchedMs } = cron
  const times = nextCronTimes(expression, { timeZone, after: searchedMs, max: timesPerSearch })
  if (times.length === 0 && cron.times.length === 0) {
    throw new Error(`The cron expression '${expression}' has no time in the future`)
  }
  return { key, sequence, searchedMs, times }
}

/**
 * Returns the next times of a cron expression, in milliseconds since 1970. A timer with this expression fires
 * at these times. Do not call this function in a reducer.
 *
 * ```ts
 * const [next] = nextCronTimes('0 2 * * *', { timeZone: 'Europe/Berlin' })
 * ```
 *
 * @throws {QuorateError} `BadOption`: the expression or the time zone is not valid
 */
export function nextCronTimes(expression: string, options: CronTimesOptions = {}): readonly number[] {
  try {
    return timesOfCron(expression, options)
  } catch (error) {
    return badOption(messageOf(error))
  }
}

/**
 * Returns whether a cron expression is valid and has a future time. `schedule` does not check that.
 *
 * ```ts
 * inputs: { add: z.object({ cron: z.string().refine((cron) => isCron(cron)) }) }
 * ```
 */
export const isCron = (expression: string, timeZone = 'UTC'): boolean =>
  cronProblem(expression, timeZone) === undefined
