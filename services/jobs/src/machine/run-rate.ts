// Estimates how often a job is due, so that each client's rate can be limited. Every due time costs CPU time
// on every replica, even if the job is paused or the run is skipped.

import type { JobSpec } from '@quorate/client'
import { policyOf } from './policy.ts'

const secondsPerMinute = 60
const minuteMs = 60_000

/** A cron expression with this many fields starts with the seconds. */
const fieldCountWithSeconds = 6

const singleValuePattern = /^\d+$/
const rangePattern = /^(?:\*|(?<first>\d+)-(?<last>\d+))(?:\/(?<step>\d+))?$/

/** Returns an upper bound on how often a job is due in its busiest minute, or 0 if it does not repeat. */
export function countRunsPerMinute(spec: JobSpec | undefined): number {
  if (spec === undefined) return 0
  if (spec.cron !== undefined) return countCronSeconds(spec.cron)

  const { everyMs } = policyOf(spec)
  return everyMs === null ? 0 : Math.ceil(minuteMs / everyMs)
}

/**
 * Counts the seconds of a minute that a cron expression can match. The expression is parsed by hand, because
 * replicas may have different versions of the cron library (R11.11).
 */
function countCronSeconds(cron: string): number {
  const fields = cron.trim().split(/\s+/)
  if (fields.length < fieldCountWithSeconds) return 1

  const [secondsField = ''] = fields
  const count = secondsField.split(',').reduce((sum, item) => sum + countItemSeconds(item), 0)
  return Math.min(count, secondsPerMinute)
}

/** Counts the seconds in a list item such as `5`, `*` or `10-30/5`. Any other form counts as every second. */
function countItemSeconds(item: string): number {
  if (singleValuePattern.test(item)) return 1

  const range = rangePattern.exec(item)?.groups
  if (range === undefined) return secondsPerMinute

  const { first = 0, last = secondsPerMinute - 1, step = 1 } = range
  const count = Math.ceil((Number(last) - Number(first) + 1) / Number(step))
  return count >= 1 ? count : secondsPerMinute
}
