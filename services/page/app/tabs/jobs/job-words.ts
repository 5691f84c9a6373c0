// Describes a job's spec in plain English, and computes the times at which the job is due.

import type { JobSpec, RunStatus } from '@quorate/client'
import { cronProblem, timesOfCron } from '@quorate/core/cron'
import cronstrue from 'cronstrue'
import { formatDuration, toMilliseconds } from '../../shared/format.ts'

export const statusLabels: Readonly<Record<RunStatus, string>> = {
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

/** Phrases for the events in one job that can trigger another, keyed by the spec's `on` value. */
export const triggerPhrases = {
  success: 'has succeeded',
  failure: 'has failed',
  broken: 'has started to fail',
  recovered: 'has recovered',
  overdue: 'is overdue',
} as const

/** Describes when a job runs. Example: `Every day at 02:00, Europe/Berlin`. */
export function describeSchedule({
  cron,
  timeZone = 'UTC',
  every,
  at,
  after,
  on = 'success',
}: JobSpec): string {
  if (cron !== undefined) return `${describeCron(cron)}, ${timeZone}`
  if (every !== undefined) return `Every ${describeDuration(every)}`
  if (at !== undefined) return 'Once'
  if (after === undefined) return 'Only by hand'

  const trigger = after === '*' ? 'any job' : after
  return `After ${trigger} ${triggerPhrases[on]}`
}

function describeCron(cron: string): string {
  try {
    const description = cronstrue.toString(cron, { use24HourTimeFormat: true })
    return description.replace(/^At ([\d:]+)$/, 'Every day at $1')
  } catch {
    return cron
  }
}

/**
 * Returns up to `count` due times for a job created at `nowMs`. There are none if it only runs manually or
 * after another job.
 *
 * @throws {Error} if the schedule is invalid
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

  if (at !== undefined) {
    const dueMs = Date.parse(at)
    return dueMs >= nowMs ? [dueMs] : []
  }
  if (every === undefined) return []

  const everyMs = toMilliseconds(every)
  if (everyMs === 0) throw new Error(`'${every}' is not a duration such as 10m or 1h 30m`)
  return Array.from({ length: count }, (_, index) => nowMs + (index + 1) * everyMs)
}

/** Describes where a job runs. Example: `On any node with the tag gpu, as backup`. */
export function describePlacement({ nodes, tag, user }: JobSpec): string {
  let description = nodes === 'every' ? 'On every node' : 'On any node'
  if (tag !== undefined) description += ` with the tag ${tag}`
  if (user !== undefined) description += `, as ${user}`
  return description
}

/** Describes how a job handles special cases, one sentence per option. Unset options are omitted. */
export function describeRules(spec: JobSpec): string[] {
  const rules = [
    spec.overlap && overlapRules[spec.overlap],
    ...describeFailureRules(spec),
    spec.missed && missedRules[spec.missed],
    ...describeTimingRules(spec),
    ...describeRetentionRules(spec),
  ]
  return rules.filter((rule) => typeof rule === 'string')
}

function* describeFailureRules({ retries, retryAfter, timeout, whenLost }: JobSpec): Iterable<string> {
  if (retries !== undefined) yield `Retries after a failure: ${retries}.`
  if (retryAfter !== undefined) yield `Waits ${describeDuration(retryAfter)} before the first retry.`
  if (timeout !== undefined) yield `Stops an attempt after ${describeDuration(timeout)}.`
  if (whenLost === 'fail') yield 'Does not start again if its node dies.'
}

function* describeTimingRules({ missedFor, delay, expires, overdueAfter }: JobSpec): Iterable<string> {
  if (missedFor !== undefined) {
    yield `Makes up for missed times of the last ${describeDuration(missedFor)} only.`
  }
  if (delay !== undefined) yield `Starts up to ${describeDuration(delay)} late, at random.`
  if (expires !== undefined) yield `Does not start after ${expires}.`
  if (overdueAfter !== undefined) {
    yield `Is overdue if it has not succeeded for ${describeDuration(overdueAfter)}.`
  }
}

function* describeRetentionRules({ keepRuns, keepFor }: JobSpec): Iterable<string> {
  if (keepRuns !== undefined) {
    yield keepRuns === 1 ? 'Keeps only the last run.' : `Keeps the last ${keepRuns} runs.`
  }
  if (keepFor !== undefined) yield `Keeps runs for ${describeDuration(keepFor)}.`
}

function describeDuration(text: string): string {
  return formatDuration(toMilliseconds(text))
}

const overlapRules = {
  skip: 'Skips a run if the one before has not finished.',
  allow: 'Runs may overlap.',
  queue: 'A run waits until the one before has finished.',
  replace: 'A new run stops the one before.',
} as const

const missedRules = {
  once: 'Makes up for all missed times with one run.',
  skip: 'Does not make up for missed times.',
  all: 'Makes up for each missed time.',
} as const
