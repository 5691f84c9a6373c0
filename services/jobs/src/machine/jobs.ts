// The commands that create, change, start, pause and delete jobs, and the quotas that they must respect.

import type { Condition, JobSpec } from '@quorate/client'
import { type Context, estimateRowBytes } from '@quorate/core'
import { restartWaiting, stopRun } from './attempts.ts'
import { checkAfter, resetOverdue, scheduleOverdue } from './dependents.ts'
import { deleteRun } from './history.ts'
import { isDeeperThan, jobName, levelsMax } from './job-spec.ts'
import { checkLabels, requiredLabels } from './nodes.ts'
import { policyOf } from './policy.ts'
import { reject } from './rejections.ts'
import { countRunsPerMinute } from './run-rate.ts'
import { startJob, startNext } from './runs.ts'
import { chooseScheduleStart, isSameSchedule, setDueTimer } from './schedule.ts'
import type { Settings } from './settings.ts'
import { charge, type GroupLimit, remainingShare } from './shares.ts'
import {
  type Draft,
  dueTimer,
  isOpen,
  type Job,
  overdueTimer,
  type ReadonlyJobsState,
  saveRun,
  updateJob,
} from './state.ts'

export interface RunInput {
  /** Name of the job. */
  readonly name: string

  /** Name of the client. */
  readonly by: string
}

export interface StartInput extends RunInput {
  /** Whether the client is limited to its share (see shares.ts). Default: false. */
  readonly hasShare?: boolean
}

export interface PutInput extends StartInput {
  readonly spec: JobSpec
  readonly condition: Condition

  /** By default, a new job is not paused and an existing job stays as it is. */
  readonly isPaused?: boolean | undefined
}

export interface PauseInput extends RunInput {
  readonly isPaused: boolean
}

export interface RemoveInput extends RunInput {
  readonly condition: Condition
}

/** The effect of a change on one quota. */
interface QuotaUse {
  readonly setting: keyof Settings

  /** The amount that the change adds, which is negative if it frees up room. */
  readonly growth: number

  /** The amount that is left before the change, which is negative if the quota is already exceeded. */
  readonly room: number
}

const clientNameLengthMax = 200

