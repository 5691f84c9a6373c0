// Emits a job's events and starts its dependents: the jobs that name it in `after`, and the event in `on`.
// Alerts are the typical example.
//
// The end of a run can emit `success` or `failure`. The first failure in a row also emits `broken`, too long
// a time without success emits `overdue`, and the first success after either of those also emits `recovered`.

import type { JobEvent, JobSpec } from '@quorate/client'
import type { Context } from '@quorate/core'
import { chainLengthMax, findChainProblem, type Links, listAncestors } from './chains.ts'
import { readLastLines } from './output.ts'
import { policyOf } from './policy.ts'
import { reject } from './rejections.ts'
import {
  type Draft,
  type Job,
  type JobCause,
  overdueTimer,
  type ReadonlyJobsState,
  runKey,
  updateJob,
} from './state.ts'

/** The value of `after` that matches any job. */
const anyJob = '*'

/** Maximum number of characters of output in an alert, because chat services reject long messages. */
const alertOutputMax = 1_000

/** The events that follow directly from the end of a run. */
export type EndEvent = 'success' | 'failure'

type EventDetails = Pick<JobCause, 'on' | 'run' | 'message'>

/** Input of the `startAfter` timer. */
export interface StartAfter {
  /** Names of the jobs that remain to be started. */
  readonly jobs: readonly string[]

  readonly cause: JobCause
}

/** Records that a job succeeded or failed, and emits the resulting events. */
export function recordEvent(
  state: Draft,
  ctx: Context,
  job: Job,
  event: EventDetails & { readonly on: EndEvent },
): void {
  const { name, isBroken: wasBroken, isOverdue: wasOverdue } = job
  emitEvent(state, ctx, job, event)

  if (event.on === 'failure') {
    updateJob(state, name, { isBroken: true })
    if (!wasBroken) emitEvent(state, ctx, job, { ...event, on: 'broken' })
  } else {
    updateJob(state, name, { isBroken: false, lastSuccessMs: ctx.timeOfDay })
    resetOverdue(state, ctx, name)
    if (wasBroken || wasOverdue) emitEvent(state, ctx, job, { ...event, on: 'recovered' })
  }
}

/** Schedules the dependents that are waiting for this event. Each of them starts in a later log entry. */
function emitEvent(state: Draft, ctx: Context, job: Job, event: EventDetails): void {
  const jobs = findDependents(state, job, event.on).map(({ name }) => name)
  if (jobs.length === 0) return

  scheduleDependents(ctx, { jobs, cause: createCause(state, job, event) })
}

function findDependents(state: Draft, { name, spec }: Job, event: JobEvent): Job[] {
  // Two jobs with `after: '*'` would start each other forever, so the wildcard does not match a job that
  // itself descends from it. A chain that is too long to walk to its root is treated the same way.
  const ancestors = listAncestors(createLinks(state), spec.after)
  const mayDescendFromWildcard = ancestors.at(-1) === anyJob || ancestors.length === chainLengthMax
  const matchingParents = mayDescendFromWildcard ? [name] : [name, anyJob]

  return matchingParents
    .flatMap((parent) => [...state.jobs.where('after', parent)])
    .map(([, job]) => job as Job)
    .filter((job) => job.name !== name && (job.spec.on ?? 'success') === event)
}

function createCause(state: Draft, job: Job, event: EventDetails): JobCause {
  const run = event.run === null ? undefined : state.runs.get(runKey(event.run))
  const node = run?.node ?? null
  const host = state.nodes.get(`${node}`)?.host ?? null

  const includesOutput = run !== undefined && event.on !== 'success'
  const output = includesOutput ? readLastLines(state, run, alertOutputMax) : ''

  return { type: 'job', job: job.name, ...event, node, host, output }
}

/**
 * Sets a single timer that starts the jobs one after another. A timer per job could exceed the machine's
 * limit, because thousands of jobs can fail together after an outage, and each can have many dependents.
 */
export function scheduleDependents(ctx: Context, input: StartAfter): void {
  if (input.jobs.length === 0) return

  const { job, run, on } = input.cause
  ctx.schedule(`after ${job} ${run} ${on}`, { afterMs: 0 }, 'startAfter', input)
}

/** Clears a job's overdue flag and restarts its timer, counting from its last success if there was one. */
export function resetOverdue(state: Draft, ctx: Context, name: string): void {
  const { lastSuccessMs, isOverdue } = state.jobs.get(name) as Job
  if (isOverdue) updateJob(state, name, { isOverdue: false })

  scheduleOverdue(state, ctx, name, lastSuccessMs ?? ctx.timeOfDay)
}

/** Sets the timer for a job's `overdueAfter`, counting from `sinceMs`, or cancels it if it is not needed. */
export function scheduleOverdue(state: Draft, ctx: Context, name: string, sinceMs: number): void {
  const { spec, isPaused, isOverdue } = state.jobs.get(name) as Job
  const { overdueAfterMs } = policyOf(spec)

  // The clocks may have been set back since then.
  const elapsedMs = Math.max(0, ctx.timeOfDay - sinceMs)

  if (overdueAfterMs === null || isPaused || isOverdue) {
    ctx.cancel(overdueTimer(name))
  } else {
    ctx.schedule(overdueTimer(name), { afterMs: overdueAfterMs - elapsedMs }, 'overdue', name)
  }
}

/** Timer handler: marks a job as overdue, unless it has expired. */
export function markOverdue(state: Draft, name: string, ctx: Context): void {
  const job = state.jobs.get(name) as Job
  if (ctx.timeOfDay > policyOf(job.spec).expiresMs) return

  updateJob(state, name, { isOverdue: true })

  const message = `No run has succeeded for ${job.spec.overdueAfter}`
  emitEvent(state, ctx, job, { on: 'overdue', run: null, message })
}

/** Returns a reason if a job is waiting for an event that cannot occur, and `null` otherwise. */
export function findMissingCause(
  { jobs }: Pick<ReadonlyJobsState, 'jobs'>,
  { after, on }: JobSpec,
): string | null {
  if (after === undefined || after === anyJob) return null

  const parent = jobs.get(after)
  if (parent === undefined) return `there is no job '${after}'`
  if (on === 'overdue' && parent.spec.overdueAfter === undefined) return `'${after}' has no overdueAfter`
  return null
}

/** @throws {Rejection} `cycle` or `full` if the job's `after` would create a cycle or exceed a limit */
export function checkAfter(state: Draft, name: string, { after }: JobSpec): void {
  const problem = findChainProblem(createLinks(state), name, after)
  if (problem !== null) reject(problem.code, problem.message)
}

function createLinks({ jobs }: Draft): Links {
  return {
    afterOf: (name) => jobs.get(name)?.spec.after,
    listDependents: (name, limit) =>
      [...jobs.where('after', name, { limit })].map(([dependent]) => dependent),
  }
}
