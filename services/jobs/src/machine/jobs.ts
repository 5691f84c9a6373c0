// Jobs and their schedules.

import type { Condition, JobSpec } from '@quorate/client'
import type { Context } from '@quorate/core'
import { estimateRowBytes } from '@quorate/core'
import { restartWaiting, stop } from './attempts.ts'
import {
  checkAfter,
  type StartAfter,
  scheduleDependents,
  scheduleOverdue,
  watchOverdue,
} from './dependents.ts'
import { forget, recordNotBegun } from './history.ts'
import { isDeeper, jobName, levelsMax } from './job-spec.ts'
import { checkLabels, labelsOf } from './nodes.ts'
import { policyOf, whenDue } from './policy.ts'
import { reject } from './rejections.ts'
import { countRunsPerMinute } from './run-rate.ts'
import { isFull, startJob, startNext } from './runs.ts'
import type { Settings } from './settings.ts'
import { charge, type GroupLimit, roomOf } from './shares.ts'
import {
  changeJob,
  type Draft,
  dueTimer,
  isOpen,
  type Job,
  type ReadonlyJobsState,
  saveRun,
} from './state.ts'

/** If the last due time is further in the future than this, a changed cron schedule does not wait for it. */
const clockErrorMs = 3 * 3_600_000

export interface PutInput extends StartInput {
  readonly spec: JobSpec
  readonly condition: Condition
  /** Default: a new job is not paused, and an existing one stays as it is. */
  readonly isPaused?: boolean | undefined
}

/** Shortens the name of a client, because commands in the log may bypass the limits of the HTTP interface. */
export const clientName = (by: string): string => `${by}`.slice(0, 200)

const accountOf = ({ by, hasShare }: StartInput): string | null => (hasShare === true ? clientName(by) : null)

/** Creates or changes a job. Its runs continue, and their next attempts follow the new spec. */
export function put(state: Draft, input: PutInput, ctx: Context) {
  const result = putSpec(state, input, ctx)
  const { isPaused } = input
  if (isPaused === undefined || isPaused === state.jobs.get(input.name)?.isPaused) return result
  setPaused(state, { ...input, isPaused }, ctx)
  return { ...result, changed: true }
}

function putSpec(state: Draft, input: PutInput, ctx: Context) {
  const { name, spec: given, condition, by } = input
  if (!jobName.safeParse(name).success) reject('invalid', `'${name}' cannot be the name of a job`)
  const before = findJob(state, name, condition)
  if (isDeeper(given, levelsMax)) reject('invalid', `A job can have at most ${levelsMax} nested levels`)
  // The log can hold values that JSON cannot express. Clients could not read a job that contains them.
  const json = JSON.stringify(given)
  const spec = JSON.parse(json) as JobSpec
  const beforeJson = before === undefined ? '' : JSON.stringify(before.spec)
  if (json === beforeJson) return { revision: before?.revision as number, created: false, changed: false }
  checkSpec(state, name, spec)
  checkAfter(state, name, spec)
  for (const { setting, growth, room } of measureChange(state, input, ctx)) {
    if (growth > Math.max(0, room)) {
      reject(
        'full',
        `There is no room for '${name}': delete jobs that you do not need, or raise the setting jobs.${setting}`,
      )
    }
  }
  state.specBytes += estimateSpecBytes(spec) - estimateSpecBytes(before?.spec)
  state.revision += 1
  const isRescheduled = before === undefined || scheduleOf(before.spec) !== scheduleOf(spec)
  const job: Job = {
    name,
    isPaused: false,
    lastSuccessMs: null,
    isBroken: false,
    isOverdue: false,
    ...before,
    lastDueMs: isRescheduled ? beginOf(spec, before, ctx.timeOfDay) : before.lastDueMs,
    spec,
    revision: state.revision,
    by: clientName(by),
    account: accountOf(input),
    changedMs: ctx.timeOfDay,
  }
  if (before !== undefined) chargeJob(state, before, -1)
  chargeJob(state, job, 1)
  state.jobs.set(name, job)
  if (isRescheduled) schedule(ctx, job)
  if (before !== undefined) {
    if (workOf(before.spec) !== workOf(spec)) restartWaiting(state, ctx, name)
    // More runs may now be allowed at the same time.
    startNext(state, name, ctx)
  }
  // If the job had expired, the timer of `overdueAfter` may have fired without effect. So set the timer
  // again.
  const hadExpired = before?.isOverdue === false && ctx.timeOfDay > policyOf(before.spec).expiresMs
  const hasOtherLimit = (before && policyOf(before.spec).overdueAfterMs) !== policyOf(spec).overdueAfterMs
  if (hasOtherLimit || hadExpired) watchOverdue(state, ctx, name)
  return { revision: job.revision, created: before === undefined, changed: true }
}

