// Predicts when a job would be due, without contacting the service.

import type { JobInfo, JobSpec } from '@quorate/client'
import { parseDuration } from '@quorate/client/base'
import { timesOfCron } from '@quorate/core/cron'

export interface PreviewOptions {
  /** Maximum number of due times to return. */
  readonly max: number

  /** The job that the spec would replace. If `every` is unchanged, its current interval continues. */
  readonly before?: JobInfo | undefined
}

/**
 * Returns the next due times that a job would have if it were stored now, in milliseconds since 1970. Returns
 * `null` if the job has no schedule, because it is started manually or by another job.
 *
 * @param spec a spec that `jobSpec` accepts
 */
export function previewTimes(spec: JobSpec, options: PreviewOptions): readonly number[] | null {
  const times = listScheduledTimes(spec, options)
  if (times === null) return null

  const expiresMs = spec.expires === undefined ? Number.POSITIVE_INFINITY : Date.parse(spec.expires)
  return times.filter((timeMs) => timeMs <= expiresMs)
}

function listScheduledTimes(spec: JobSpec, options: PreviewOptions): readonly number[] | null {
  const { cron, timeZone = 'UTC', every, at } = spec

  if (cron !== undefined) {
    return timesOfCron(cron, { timeZone, max: options.max })
  }
  if (at !== undefined) {
    const atMs = Date.parse(at)
    return atMs > Date.now() ? [atMs] : []
  }
  if (every !== undefined) {
    return listIntervalTimes(parseDuration(every), options)
  }
  return null
}

function listIntervalTimes(everyMs: number, { max, before }: PreviewOptions): number[] {
  const isUnchanged = before?.spec.every !== undefined && parseDuration(before.spec.every) === everyMs
  const alreadyScheduledMs = isUnchanged ? before.nextMs : null
  const firstMs = alreadyScheduledMs ?? Date.now() + everyMs

  return Array.from({ length: max }, (_, index) => firstMs + index * everyMs)
}
