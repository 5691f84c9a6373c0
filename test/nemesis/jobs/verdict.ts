// Checks that every job ran as its policy says, by comparing two accounts of what happened. The *history* is
// the list of runs that the service reports, whereas the *recorded attempts* come from the lines that the
// commands themselves wrote (see record.ts).
//
// Times in milliseconds are the group's time of day, which jumps when the nemesis changes the clocks. Times
// in seconds are the host's uptime, which does not.

import type { JobSpec, RunInfo } from '@quorate/client'
import { nextCronTimes } from '@quorate/core'
import type { RecordedAttempt } from './record.ts'

/** A job whose schedule was in effect from `fromMs` until `untilMs`. */
export interface PlannedJob {
  readonly name: string
  readonly spec: JobSpec
  readonly fromMs: number
  readonly untilMs: number
}

/** A period in which all processes of a node were paused, including the guard that kills its commands. */
export interface Suspension {
  readonly node: number
  readonly startS: number
  readonly endS: number
}

export interface Evidence {
  readonly jobs: readonly PlannedJob[]

  /** The group's complete history. */
  readonly runs: readonly RunInfo[]

  /** The recorded attempts, in the order in which they started. */
  readonly attempts: readonly RecordedAttempt[]

  readonly suspensions: readonly Suspension[]
}

/** The evidence about one run. Checks that take it yield phrases that complete the sentence "The run …". */
interface RunEvidence {
  readonly spec: JobSpec
  readonly run: RunInfo
  readonly attempts: readonly RecordedAttempt[]

  /** All runs of the same job. */
  readonly jobRuns: readonly RunInfo[]
}

/** The nemesis often sets the clocks back by this much, and occasionally by an hour. */
export const setBackMs = 1500

/** A run is no longer restarted after this many losses, according to the job service's README. */
const lossesMax = 5

/** The values of `missedFor` that the planned jobs use. */
const missedForMs = { '2m': 120_000, '1d': 86_400_000 }

/** A run is on time if its delay is shorter than this. */
const onTimeMs = 60_000

/** Time that a node may take to kill its commands after its host resumes from a suspension. */
const resumeGraceS = 5

/** Returns a message for each violation. */
export function checkJobs(evidence: Evidence): string[] {
  return evidence.jobs.flatMap((job) => [...checkJob(job, evidence)])
}

function* checkJob(job: PlannedJob, { runs, attempts, suspensions }: Evidence): Generator<string> {
  const { name, spec } = job
  const jobRuns = runs.filter((run) => run.job === name)
  const jobAttempts = attempts.filter((attempt) => attempt.job === name)

  yield* checkDueTimes(job, runs)
  yield* checkTriggers(job, jobRuns, runs)

  for (const run of jobRuns) {
    const runAttempts = jobAttempts.filter((attempt) => attempt.run === run.id)
    const evidence = { spec, run, attempts: runAttempts, jobRuns }

    for (const problem of [...checkAttempts(evidence), ...checkOutcome(evidence)]) {
      yield `Run ${run.id} of '${name}', due at ${formatTime(run.dueMs)}, ${problem}.`
    }
  }

  yield* checkOverlaps(job, jobAttempts, suspensions)

  for (const attempt of jobAttempts) {
    const isInHistory = jobRuns.some(({ id }) => id === attempt.run)
    if (!isInHistory) yield `Run ${attempt.run} of '${name}' took place, but is not in the history.`
  }
}

/**
 * Checks that a job has exactly one run for each due time. With `nodes: every`, it must have at least one
 * run, and at most one per node.
 */
export function* checkDueTimes(
  { name, spec, fromMs, untilMs }: PlannedJob,
  runs: readonly RunInfo[],
): Generator<string> {
  if (spec.cron === undefined) return

  // A cron schedule is due at most once per second.
  const timesMax = Math.ceil((untilMs - fromMs) / 1000)
  const times = nextCronTimes(spec.cron, { after: fromMs, max: timesMax })
  const dueTimes = times.filter((timeMs) => timeMs <= untilMs)

  for (const timeMs of dueTimes) {
    const coveringRuns = runs.filter(
      (run) => run.job === name && run.dueMs <= timeMs && timeMs <= lastDueMs(run),
    )
    const nodes = new Set(coveringRuns.map(({ node }) => node))
    const runsMax = spec.nodes === 'every' ? nodes.size : 1

    if (coveringRuns.length === 0) {
      yield `'${name}' was due at ${formatTime(timeMs)}, but has no run for it.`
    } else if (coveringRuns.length > runsMax) {
      const ids = coveringRuns.map(({ id }) => id).join(', ')
      yield `'${name}' was due at ${formatTime(timeMs)}, but has the runs ${ids} for it.`
    }
  }
}