/** The fields of a spec that an attempt uses, or that determine how long it waits for a node. */
const attemptFields = [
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

/** Creates or changes a job. Its open runs continue, and use the new spec from their next attempt on. */
export function putJob(state: Draft, input: PutInput, ctx: Context) {
  const result = putSpec(state, input, ctx)

  const { name, isPaused } = input
  if (isPaused === undefined || isPaused === state.jobs.get(name)?.isPaused) return result

  setPaused(state, { ...input, isPaused }, ctx)
  return { ...result, changed: true }
}

function putSpec(state: Draft, input: PutInput, ctx: Context) {
  const { name, condition } = input
  if (!jobName.safeParse(name).success) reject('invalid', `'${name}' cannot be the name of a job`)

  const oldJob = state.jobs.get(name)
  checkCondition(name, oldJob, condition)
  if (isDeeperThan(input.spec, levelsMax)) {
    reject('invalid', `A job can have at most ${levelsMax} nested levels`)
  }

  // The round trip removes values that the log can hold but JSON cannot, which clients could not read.
  const json = JSON.stringify(input.spec)
  const spec = JSON.parse(json) as JobSpec
  if (oldJob !== undefined && json === JSON.stringify(oldJob.spec)) {
    return { revision: oldJob.revision, created: false, changed: false }
  }

  checkSpec(state, name, spec)
  checkAfter(state, name, spec)
  checkQuotas(state, input, ctx)

  const { revision } = storeJob(state, ctx, { ...input, spec }, oldJob)

  if (oldJob !== undefined) {
    if (affectsAttempts(oldJob.spec, spec)) restartWaiting(state, ctx, name)

    // The new spec may allow more concurrent runs.
    startNext(state, name, ctx)
  }
  if (needsOverdueReset(oldJob, spec, ctx)) resetOverdue(state, ctx, name)

  return { revision, created: oldJob === undefined, changed: true }
}

/** Stores a validated spec under a new revision, updates the usage counters, and may reschedule the job. */
function storeJob(state: Draft, ctx: Context, input: PutInput, oldJob: Job | undefined): Job {
  const { name, spec, by } = input
  state.specBytes += estimateSpecBytes(spec) - estimateSpecBytes(oldJob?.spec)
  state.revision += 1

  const isRescheduled = oldJob === undefined || !isSameSchedule(oldJob.spec, spec)
  const job: Job = {
    name,
    isPaused: false,
    lastSuccessMs: null,
    isBroken: false,
    isOverdue: false,
    ...oldJob,
    lastDueMs: isRescheduled ? chooseScheduleStart(spec, oldJob, ctx.timeOfDay) : oldJob.lastDueMs,
    spec,
    revision: state.revision,
    by: truncateClientName(by),
    account: accountOf(input),
    changedMs: ctx.timeOfDay,
  }

  if (oldJob !== undefined) chargeJob(state, oldJob, -1)
  chargeJob(state, job, 1)

  state.jobs.set(name, job)
  if (isRescheduled) setDueTimer(ctx, job)
  return job
}

function affectsAttempts(oldSpec: JobSpec, newSpec: JobSpec): boolean {
  const encode = (spec: JobSpec): string => JSON.stringify(attemptFields.map((field) => spec[field]))
  return encode(oldSpec) !== encode(newSpec)
}

function needsOverdueReset(oldJob: Job | undefined, newSpec: JobSpec, ctx: Context): boolean {
  if (oldJob === undefined) return true

  // The overdue timer has no effect if it fires after the job has expired.
  const oldPolicy = policyOf(oldJob.spec)
  const mayHaveIgnoredTimer = !oldJob.isOverdue && ctx.timeOfDay > oldPolicy.expiresMs
  return mayHaveIgnoredTimer || oldPolicy.overdueAfterMs !== policyOf(newSpec).overdueAfterMs
}

/**
 * Starts a job manually, even if it is paused. Returns the id of its run, or one per node with
 * `nodes: every`.
 */
export function runJob(state: Draft, input: StartInput, ctx: Context): { runs: number[] } {
  const job = state.jobs.get(input.name)
  if (job === undefined) rejectUnknownJob(input.name)

  const cause = { type: 'person', by: truncateClientName(input.by) } as const
  const account = accountOf(input) ?? job.account
  return { runs: startJob(state, ctx, job, { dueMs: ctx.timeOfDay, untilMs: null, cause, account }) }
}

/**
 * Pauses or resumes a job. A paused job can only be started manually and does not become overdue. Runs that
 * have already started continue, including their retries.
 */
export function setPaused(state: Draft, { name, isPaused, by }: PauseInput, ctx: Context): void {
  const job = state.jobs.get(name)
  if (job === undefined) rejectUnknownJob(name)
  if (job.isPaused === isPaused) return

  updateJob(state, name, {
    isPaused: isPaused === true,
    by: truncateClientName(by),
    changedMs: ctx.timeOfDay,
  })

  // A resumed job gets its full `overdueAfter` to succeed.
  scheduleOverdue(state, ctx, name, ctx.timeOfDay)
}

/** Deletes a job and its history, and stops its open runs. */
export function removeJob(state: Draft, { name, condition }: RemoveInput, ctx: Context): void {
  const job = state.jobs.get(name)
  checkCondition(name, job, condition)
  if (job === undefined) rejectUnknownJob(name)

  ctx.allowGrowth()
  ctx.cancel(dueTimer(name))
  ctx.cancel(overdueTimer(name))

  state.jobs.delete(name)
  state.specBytes -= estimateSpecBytes(job.spec)
  chargeJob(state, job, -1)

  for (const [, run] of state.runs.where('job', name)) {
    if (isOpen(run)) {
      const orphan = { ...run, isJobDeleted: true }
      saveRun(state, orphan)
      stopRun(state, ctx, orphan, { status: 'stopped', message: 'The job was deleted' })
    } else {
      deleteRun(state, run)
    }
  }
}

/** @throws {Rejection} `not-found` or `revision-mismatch` if the condition does not hold */
function checkCondition(name: string, job: Job | undefined, condition: Condition): void {
  const data = { revision: job?.revision ?? null }

  if (condition === 'present' && job === undefined) rejectUnknownJob(name)
  if (condition === 'absent' && job !== undefined) {
    reject('revision-mismatch', `The job '${name}' exists`, data)
  }

  if (typeof condition === 'number') {
    if (job === undefined) reject('revision-mismatch', `The job '${name}' does not exist`, data)
    if (job.revision !== condition) {
      reject(
        'revision-mismatch',
        `The job '${name}' has revision ${job.revision} now, not ${condition}`,
        data,
      )
    }
  }
}

function rejectUnknownJob(name: string): never {
  reject('not-found', `There is no job '${name}'`)
}

/**
 * Runs the checks on a spec that do not depend on other jobs.
 *
 * @throws {Rejection} `invalid` if it is malformed, or `full` if it is too large
 */
export function checkSpec(state: ReadonlyJobsState, name: string, spec: JobSpec): void {
  // Parsing the policy validates the fields that it is made from.
  policyOf(spec)
  checkLabels(requiredLabels(spec))

  const { jobSizeMax } = state.settings
  const size = JSON.stringify(spec).length
  if (size > jobSizeMax) {
    reject(
      'full',
      `The specification of '${name}' has ${size} characters, but at most ${jobSizeMax} are allowed: ` +
        'move long values into a file that the job reads',
    )
  }
}

/** Rejects a change that does not fit a quota. A change that adds nothing passes even an exceeded quota. */
function checkQuotas(state: Draft, input: PutInput, ctx: Context): void {
  for (const { setting, growth, room } of measureChange(state, input, ctx)) {
    if (growth > Math.max(0, room)) {
      reject(
        'full',
        `There is no room for '${input.name}': delete jobs that you do not need, or raise the setting jobs.${setting}`,
      )
    }
  }
}

/** Returns how a change would affect each quota. An input without a `spec` stands for deleting the job. */
export function measureChange(
  state: ReadonlyJobsState,
  input: StartInput & { readonly spec?: JobSpec | undefined },
  limit: GroupLimit,
): QuotaUse[] {
  const { jobs, settings, specBytes } = state
  const account = accountOf(input)
  const oldJob = jobs.get(input.name)

  const groupGrowth = measureGrowth(oldJob?.spec, input.spec)
  const quotas: QuotaUse[] = [
    { setting: 'jobsMax', growth: groupGrowth.jobs, room: settings.jobsMax - jobs.size },
    { setting: 'specBytesMax', growth: groupGrowth.specBytes, room: settings.specBytesMax - specBytes },
  ]
  if (account === null) return quotas

  // A job that is taken over from another account counts as new for this one.
  const chargedSpec = oldJob?.account === account ? oldJob.spec : undefined
  const accountGrowth = measureGrowth(chargedSpec, input.spec)

  for (const resource of ['jobs', 'specBytes', 'runsPerMinute'] as const) {
    quotas.push({
      setting: `${resource}PerClientMax`,
      growth: accountGrowth[resource],
      room: remainingShare(state, account, resource, limit),
    })
  }
  return quotas
}

function measureGrowth(oldSpec: JobSpec | undefined, newSpec: JobSpec | undefined) {
  return {
    jobs: Number(newSpec !== undefined) - Number(oldSpec !== undefined),
    specBytes: estimateSpecBytes(newSpec) - estimateSpecBytes(oldSpec),
    runsPerMinute: countRunsPerMinute(newSpec) - countRunsPerMinute(oldSpec),
  }
}

export function estimateSpecBytes(spec: JobSpec | undefined): number {
  return spec === undefined ? 0 : estimateRowBytes('', spec)
}

/** Charges a job to its account, or refunds it if `sign` is -1. */
function chargeJob(state: Draft, { account, spec }: Job, sign: 1 | -1): void {
  charge(state, account, 'jobs', sign)
  charge(state, account, 'specBytes', sign * estimateSpecBytes(spec))
  charge(state, account, 'runsPerMinute', sign * countRunsPerMinute(spec))
}

function accountOf({ by, hasShare }: StartInput): string | null {
  return hasShare === true ? truncateClientName(by) : null
}

/** Makes a client's name safe to store, because a command in the log can bypass the HTTP API's checks. */
export function truncateClientName(name: string): string {
  return `${name}`.slice(0, clientNameLengthMax)
}
