// The spec of a job in plain words, and the times at which it is due.

import type { JobSpec, RunStatus } from '@quorate/client'
import { cronProblem, timesOfCron } from '@quorate/core/cron'
import cronstrue from 'cronstrue'
import { duration, interval, millisecondsOf } from '../../shared/format.ts'

/** The status of a run in words. */
export const words: Readonly<Record<RunStatus, string>> = {
  waiting: 'waiting',
  running: 'running',
  succeeded: 'succeeded',
  failed: 'failed',
  'timed-out': 'timed out',
  lost: 'lost with its node',
  stopped: 'stopped',
  skipped: 'skipped',
  missed: 'missed',
}

/** Events of a job that can start other jobs. A spec names them in `on`. */
export const events = {
  success: 'has succeeded',
  failure: 'has failed',
  broken: 'has started to fail',
  recovered: 'has recovered',
  overdue: 'is overdue',
} as const

/** Says when a job runs. Example: `Every day at 02:00, Europe/Berlin`. */
export function whenOf({ cron, timeZone = 'UTC', every, at, after, on = 'success' }: JobSpec): string {
  if (cron !== undefined) return `${wordsOf(cron)}, ${timeZone}`
  if (every !== undefined) return `Every ${interval(millisecondsOf(every))}`
  if (at !== undefined) return 'Once'
  if (after === undefined) return 'Only by hand'
  return `After ${after === '*' ? 'any job' : after} ${events[on]}`
}

function wordsOf(cron: string): string {
  try {
    return cronstrue.toString(cron, { use24HourTimeFormat: true }).replace(/^At ([\d:]+)$/, 'Every day at $1')
  } catch {
    return cron
  }
}

/**
 * Returns the next times of a job that is created now. Empty if it runs only by hand or after another job.
 *
 * @throws {Error} the schedule is not valid
 */
export function nextTimes(
  { cron, timeZone = 'UTC', every, at }: JobSpec,
  nowMs: number,
  count: number,
): readonly number[] {
  if (cron !== undefined) {
    const problem = cronProblem(cron, timeZone)
    if (problem !== undefined) throw new Error(problem)
    return timesOfCron(cron, { timeZone, after: nowMs, max: count })
  }
  if (at !== undefined) return [Date.parse(at)].filter((ms) => ms >= nowMs)
  if (every === undefined) return []
  const everyMs = millisecondsOf(every)
  if (everyMs === 0) throw new Error(`'${every}' is not a duration such as 10m or 1h 30m`)
  return Array.from({ length: count }, (_, place) => nowMs + (place + 1) * everyMs)
}

/** Says where a job runs. */
export function whereOf({ nodes, tag, user }: JobSpec): string {
  const place = nodes === 'every' ? 'On every node' : 'On any node'
  return `${place}${tag === undefined ? '' : ` with the tag ${tag}`}${user === undefined ? '' : `, as ${user}`}`
}

/** Says what a job does in special cases. Options that its spec does not set are omitted. */
export function rulesOf(spec: JobSpec): string[] {
  const text = (value: string | undefined): string => duration(millisecondsOf(value ?? ''))
  const { overlap, missed, missedFor, retries, retryAfter, timeout, whenLost, delay } = spec
  const { expires, overdueAfter, keepRuns, keepFor } = spec
  const rules: readonly (string | false | undefined)[] = [
    overlap && overlaps[overlap],
    retries !== undefined && `Retries after a failure: ${retries}.`,
    retryAfter !== undefined && `Waits ${text(retryAfter)} before the first retry.`,
    timeout !== undefined && `Stops an attempt after ${text(timeout)}.`,
    whenLost === 'fail' && 'Does not start again if its node dies.',
    missed && misses[missed],
    missedFor !== undefined && `Makes up for missed times of the last ${text(missedFor)} only.`,
    delay !== undefined && `Starts up to ${text(delay)} late, at random.`,
    expires !== undefined && `Does not start after ${expires}.`,
    overdueAfter !== undefined && `Is overdue if it has not succeeded for ${text(overdueAfter)}.`,
    keepRuns !== undefined &&
      (keepRuns === 1 ? 'Keeps only the last run.' : `Keeps the last ${keepRuns} runs.`),
    keepFor !== undefined && `Keeps runs for ${text(keepFor)}.`,
  ]
  return rules.filter((rule) => typeof rule === 'string')
}

const overlaps = {
  skip: 'Skips a run if the one before has not finished.',
  allow: 'Runs may overlap.',
  queue: 'A run waits until the one before has finished.',
  replace: 'A new run stops the one before.',
} as const

const misses = {
  once: 'Makes up for all missed times with one run.',
  skip: 'Does not make up for missed times.',
  all: 'Makes up for each missed time.',
} as const
