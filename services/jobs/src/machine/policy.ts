// A job's policy is the part of its spec that governs when it runs, parsed and with the defaults filled in.
// This file derives the policy and makes the decisions that follow from it, without changing any state.
//
// Any process that Corosync admits can write commands to the log and bypass the schema of a spec, so
// `policyOf` validates everything that the machine relies on.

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

/** An alert's default `retries`. With the default `retryAfter`, the last retry comes after over two hours. */
const alertRetries = 10

const retriesMax = 100
const defaultKeepRuns = 20
const keepRunsMax = 1_000
const durationMsMax = 3_660 * dayMs

/** Parsing a much longer string would keep the replica busy. */
const durationLengthMax = 40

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
 * Maximum number of a job's runs that are attempted concurrently, or that many per node with `nodes: every`.
 * Without this limit, a job whose runs hang could fill the nodes and starve all other jobs.
 */
export const concurrencyMax = 100

export type Policy = Readonly<ReturnType<typeof parsePolicy>>

const policyCache = new WeakMap<JobSpec, Policy>()

/**
 * Returns the policy of a spec, parsing it on first use.
 *
 * @throws {Rejection} `invalid` if a field is malformed
 */
export function policyOf(spec: JobSpec): Policy {
  const cached = policyCache.get(spec)
  if (cached !== undefined) return cached

  const policy = parsePolicy(spec)
  policyCache.set(spec, policy)
  return policy
}

function parsePolicy(spec: JobSpec) {
  const { every, at, expires, overdueAfter } = spec
  checkStringFields(spec)

  // A job with `after` must run for every event of its parent, so its runs may overlap by default.
  const defaultOverlap = spec.after === undefined ? 'skip' : 'allow'
  const overlap = spec.overlap ?? defaultOverlap

  // An event happens only once, so no later run would make up for a failed alert.
  const isAlert = (spec.on ?? 'success') !== 'success'
  const defaultRetries = isAlert ? alertRetries : 0

  return {
    everyMs: every === undefined ? null : Math.max(secondMs, parseDurationMs(every)),
    atMs: at === undefined ? null : parseInstantMs(at),
    expiresMs: expires === undefined ? Number.POSITIVE_INFINITY : parseInstantMs(expires),

    overlap,
    concurrency: overlap === 'allow' ? concurrencyMax : 1,
    missed: spec.missed ?? 'once',
    startWithinMs: parseStartWithinMs(spec),

    retries: parseInteger(spec.retries ?? defaultRetries, 0, retriesMax),
    retryAfterMs: Math.max(secondMs, parseDurationMs(spec.retryAfter ?? '10s')),
    whenLost: spec.whenLost ?? 'retry',

    delayMs: parseDurationMs(spec.delay ?? '0s'),
    overdueAfterMs: overdueAfter === undefined ? null : Math.max(minuteMs, parseDurationMs(overdueAfter)),

    keepRuns: parseInteger(spec.keepRuns ?? defaultKeepRuns, 1, keepRunsMax),
    keepForMs: parseDurationMs(spec.keepFor ?? '30d'),
  }
}

/** Returns how long an attempt may wait to start before it is given up. */
function parseStartWithinMs({ missed, missedFor }: JobSpec): number {
  if (missed === 'skip') return onTimeMs
  return Math.max(onTimeMs, parseDurationMs(missedFor ?? '1d'))
}

interface DueTime {
  readonly dueMs: number

  /** The following due time, or infinity if none is known. */
  readonly nextMs: number

  readonly nowMs: number

  /** True if the job already has too many open runs, in which case it does not make up for missed times. */
  readonly isFull: boolean
}

interface DueDecision {
  /** The decision also covers all later due times up to this time. `null` if it covers only one. */
  readonly untilMs: number | null

  /** The reason why the covered times get no run, or `null` if they get one. */
  readonly ending: Ending | null
}

/** Decides whether a due time gets a run. After an outage, one decision can cover many due times. */
export function decideDueTime(job: Job, dueTime: DueTime): DueDecision {
  const { dueMs, nextMs, nowMs } = dueTime
  const policy = policyOf(job.spec)
  const isOneOff = job.spec.at !== undefined

  // Until a job is first due, `lastDueMs` is the time at which its schedule was set.
  if (isOneOff && isLate(dueMs, job.lastDueMs)) {
    return { untilMs: null, ending: { status: 'missed', message: 'It was due before its schedule was set' } }
  }

  // Without the second condition, a frequent job would run for each due time in an outage's last minute.
  const isMissed = isLate(dueMs, nowMs) || nextMs <= nowMs
  if (!isMissed) return { untilMs: null, ending: null }

  const windowMs = catchUpWindowMs(policy, dueTime)
  if (nowMs - dueMs <= windowMs) {
    const coversLaterTimes = policy.missed === 'once' && !isOneOff
    return { untilMs: coversLaterTimes ? nowMs : null, ending: null }
  }

  // This due time is too old to make up for, as are all others before the window.
  const untilMs = isOneOff ? null : nowMs - windowMs
  const obstacle = findObstacle(job, { type: 'schedule' }, nowMs)
  if (obstacle !== null) return { untilMs, ending: { status: 'skipped', message: obstacle } }
  return { untilMs, ending: { status: 'missed', message: 'The group could not start it in time' } }
}

