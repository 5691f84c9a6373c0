// How often a job is due. Each due time costs CPU time on every replica, even if the job is paused or its run
// is skipped.

import type { JobSpec } from '@quorate/client'
import { policyOf } from './policy.ts'

/**
 * Returns at least the number of times at which a repeating job is due in its busiest minute; 0 for other
 * jobs.
 */
export function countRunsPerMinute(spec: JobSpec | undefined): number {
  if (spec === undefined) return 0
  if (spec.cron !== undefined) return countCronSeconds(spec.cron)
  const { everyMs } = policyOf(spec)
  return everyMs === null ? 0 : Math.ceil(60_000 / everyMs)
}

/** Does not ask the cron library, because its version may differ between replicas (R11.11). */
function countCronSeconds(cron: string): number {
  const [seconds = '', ...others] = cron.trim().split(/\s+/)
  if (others.length < 5) return 1
  const count = seconds.split(',').reduce((sum, range) => sum + countRange(range), 0)
  return Math.min(count, 60)
}

/** Counts the seconds of an item such as `5`, `*` or `10-30/5`. An unknown form counts as every second. */
function countRange(range: string): number {
  if (/^\d+$/.test(range)) return 1
  const [, first = 0, last = 59, step = 1] = /^(?:\*|(\d+)-(\d+))(?:\/(\d+))?$/.exec(range) ?? []
  const count = Math.ceil((Number(last) - Number(first) + 1) / Number(step))
  return count >= 1 ? count : 60
}
