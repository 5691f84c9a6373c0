// Jobs that run after other jobs (`after`, `on`), such as alerts.

import type { JobEvent, JobSpec } from '@quorate/client'
import type { Context } from '@quorate/core'
import { chainMax, chainOf, findChainProblem, type Links } from './chains.ts'
import { lastLinesOf } from './output.ts'
import { policyOf } from './policy.ts'
import { reject } from './rejections.ts'
import { changeJob, type Draft, type Job, type JobCause, type ReadonlyJobsState, runKey } from './state.ts'

/** Any job, as the value of `after`. */
const any = '*'

/** Events that the end of a run can cause. */
export type EndEvent = 'success' | 'failure'

/** Maximum number of characters of output in an alert. Chat services reject long messages. */
const alertOutputMax = 1_000

type Event = Pick<JobCause, 'on' | 'run' | 'message'>

/** Input of the timer `startAfter`. */
export interface StartAfter {
  /** Names of the jobs to start. */
  readonly jobs: readonly string[]
  readonly cause: JobCause
}

/** Notes that a job has succeeded or failed, and starts the jobs that run after this event. */
export function noteEvent(
  state: Draft,
  ctx: Context,
  job: Job,
  event: Event & { readonly on: EndEvent },
): void {
  startDependents(state, ctx, job, event)
  if (event.on === 'failure') {
    changeJob(state, job.name, { isBroken: true })
    if (!job.isBroken) startDependents(state, ctx, job, { ...event, on: 'broken' })
  } else {
    changeJob(state, job.name, { isBroken: false, lastSuccessMs: ctx.timeOfDay })
    watchOverdue(state, ctx, job.name)
    if (job.isBroken || job.isOverdue) startDependents(state, ctx, job, { ...event, on: 'recovered' })
  }
}

/** Starts the jobs that run after this event, each in a later entry. */
function startDependents(state: Draft, ctx: Context, job: Job, event: Event): void {
  const jobs = dependentsOf(state, job, event.on).map(({ name }) => name)
  if (jobs.length === 0) return
  const run = event.run === null ? undefined : state.runs.get(runKey(event.run))
  const node = run?.node ?? null
  const host = state.nodes.get(`${node}`)?.host ?? null
  const output = run === undefined || event.on === 'success' ? '' : lastLinesOf(state, run, alertOutputMax)
  scheduleDependents(ctx, { jobs, cause: { type: 'job', job: job.name, ...event, node, host, output } })
}

/**
 * Sets one timer that starts all of the jobs, one after the other. After an outage, thousands of jobs can
 * fail together, and each failure can start many jobs. Separate timers for these would exceed the machine's
 * limit.
 */
export function scheduleDependents(ctx: Context, start: StartAfter): void {
  const { job, run, on } = start.cause
  if (start.jobs.length > 0) ctx.schedule(`after ${job} ${run} ${on}`, { afterMs: 0 }, 'startAfter', start)
}

/** Restarts the timer that fires when the job is overdue. */
export function watchOverdue(state: Draft, ctx: Context, name: string): void {
  const { lastSuccessMs, isOverdue } = state.jobs.get(name) as Job
  if (isOverdue) changeJob(state, name, { isOverdue: false })
  scheduleOverdue(state, ctx, name, lastSuccessMs ?? ctx.timeOfDay)
}

/** Lets a job become overdue `overdueAfter` after `sinceMs`, unless it is paused or already overdue. */
export function scheduleOverdue(state: Draft, ctx: Context, name: string, sinceMs: number): void {
  const { spec, isPaused, isOverdue } = state.jobs.get(name) as Job
  const { overdueAfterMs } = policyOf(spec)
  const timer = `overdue ${name}`
  // Clocks may have been set back since then.
  const passedMs = Math.max(0, ctx.timeOfDay - sinceMs)
  if (overdueAfterMs === null || isPaused || isOverdue) ctx.cancel(timer)
  else ctx.schedule(timer, { afterMs: overdueAfterMs - passedMs }, 'overdue', name)
}

/**
 * Returns why the event that a job waits for cannot occur; `null` if it can, or if the job waits for none.
 */
export function findMissingCause(
  { jobs }: Pick<ReadonlyJobsState, 'jobs'>,
  { after, on }: JobSpec,
): string | null {
  if (after === undefined || after === any) return null
  const parent = jobs.get(after)
  if (parent === undefined) return `there is no job '${after}'`
  return on === 'overdue' && parent.spec.overdueAfter === undefined ? `'${after}' has no overdueAfter` : null
}

export function overdue(state: Draft, name: string, ctx: Context): void {
  const job = state.jobs.get(name) as Job
  if (ctx.timeOfDay > policyOf(job.spec).expiresMs) return
  changeJob(state, name, { isOverdue: true })
  const message = `No run has succeeded for ${job.spec.overdueAfter}`
  startDependents(state, ctx, job, { on: 'overdue', run: null, message })
}

/** Returns the jobs that run after this event of a job. */
function dependentsOf(state: Draft, { name, spec }: Job, event: JobEvent): Job[] {
  // If this job itself runs after `*`, directly or through other jobs, its events start no jobs with
  // `after: '*'`. Otherwise, two jobs with `after: '*'` would start each other for ever.
  const chain = chainOf(linksOf(state), spec.after)
  const isAlert = chain.at(-1) === any || chain.length === chainMax
  const dependents = [name, ...(isAlert ? [] : [any])].flatMap((after) => [
    ...state.jobs.where('after', after),
  ])
  return dependents
    .map(([, job]) => job as Job)
    .filter((job) => job.name !== name && (job.spec.on ?? 'success') === event)
}

/** @throws {Rejection} as `findChainProblem` says */
export function checkAfter(state: Draft, name: string, { after }: JobSpec): void {
  const problem = findChainProblem(linksOf(state), name, after)
  if (problem !== null) reject(problem.code, problem.message)
}

const linksOf = ({ jobs }: Draft): Links => ({
  afterOf: (name) => jobs.get(name)?.spec.after,
  listDependents: (name, limit) => [...jobs.where('after', name, { limit })].map(([other]) => other),
})
