// The rules in a job's spec, and every decision that follows from them. These functions change nothing.
//
// Everybody whom Corosync admits can write commands into the log, and they may bypass the schema of a spec.
// So `policyOf` checks everything on which the machine relies.

import type { JobSpec } from '@quorate/client'
import { durationForm, parseDuration } from '@quorate/client/base'
import type { Context } from '@quorate/core'
import { reject } from './rejections.ts'
import { type Cause, dueTimer, type Ending, isQueued, type Job, type Run } from './state.ts'

const secondMs = 1_000
const minuteMs = 60_000
const hourMs = 3_600_000
const dayMs = 86_400_000

/** A run that starts at most this long after its due time is on time. */
const onTimeMs = minuteMs

/** A run that has this many `losses` is not started again, because it may have caused them. */
const lossesMax = 5

/**
 * Default of `retries` for an alert. With the default `retryAfter`, the last one comes after more than two
 * hours.
 */
const alertRetries = 10

const stringFields = [
  'description',
  'cron',
  'timeZone',
  'after',
  'command',
  'user',
  'handler',
  'tag',
  'lock',
] as const

/**
 * Maximum number of runs of a job that are attempted at the same time. If the job runs on every node, this
 * limit applies to each node. Without it, a job whose runs hang could occupy the nodes, so that no other job
 * runs.
 */
export const concurrencyMax = 100

export type Policy = Readonly<ReturnType<typeof readPolicy>>

const policies = new WeakMap<JobSpec, Policy>()

/** @throws {Rejection} `invalid`: a value has a wrong form */
export function policyOf(spec: JobSpec): Policy {
  const policy = policies.get(spec) ?? readPolicy(spec)
  policies.set(spec, policy)
  return policy
}

function readPolicy(spec: JobSpec) {
  const { every, at, expires, overdueAfter } = spec
  for (const name of stringFields) {
    if (spec[name] !== undefined && typeof spec[name] !== 'string') {
      reject('invalid', `${name} must be a string`)
    }
  }
  // A job with `after` must run for each event of the other job. So its runs may overlap by default.
  const overlap = spec.overlap ?? (spec.after === undefined ? 'skip' : 'allow')
  // An event happens only once, so no later run makes up for an alert that has failed.
  const isAlert = (spec.on ?? 'success') !== 'success'
  return {
    everyMs: every === undefined ? null : Math.max(secondMs, durationMs(every)),
    atMs: at === undefined ? null : instantMs(at),
    expiresMs: expires === undefined ? Number.POSITIVE_INFINITY : instantMs(expires),
    overlap,
    concurrency: overlap === 'allow' ? concurrencyMax : 1,
    missed: spec.missed ?? 'once',
    /** An attempt that cannot start within this time is given up. */
    beginWithinMs: spec.missed === 'skip' ? onTimeMs : Math.max(onTimeMs, durationMs(spec.missedFor ?? '1d')),
    retries: integer(spec.retries ?? (isAlert ? alertRetries : 0), 0, 100),
    retryAfterMs: Math.max(secondMs, durationMs(spec.retryAfter ?? '10s')),
    whenLost: spec.whenLost ?? 'retry',
    delayMs: durationMs(spec.delay ?? '0s'),
    overdueAfterMs: overdueAfter === undefined ? null : Math.max(minuteMs, durationMs(overdueAfter)),
    keepRuns: integer(spec.keepRuns ?? 20, 1, 1_000),
    keepForMs: durationMs(spec.keepFor ?? '30d'),
  }
}

/** The decision about a due time. It can include later due times that have already passed. */
interface Due {
  /** The decision includes all later due times until this time; `null` if it includes none. */
  readonly untilMs: number | null
  /** Why these times get no run; `null` if they get one. */
  readonly ending: Ending | null
}

interface DueTime {
  readonly dueMs: number
  /** The due time after this one; infinite if none is known. */
  readonly nextMs: number
  readonly nowMs: number
  /** Whether the job has too many open runs already. It then does not make up for missed times. */
  readonly isFull: boolean
}

export function whenDue(job: Job, { dueMs, nextMs, nowMs, isFull }: DueTime): Due {
  const { missed, beginWithinMs } = policyOf(job.spec)
  const isSingle = job.spec.at !== undefined
  // A job with `at` is due only once. Before that, `lastDueMs` is the time at which its schedule was set.
  if (isSingle && isLate(dueMs, job.lastDueMs)) {
    return { untilMs: null, ending: { status: 'missed', message: 'It was due before its schedule was set' } }
  }
  // Without the second condition, a frequent job would make a run for each time in the last minute of an
  // outage.
  const isMissed = isLate(dueMs, nowMs) || nextMs <= nowMs
  const lateMsMax = missed === 'skip' ? 0 : isFull ? onTimeMs : beginWithinMs
  if (!isMissed || nowMs - dueMs <= lateMsMax) {
    const isForAll = missed === 'once' && isMissed && !isSingle
    return { untilMs: isForAll ? nowMs : null, ending: null }
  }
  const obstacle = obstacleTo(job, { type: 'schedule' }, nowMs)
  const ending: Ending =
    obstacle === null
      ? { status: 'missed', message: 'The group could not start it in time' }
      : { status: 'skipped', message: obstacle }
  return { untilMs: isSingle ? null : nowMs - lateMsMax, ending }
}