/** Makes the checks that do not depend on other jobs. @throws {Rejection} `invalid`, `full` */
export function checkSpec(
  { settings: { jobSizeMax } }: ReadonlyJobsState,
  name: string,
  spec: JobSpec,
): void {
  policyOf(spec)
  checkLabels(labelsOf(spec))
  if (sizeOf(spec) > jobSizeMax) {
    reject(
      'full',
      `The specification of '${name}' has ${sizeOf(spec)} characters, but at most ${jobSizeMax} are allowed: move long values into a file that the job reads`,
    )
  }
}

const sizeOf = (spec: JobSpec | undefined): number => JSON.stringify(spec)?.length ?? 0

export const estimateSpecBytes = (spec: JobSpec | undefined): number =>
  spec === undefined ? 0 : estimateRowBytes('', spec)

/**
 * Returns for each quota how much a change adds, and how much is left before it. Both can be negative.
 *
 * @param input without `spec`, the change deletes the job
 */
export function measureChange(
  state: ReadonlyJobsState,
  input: StartInput & { readonly spec?: JobSpec | undefined },
  limit: GroupLimit,
): { setting: keyof Settings; growth: number; room: number }[] {
  const { jobs, settings, specBytes } = state
  const account = accountOf(input)
  const before = jobs.get(input.name)
  const compareWith = (old: JobSpec | undefined) => ({
    jobs: Number(input.spec !== undefined) - Number(old !== undefined),
    specBytes: estimateSpecBytes(input.spec) - estimateSpecBytes(old),
    runsPerMinute: countRunsPerMinute(input.spec) - countRunsPerMinute(old),
  })
  const all = compareWith(before?.spec)
  const own = compareWith(before?.account === account ? before.spec : undefined)
  return [
    { setting: 'jobsMax', growth: all.jobs, room: settings.jobsMax - jobs.size },
    { setting: 'specBytesMax', growth: all.specBytes, room: settings.specBytesMax - specBytes },
    ...(account === null ? [] : (['jobs', 'specBytes', 'runsPerMinute'] as const)).map((field) => ({
      setting: `${field}PerClientMax` as const,
      growth: own[field],
      room: roomOf(state, account, field, limit),
    })),
  ]
}

/** Adds a job to its account, or subtracts it. */
function chargeJob(state: Draft, { account, spec }: Job, sign: 1 | -1): void {
  charge(state, account, 'jobs', sign)
  charge(state, account, 'specBytes', sign * estimateSpecBytes(spec))
  charge(state, account, 'runsPerMinute', sign * countRunsPerMinute(spec))
}

/** The meaning of a schedule. Writing `1h` as `60m` must neither restart an interval nor repeat a run. */
function scheduleOf(spec: JobSpec): string {
  const { cron, timeZone = 'UTC' } = spec
  const { everyMs, atMs } = policyOf(spec)
  return JSON.stringify([cron?.toLowerCase().match(/\S+/g), timeZone, everyMs, atMs])
}

/** Fields that an attempt uses, or that decide how long it waits for a node. */
const workFields = [
  'command',
  'user',
  'directory',
  'env',
  'envFiles',
  'limits',
  'request',
  'handler',
  'input',
  'tag',
  'lock',
  'timeout',
  'missed',
  'missedFor',
] as const

const workOf = (spec: JobSpec): string => JSON.stringify(workFields.map((field) => spec[field]))

/**
 * Returns when a new schedule starts. Normally, this is now. If the clocks were set back a little, a cron
 * schedule starts at the last due time, so that the job does not run twice for the same time.
 */
function beginOf({ cron }: JobSpec, before: Job | undefined, nowMs: number): number {
  const lastDueMs = before?.lastDueMs ?? nowMs
  const mayRepeat = cron !== undefined && lastDueMs > nowMs && lastDueMs - nowMs <= clockErrorMs
  return mayRepeat ? lastDueMs : nowMs
}

/** Sets the timer for the next time after `job.lastDueMs`. */
function schedule(ctx: Context, { name, spec, lastDueMs }: Job): void {
  const { everyMs, atMs } = policyOf(spec)
  const { cron, timeZone = 'UTC' } = spec
  const timer = dueTimer(name)
  if (cron !== undefined) {
    ctx.schedule(timer, { cron, timeZone, missed: 'all', after: lastDueMs }, 'due', name)
  } else if (everyMs !== null) {
    ctx.schedule(timer, { afterMs: lastDueMs + everyMs - ctx.timeOfDay }, 'due', name)
  } else if (atMs !== null) ctx.schedule(timer, { at: atMs }, 'due', name)
  else ctx.cancel(timer)
}