/**
 * Checks a job that runs `after` another job. Each run of the other job must trigger exactly one run if its
 * outcome matches `on`, and none otherwise.
 */
function* checkTriggers(
  { name, spec }: PlannedJob,
  jobRuns: readonly RunInfo[],
  allRuns: readonly RunInfo[],
): Generator<string> {
  const { after, on = 'success' } = spec
  if (after === undefined) return

  const triggeringStatuses = on === 'success' ? ['succeeded'] : ['failed', 'timed-out', 'lost', 'missed']
  const upstreamRuns = allRuns.filter(({ job }) => job === after)

  for (const { id, status } of upstreamRuns) {
    const actual = jobRuns.filter(({ cause }) => cause.type === 'job' && cause.run === id).length
    const expected = triggeringStatuses.includes(status) ? 1 : 0
    if (actual !== expected) {
      yield `'${name}' has the wrong number of runs after run ${id} (${status}): ${actual} instead of ${expected}.`
    }
  }
}

/** Checks that the history accounts for every attempt, and that the policy allowed every retry. */
function* checkAttempts({ spec, run, attempts }: RunEvidence): Generator<string> {
  const { retries = 0, whenLost = 'retry' } = spec

  if (attempts.some(({ attempt }) => attempt > run.attempt)) {
    yield `has recorded more attempts than the history has (${run.attempt})`
  }

  // `run.token` does not belong to `run.attempt` if that attempt never started. This causes no false alarm,
  // because such an attempt is not in the record either.
  if (attempts.some(({ attempt, token }) => attempt === run.attempt && token !== run.token)) {
    yield `has recorded attempt ${run.attempt} with a token that differs from the history's token ${run.token}`
  }

  const attemptNumbers = new Set(attempts.map(({ attempt }) => attempt))
  if (attemptNumbers.size < attempts.length) yield 'has recorded two attempts with the same number'

  const failures = countFailures(attempts)
  const justifiedRetries = Math.min(failures, retries)
  if (whenLost === 'fail' && attempts.length > justifiedRetries + 1) {
    yield `has ${attempts.length} attempts (failures: ${failures})`
  }
}

/** Checks that the history reports the true outcome of a run, and that the policy permits this outcome. */
function checkOutcome(evidence: RunEvidence): Iterable<string> {
  const { status, endedMs, message } = evidence.run
  if (endedMs === null) return [`does not end: it is ${status} (${message})`]

  if (status === 'succeeded') return checkSucceeded(evidence)
  if (status === 'failed') return checkFailed(evidence)
  if (status === 'lost') return checkLost(evidence)
  if (status === 'stopped') return checkStopped(evidence)

  // The only other valid outcomes are those in which the command never started.
  if (evidence.attempts.length > 0) return [`took place, but the history says that it was ${status}`]
  if (status === 'missed') return checkMissed(evidence, endedMs)
  if (status === 'skipped') return checkSkipped(evidence)
  return [`is ${status}`]
}

function* checkSucceeded({ spec, run, attempts }: RunEvidence): Generator<string> {
  const lastAttempt = attempts.find(({ token }) => token === run.token)
  if (lastAttempt?.exitCode !== 0) yield 'has succeeded, but its command has not'

  const { missed = 'once' } = spec
  if (run.untilMs !== null && missed !== 'once') {
    yield `also covers all due times until ${formatTime(run.untilMs)}, although 'missed' is '${missed}'`
  }
}

function* checkFailed({ spec, run, attempts }: RunEvidence): Generator<string> {
  const { retries = 0 } = spec
  const failures = countFailures(attempts)

  if (failures <= retries) {
    yield `has failed too early (failures: ${failures}, retries: ${retries}): ${run.message}`
  }
}

function* checkLost({ spec, run, attempts }: RunEvidence): Generator<string> {
  const losses = run.attempt - countFailures(attempts)
  if (spec.whenLost !== 'fail' && losses < lossesMax) yield 'was lost, and not started again'
}

function* checkStopped({ spec, run, jobRuns }: RunEvidence): Generator<string> {
  const wasReplaced = overlapPolicy(spec) === 'replace' && jobRuns.some(({ id }) => id > run.id)
  if (!wasReplaced) yield 'was stopped without reason'
}

function* checkMissed({ spec, run }: RunEvidence, endedMs: number): Generator<string> {
  const dueMs = spec.missed === 'skip' ? run.dueMs : lastDueMs(run)
  const delayMs = endedMs - dueMs

  if (delayMs < missedAfterMs(spec, dueMs)) yield `was given up after only ${delayMs} ms: ${run.message}`
}