/** Returns how far in the past a missed due time may be and still get a run. */
function catchUpWindowMs({ missed, startWithinMs }: Policy, { isFull }: DueTime): number {
  if (missed === 'skip') return 0
  return isFull ? onTimeMs : startWithinMs
}

function isLate(dueMs: number, nowMs: number): boolean {
  return nowMs - dueMs > onTimeMs
}

/** Returns the reason why a job must not start a run now, or `null` if it may. */
export function findObstacle({ spec, isPaused }: Job, cause: Cause, nowMs: number): string | null {
  if (nowMs > policyOf(spec).expiresMs) return `The job expired at ${spec.expires}`
  if (isPaused && cause.type !== 'person') return 'The job is paused'
  return null
}

/**
 * Returns whether the schedule has no later due time that could make up for this run. That is the case for a
 * job with `at`, and for the last due time before `expires`.
 */
export function isLastTime(
  { name, spec }: Job,
  { cause, dueMs, untilMs }: Pick<Run, 'cause' | 'dueMs' | 'untilMs'>,
  ctx: Context,
): boolean {
  const { atMs, everyMs, expiresMs } = policyOf(spec)
  if (cause.type !== 'schedule' || dueMs > expiresMs) return false
  if (atMs !== null) return true

  // After an outage, one run covers all due times up to `untilMs`.
  const coveredMs = untilMs ?? dueMs
  if (everyMs !== null) {
    const lastCoveredMs = coveredMs - ((coveredMs - dueMs) % everyMs)
    return lastCoveredMs + everyMs > expiresMs
  }

  const nextMs = ctx.timesOf(dueTimer(name)).find((timeMs) => timeMs > coveredMs)
  if (nextMs !== undefined) return nextMs > expiresMs
  if (untilMs === null) return ctx.timeOfDay > expiresMs

  // A long outage has covered all known times of the cron expression, so we cannot tell. Assume the worst for
  // a job that expires, because a needless alert is better than a missing one.
  return Number.isFinite(expiresMs)
}

/** Decides what happens to a run due while the job has as many open runs as its `concurrency` allows. */
export function decideWhenBusy(
  { overlap, missed }: Policy,
  run: Pick<Run, 'dueMs' | 'cause'>,
  overlappingRuns: Iterable<Run>,
  nowMs: number,
): 'wait' | 'replace' | 'skip' {
  if (overlap === 'allow') return 'wait'

  // A late run makes up for missed times, so it waits instead of being skipped.
  if (run.cause.type === 'schedule' && isLate(run.dueMs, nowMs)) return 'wait'
  if (overlap === 'replace') return 'replace'

  // After an outage, several runs can be triggered at the same moment. With `missed: 'all'`, a run is
  // therefore skipped only if another run had already started by its due time.
  const otherRuns = [...overlappingRuns]
  const hadStarted = ({ startedMs }: Run): boolean => startedMs !== null && startedMs <= run.dueMs
  if (missed === 'all' && !otherRuns.some(hadStarted)) return 'wait'

  if (overlap === 'queue' && !otherRuns.some(isQueued)) return 'wait'
  return 'skip'
}

/**
 * Returns how long to wait after a failed or lost attempt, or `null` if the run gets no further attempt. The
 * run's `failures` and `losses` must already include the attempt, while its `status` must still be unchanged.
 */
export function retryDelayMs(
  { retries, retryAfterMs, whenLost }: Policy,
  run: Pick<Run, 'status' | 'failures' | 'losses'>,
  ending: Ending,
): number | null {
  if (ending.status === 'lost') {
    // An attempt that had not started is safe to repeat, and cannot have caused the loss.
    if (run.status === 'waiting') return secondMs
    return whenLost === 'retry' && run.losses < lossesMax ? 0 : null
  }

  if (run.failures > retries) return null

  const backoffMs = retryAfterMs * 2 ** (run.failures - 1)
  const backoffMsMax = Math.max(retryAfterMs, hourMs)
  return Math.min(backoffMs, backoffMsMax)
}

function checkStringFields(spec: JobSpec): void {
  for (const field of stringFields) {
    if (spec[field] !== undefined && typeof spec[field] !== 'string') {
      reject('invalid', `${field} must be a string`)
    }
  }
}

function parseDurationMs(duration: string): number {
  if (typeof duration !== 'string' || duration.length > durationLengthMax) {
    reject('invalid', `A duration must be a string of at most ${durationLengthMax} characters`)
  }
  if (!durationForm.test(duration)) {
    reject('invalid', `'${duration}' is not a duration such as 90s, 10m, 1h 30m or 7d`)
  }

  return Math.min(parseDuration(duration), durationMsMax)
}

/** Parses an ISO 8601 time. It must include a time zone, or each node could interpret it differently. */
function parseInstantMs(instant: string): number {
  const isWellFormed = /^\d{4}-\d\d-\d\dT[\d:.]{5,20}(Z|[+-]\d\d:\d\d)$/.test(instant)
  const ms = isWellFormed ? Date.parse(instant) : Number.NaN
  if (Number.isNaN(ms)) reject('invalid', `'${instant}' is not a time such as 2027-01-01T02:00:00Z`)

  return ms
}

/** Rejects a value that is not an integer, and clamps it to the range otherwise. */
function parseInteger(value: number, min: number, max: number): number {
  if (!Number.isSafeInteger(value)) reject('invalid', `A number must be an integer (got ${value})`)
  return Math.min(Math.max(value, min), max)
}
