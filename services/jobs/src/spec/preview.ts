// The times at which a job would be due, without asking the service.

import type { JobInfo, JobSpec } from '@quorate/client'
import { parseDuration } from '@quorate/client/base'
import { timesOfCron } from '@quorate/core/cron'

export interface PreviewOptions {
  /** Maximum number of times. */
  readonly max: number
  /** The job that the spec would replace. An unchanged `every` keeps the rhythm of that job. */
  readonly before?: JobInfo | undefined
}

/**
 * Returns the next times of a job that is stored now, in milliseconds since 1970. Returns `null` if the job
 * has no schedule, because it runs by hand or after another job.
 *
 * @param spec a spec that `jobSpec` accepts
 */
export function previewTimes(spec: JobSpec, options: PreviewOptions): readonly number[] | null {
  const expiresMs = spec.expires === undefined ? Number.POSITIVE_INFINITY : Date.parse(spec.expires)
  return scheduledTimes(spec, options)?.filter((timeMs) => timeMs <= expiresMs) ?? null
}

function scheduledTimes(
  { cron, timeZone = 'UTC', every, at }: JobSpec,
  { max, before }: PreviewOptions,
): readonly number[] | null {
  if (cron !== undefined) return timesOfCron(cron, { timeZone, max })
  if (at !== undefined) return [Date.parse(at)].filter((timeMs) => timeMs > Date.now())
  if (every === undefined) return null
  const everyMs = parseDuration(every)
  const isSame = before?.spec.every !== undefined && parseDuration(before.spec.every) === everyMs
  const firstMs = (isSame ? before.nextMs : null) ?? Date.now() + everyMs
  return Array.from({ length: max }, (_, place) => firstMs + place * everyMs)
}