/** Handles a time at which a job is due. */
export function due(state: Draft, name: string, ctx: Context): void {
  const job = state.jobs.get(name) as Job
  const { everyMs } = policyOf(job.spec)
  const nowMs = ctx.timeOfDay
  // With `every`, `ctx.dueAt` is in cluster time, and is converted to a time of day.
  const dueMs = everyMs === null ? (ctx.dueAt as number) : nowMs - ctx.now + (ctx.dueAt as number)
  const [nextMs = Number.POSITIVE_INFINITY] =
    everyMs === null ? ctx.timesOf(dueTimer(name)) : [dueMs + everyMs]
  // If `untilMs` is not null, this call also handles all later due times until then.
  const { untilMs, ending } = whenDue(job, { dueMs, nextMs, nowMs, isFull: isFull(state, job) })
  // With `every`, the next due time is counted from `lastDueMs`. So round `untilMs` down to a due time.
  const passedMs = untilMs === null ? 0 : untilMs - dueMs
  const lastDueMs = dueMs + passedMs - (everyMs === null ? 0 : passedMs % everyMs)
  changeJob(state, name, { lastDueMs })

  const occasion = { dueMs, untilMs, cause: { type: 'schedule' }, account: job.account } as const
  if (ending === null) startJob(state, ctx, job, occasion)
  else recordNotBegun(state, ctx, job, { ...occasion, target: null }, ending)

  // A cron timer repeats automatically. Set it again only if it must skip the due times until `untilMs`. This
  // comes last, because it discards the known times, which `isLastTime` reads.
  if (everyMs !== null || (untilMs !== null && job.spec.cron !== undefined)) {
    schedule(ctx, { ...job, lastDueMs })
  }
}

/** Starts the first of the jobs that follow an event, and sets a timer for the rest. */
export function startAfter(
  state: Draft,
  { jobs: [name = '', ...others], cause }: StartAfter,
  ctx: Context,
): void {
  scheduleDependents(ctx, { jobs: others, cause })
  const job = state.jobs.get(name)
  if (job !== undefined) {
    startJob(state, ctx, job, { dueMs: ctx.timeOfDay, untilMs: null, cause, account: job.account })
  }
}

export interface RunInput {
  readonly name: string
  /** Name of the client. */
  readonly by: string
}

export interface StartInput extends RunInput {
  /** Whether the client may use only its share: see shares.ts. Default: false. */
  readonly hasShare?: boolean
}

/**
 * Starts a job by hand, even if it is paused. Returns the id of its run, or several if it runs on every node.
 */
export function run(state: Draft, input: StartInput, ctx: Context): { runs: number[] } {
  const job = findJob(state, input.name, 'present') as Job
  const cause = { type: 'person', by: clientName(input.by) } as const
  const account = accountOf(input) ?? job.account
  return { runs: startJob(state, ctx, job, { dueMs: ctx.timeOfDay, untilMs: null, cause, account }) }
}

export interface PauseInput extends RunInput {
  readonly isPaused: boolean
}

/**
 * A paused job starts only by hand, and does not become overdue. Runs that have started continue, with their
 * retries.
 */
export function setPaused(state: Draft, { name, isPaused, by }: PauseInput, ctx: Context): void {
  const job = findJob(state, name, 'present') as Job
  if (job.isPaused === isPaused) return
  changeJob(state, name, { isPaused: isPaused === true, by: clientName(by), changedMs: ctx.timeOfDay })
  // A resumed job gets the full time to succeed.
  scheduleOverdue(state, ctx, name, ctx.timeOfDay)
}

export interface RemoveInput extends RunInput {
  readonly condition: Condition
}

/** Deletes a job and its history, and ends its runs. */
export function remove(state: Draft, { name, condition }: RemoveInput, ctx: Context): void {
  const job = findJob(state, name, condition) ?? reject('not-found', `There is no job '${name}'`)
  ctx.allowGrowth()
  ctx.cancel(dueTimer(name))
  ctx.cancel(`overdue ${name}`)
  state.jobs.delete(name)
  state.specBytes -= estimateSpecBytes(job.spec)
  chargeJob(state, job, -1)
  for (const [, run] of state.runs.where('job', name)) {
    if (isOpen(run)) {
      const orphan = { ...run, isJobDeleted: true }
      saveRun(state, orphan)
      stop(state, ctx, orphan, { status: 'stopped', message: 'The job was deleted' })
    } else forget(state, run)
  }
}

/** Returns a job, or `undefined` if it does not exist. @throws {Rejection} the condition does not hold */
function findJob({ jobs }: Draft, name: string, condition: Condition): Job | undefined {
  const job = jobs.get(name)
  const data = { revision: job?.revision ?? null }
  if (condition === 'any') return job
  if (condition === 'absent' && job !== undefined) {
    reject('revision-mismatch', `The job '${name}' exists`, data)
  }
  if (condition === 'present' && job === undefined) reject('not-found', `There is no job '${name}'`)
  if (typeof condition === 'number' && job?.revision !== condition) {
    const now = job === undefined ? 'does not exist' : `has revision ${job.revision} now, not ${condition}`
    reject('revision-mismatch', `The job '${name}' ${now}`, data)
  }
  return job
}