/** Returns how late a run must be before it may count as missed. */
function missedAfterMs({ cron, missed, missedFor = '1d' }: JobSpec, dueMs: number): number {
  if (missed !== 'skip') return Math.max(onTimeMs, missedForMs[missedFor as keyof typeof missedForMs])
  if (cron === undefined) return onTimeMs

  // With `skip`, a due time is also missed as soon as the next one arrives.
  const [nextDueMs = Number.POSITIVE_INFINITY] = nextCronTimes(cron, { after: dueMs })
  return Math.min(onTimeMs, nextDueMs - dueMs)
}

/** A run may only be skipped because an earlier run of its job was in the way. */
function* checkSkipped({ spec, run, jobRuns }: RunEvidence): Generator<string> {
  const earlierRuns = jobRuns.filter(
    ({ id, status }) => id < run.id && status !== 'skipped' && status !== 'missed',
  )
  const wasBlocked = earlierRuns.some((earlier) => {
    if (spec.missed === 'all' && !mayHaveStartedBy(earlier, run.dueMs)) return false
    return mayHaveLastedUntil(earlier, lastDueMs(run))
  })

  if (overlapPolicy(spec) === 'allow' || !wasBlocked) yield `was skipped without reason: ${run.message}`
}

function mayHaveStartedBy({ startedMs, attempt }: RunInfo, timeMs: number): boolean {
  // After a retry, `startedMs` only tells us when the last attempt started.
  if (attempt > 1) return true
  return startedMs !== null && startedMs <= timeMs
}

/** Allows for the fact that `endedMs` is too low if the nemesis has set the clocks back. */
function mayHaveLastedUntil({ dueMs, startedMs, endedMs }: RunInfo, timeMs: number): boolean {
  if (endedMs === null) return true

  // The clocks may have gone back an hour during the run: the group never records an end before the start.
  if (endedMs === startedMs) return true

  // They may also have gone back an hour between the run's due time and its start.
  if (endedMs < dueMs) return true

  return endedMs + setBackMs >= timeMs
}

/** Checks that mutually exclusive attempts ran one after the other, in the order of their tokens. */
function* checkOverlaps(
  { name, spec }: PlannedJob,
  attempts: readonly RecordedAttempt[],
  suspensions: readonly Suspension[],
): Generator<string> {
  const lastToEndByScope = new Map<string, RecordedAttempt>()

  for (const next of attempts) {
    const scope = exclusionScope(spec, next)
    const previous = lastToEndByScope.get(scope)
    if (previous === undefined || next.lastSeenS > previous.lastSeenS) lastToEndByScope.set(scope, next)
    if (previous === undefined || isExcusedBySuspension(previous, next, suspensions)) continue

    const subject = `Token ${next.token} of '${name}' (run ${next.run})`
    if (next.token < previous.token) yield `${subject} began after token ${previous.token}.`

    const overlapS = previous.lastSeenS - next.startS
    if (overlapS > 0) {
      yield `${subject} began ${overlapS.toFixed(2)} s before the end of token ${previous.token} (run ${previous.run}).`
    }
  }
}

/** Two attempts of a job are mutually exclusive if they have the same scope. */
function exclusionScope(spec: JobSpec, { run, node }: RecordedAttempt): string {
  if (overlapPolicy(spec) === 'allow') return `run ${run}`
  return spec.nodes === 'every' ? `node ${node}` : 'job'
}

/**
 * When a suspended host resumes, its commands may run for a moment before they are killed. This is
 * acceptable as long as they have the lower fencing token.
 */
function isExcusedBySuspension(
  previous: RecordedAttempt,
  next: RecordedAttempt,
  suspensions: readonly Suspension[],
): boolean {
  const outdated = next.token < previous.token ? next : previous

  return suspensions.some(({ node, startS, endS }) => {
    const graceEndS = endS + resumeGraceS
    const startedMeanwhile = startS <= next.startS && next.startS <= graceEndS
    return node === outdated.node && startedMeanwhile && outdated.lastSeenS <= graceEndS
  })
}

function overlapPolicy({ after, overlap }: JobSpec): JobSpec['overlap'] {
  if (overlap !== undefined) return overlap

  // A job with `after` must run for every event of the other job, so its runs may overlap by default.
  return after === undefined ? 'skip' : 'allow'
}

/** Returns the last due time that a run covers. After an outage, one run can stand for several due times. */
function lastDueMs({ dueMs, untilMs }: RunInfo): number {
  return untilMs ?? dueMs
}

function countFailures(attempts: readonly RecordedAttempt[]): number {
  return attempts.filter(({ exitCode }) => exitCode !== null && exitCode !== 0).length
}

/** Formats a time of day as `HH:MM:SS`, in UTC. */
function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(11, 19)
}