/** Returns why a job must not start a run now; `null` if it can. */
export function obstacleTo({ spec, isPaused }: Job, cause: Cause, nowMs: number): string | null {
  if (nowMs > policyOf(spec).expiresMs) return `The job expired at ${spec.expires}`
  return isPaused && cause.type !== 'person' ? 'The job is paused' : null
}

/**
 * Returns whether the schedule has no later time that could make up for this run. That is the case for a job
 * with `at`, and for the last time before `expires`.
 */
export function isLastTime(
  { name, spec }: Job,
  { cause, dueMs, untilMs }: Pick<Run, 'cause' | 'dueMs' | 'untilMs'>,
  ctx: Context,
): boolean {
  const { atMs, everyMs, expiresMs } = policyOf(spec)
  if (cause.type !== 'schedule' || dueMs > expiresMs) return false
  if (atMs !== null) return true

  // After an outage, one run stands for all due times until `untilMs`.
  const coveredMs = untilMs ?? dueMs
  if (everyMs !== null) {
    const lastCoveredMs = coveredMs - ((coveredMs - dueMs) % everyMs)
    return lastCoveredMs + everyMs > expiresMs
  }

  const nextMs = ctx.timesOf(dueTimer(name)).find((timeMs) => timeMs > coveredMs)
  if (nextMs !== undefined) return nextMs > expiresMs

  // A long outage can cover all known times of a cron expression. A needless alert is then better than a
  // missing one.
  return untilMs === null ? ctx.timeOfDay > expiresMs : Number.isFinite(expiresMs)
}

const isLate = (dueMs: number, nowMs: number): boolean => nowMs - dueMs > onTimeMs

/**
 * Decides about a run that is due while the job already has as many open runs as its `concurrency` permits.
 */
export function whenBusy(
  { overlap, missed }: Policy,
  run: Pick<Run, 'dueMs' | 'cause'>,
  others: Iterable<Run>,
  nowMs: number,
): 'wait' | 'replace' | 'skip' {
  if (overlap === 'allow') return 'wait'
  // A late run makes up for missed times, so it waits instead of being skipped.
  if (run.cause.type === 'schedule' && isLate(run.dueMs, nowMs)) return 'wait'
  if (overlap === 'replace') return 'replace'
  const runs = [...others]
  // After an outage, several runs can be due at the same time. So with `missed: 'all'`, a run is skipped only
  // if another one had started by its due time.
  const isMissed =
    missed === 'all' && runs.every(({ startedMs }) => startedMs === null || startedMs > run.dueMs)
  return isMissed || (overlap === 'queue' && !runs.some(isQueued)) ? 'wait' : 'skip'
}

/**
 * Returns the time to wait after an attempt that has failed or was lost; `null` if there is no further
 * attempt.
 *
 * @param run `failures` and `losses` already count the attempt that has ended, but `status` has not changed
 * yet
 */
export function retryAfterMs(
  { retries, retryAfterMs, whenLost }: Policy,
  { status, failures, losses }: Pick<Run, 'status' | 'failures' | 'losses'>,
  isLost: boolean,
): number | null {
  // With the status `waiting`, this attempt had not started. So it can be repeated safely, and has not caused
  // the loss.
  if (isLost && status === 'waiting') return secondMs
  if (isLost) return whenLost === 'retry' && losses < lossesMax ? 0 : null
  if (failures > retries) return null
  return Math.min(retryAfterMs * 2 ** (failures - 1), Math.max(retryAfterMs, hourMs))
}

function durationMs(duration: string): number {
  // Parsing a long text would keep the replica busy.
  if (typeof duration !== 'string' || duration.length > 40) {
    reject('invalid', 'A duration must be a string of at most 40 characters')
  }
  if (!durationForm.test(duration)) {
    reject('invalid', `'${duration}' is not a duration such as 90s, 10m, 1h 30m or 7d`)
  }
  return Math.min(parseDuration(duration), 3_660 * dayMs)
}

/**
 * Returns a time in milliseconds. A time without a zone is rejected, because each node could read it
 * differently.
 */
function instantMs(instant: string): number {
  const isInstant = /^\d{4}-\d\d-\d\dT[\d:.]{5,20}(Z|[+-]\d\d:\d\d)$/.test(instant)
  const ms = isInstant ? Date.parse(instant) : Number.NaN
  return Number.isNaN(ms) ? reject('invalid', `'${instant}' is not a time such as 2027-01-01T02:00:00Z`) : ms
}

function integer(value: number, min: number, max: number): number {
  if (!Number.isSafeInteger(value)) reject('invalid', `A number must be an integer (got ${value})`)
  return Math.min(Math.max(value, min), max)
}
