// Starts jobs automatically, either on their schedule (`cron`, `every` or `at`) or after another job's event.
// A job with a schedule has one timer, which fires at its next due time after `lastDueMs`.

import type { JobSpec } from '@quorate/client'
import type { Context } from '@quorate/core'
import { type StartAfter, scheduleDependents } from './dependents.ts'
import { recordNotStarted } from './history.ts'
import { decideDueTime, policyOf } from './policy.ts'
import { isFull, startJob } from './runs.ts'
import { type Draft, dueTimer, type Job, updateJob } from './state.ts'

const hourMs = 3_600_000

/** If the last due time is further in the future than this, a changed cron schedule does not wait for it. */
const clockErrorMsMax = 3 * hourMs

/** Compares schedules by meaning: rewriting `1h` as `60m` must not restart an interval or repeat a run. */
export function isSameSchedule(a: JobSpec, b: JobSpec): boolean {
  return normalizeSchedule(a) === normalizeSchedule(b)
}

function normalizeSchedule(spec: JobSpec): string {
  const { cron, timeZone = 'UTC' } = spec
  const { everyMs, atMs } = policyOf(spec)

  const cronFields = cron?.toLowerCase().match(/\S+/g)
  return JSON.stringify([cronFields, timeZone, everyMs, atMs])
}

/**
 * Returns the time from which a new schedule applies, which is normally now. If the clocks were set back a
 * little, a cron schedule continues from the last due time, so that the job does not run twice for the same
 * time.
 */
export function chooseScheduleStart({ cron }: JobSpec, oldJob: Job | undefined, nowMs: number): number {
  if (cron === undefined || oldJob === undefined) return nowMs

  const aheadMs = oldJob.lastDueMs - nowMs
  return aheadMs > 0 && aheadMs <= clockErrorMsMax ? oldJob.lastDueMs : nowMs
}

/** Sets a job's timer to its next due time after `lastDueMs`, or cancels it if the job has no schedule. */
export function setDueTimer(ctx: Context, { name, spec, lastDueMs }: Job): void {
  const { everyMs, atMs } = policyOf(spec)
  const { cron, timeZone = 'UTC' } = spec
  const timer = dueTimer(name)

  if (cron !== undefined) {
    ctx.schedule(timer, { cron, timeZone, missed: 'all', after: lastDueMs }, 'due', name)
  } else if (everyMs !== null) {
    ctx.schedule(timer, { afterMs: lastDueMs + everyMs - ctx.timeOfDay }, 'due', name)
  } else if (atMs !== null) {
    ctx.schedule(timer, { at: atMs }, 'due', name)
  } else {
    ctx.cancel(timer)
  }
}

/**
 * Timer handler: starts a job that is due, or records why it does not start. After an outage, one call can
 * also cover all later due times up to `untilMs`.
 */
export function handleDueTime(state: Draft, name: string, ctx: Context): void {
  const job = state.jobs.get(name) as Job
  const { everyMs } = policyOf(job.spec)
  const nowMs = ctx.timeOfDay

  const { dueMs, nextMs } = readDueTimes(ctx, name, everyMs)
  const { untilMs, ending } = decideDueTime(job, { dueMs, nextMs, nowMs, isFull: isFull(state, job) })

  const lastDueMs = lastCoveredTime(dueMs, untilMs, everyMs)
  updateJob(state, name, { lastDueMs })

  const trigger = { dueMs, untilMs, cause: { type: 'schedule' }, account: job.account } as const
  if (ending === null) {
    startJob(state, ctx, job, trigger)
  } else {
    recordNotStarted(state, ctx, job, { ...trigger, target: null }, ending)
  }

  // A cron timer repeats automatically, and is only set again to skip the covered due times. This must come
  // last, because it discards the timer's known times, which `isLastTime` reads.
  const skipsCronTimes = untilMs !== null && job.spec.cron !== undefined
  if (everyMs !== null || skipsCronTimes) setDueTimer(ctx, { ...job, lastDueMs })
}

/** Returns the due time for which the timer is firing and the one after it, both as a time of day. */
function readDueTimes(ctx: Context, name: string, everyMs: number | null): { dueMs: number; nextMs: number } {
  const dueAt = ctx.dueAt as number

  if (everyMs !== null) {
    // The timer for `every` runs on cluster time.
    const dueMs = ctx.timeOfDay - ctx.now + dueAt
    return { dueMs, nextMs: dueMs + everyMs }
  }

  const [nextMs = Number.POSITIVE_INFINITY] = ctx.timesOf(dueTimer(name))
  return { dueMs: dueAt, nextMs }
}

function lastCoveredTime(dueMs: number, untilMs: number | null, everyMs: number | null): number {
  if (untilMs === null) return dueMs
  if (everyMs === null) return untilMs

  // The next interval is counted from the result, so round down to a due time.
  return untilMs - ((untilMs - dueMs) % everyMs)
}

/** Timer handler: starts the first of the jobs that follow an event, and resets the timer for the rest. */
export function startNextDependent(state: Draft, { jobs, cause }: StartAfter, ctx: Context): void {
  const [name = '', ...remainingJobs] = jobs
  scheduleDependents(ctx, { jobs: remainingJobs, cause })

  // The job may have been deleted since the event.
  const job = state.jobs.get(name)
  if (job === undefined) return

  startJob(state, ctx, job, { dueMs: ctx.timeOfDay, untilMs: null, cause, account: job.account })
}
