// Compares what the commands have recorded, and what the group's history says, with the policies of the jobs.

import type { JobSpec, RunInfo } from '@quorate/client'
import { nextCronTimes } from '@quorate/core'
import type { RecordedAttempt } from './jobs.ts'

/** The README of the jobs says that a run is not started again after so many losses. */
const lossesMax = 5
/** The values of `missedFor` that the planned jobs have. */
const missedForMs = { '2m': 120_000, '1d': 86_400_000 }

export interface PlannedJob {
  readonly name: string
  readonly spec: JobSpec
  /** The job was scheduled from `fromMs` until `untilMs`, by the group's time of day. */
  readonly fromMs: number
  readonly untilMs: number
}

/** A period in which all processes of a node were paused, including the guard that kills its commands. */
export interface Suspension {
  readonly node: number
  /** Seconds since the host booted. */
  readonly beginS: number
  readonly endS: number
}

export interface Evidence {
  readonly jobs: readonly PlannedJob[]
  /** The whole history of the group. */
  readonly runs: readonly RunInfo[]
  /** In the order in which they began. */
  readonly attempts: readonly RecordedAttempt[]
  readonly suspensions: readonly Suspension[]
}

/** A run is on time if its delay is shorter than this. */
const onTimeMs = 60_000
/** Time that a node may take to end its commands after its host was suspended. */
const resumeS = 5

/** Returns what is wrong, as sentences. */
export function judge({ jobs, runs, attempts, suspensions }: Evidence): string[] {
  return jobs.flatMap((job) => {
    const ownRuns = runs.filter((run) => run.job === job.name)
    const ownAttempts = attempts.filter((attempt) => attempt.job === job.name)
    return [
      ...judgeTimes(job, runs),
      ...judgeCauses(job, ownRuns, runs),
      ...ownRuns.flatMap((run) => {
        const ofRun = ownAttempts.filter((attempt) => attempt.run === run.id)
        return [...judgeAttempts(job, run, ofRun), ...judgeEnd(job, run, ofRun, ownRuns)].map(
          (problem) => `Run ${run.id} of '${job.name}', due at ${inWords(run.dueMs)}, ${problem}.`,
        )
      }),
      ...judgeOverlaps(job, ownAttempts, suspensions),
      ...ownAttempts
        .filter(({ run }) => !ownRuns.some(({ id }) => id === run))
        .map(({ run }) => `Run ${run} of '${job.name}' took place, but is not in the history.`),
    ]
  })
}

/**
 * A job has one run for each due time. With `nodes: every`, it has at least one, and at most one on each
 * node.
 */
export function* judgeTimes(
  { name, spec, fromMs, untilMs }: PlannedJob,
  runs: readonly RunInfo[],
): Generator<string> {
  const { cron, nodes } = spec
  if (cron === undefined) return
  const secondsMax = Math.ceil((untilMs - fromMs) / 1000)
  const times = nextCronTimes(cron, { after: fromMs, max: secondsMax }).filter((timeMs) => timeMs <= untilMs)
  for (const timeMs of times) {
    const own = runs.filter(
      ({ job, dueMs, untilMs }) => job === name && dueMs <= timeMs && timeMs <= (untilMs ?? dueMs),
    )
    const places = new Set(own.map(({ node }) => (nodes === 'every' ? node : null)))
    if (own.length === places.size && own.length > 0) continue
    const ids = own.map(({ id }) => id).join(', ')
    yield `'${name}' was due at ${inWords(timeMs)}, but has ${own.length === 0 ? 'no run' : `the runs ${ids}`} for it.`
  }
}

/**
 * The field `after` names another job. Each run of that job causes one run of this job if its end matches
 * `on`, and otherwise none.
 */
function* judgeCauses({ name, spec }: PlannedJob, own: readonly RunInfo[], all: readonly RunInfo[]) {
  const { after, on = 'success' } = spec
  if (after === undefined) return
  const statuses = on === 'success' ? ['succeeded'] : ['failed', 'timed-out', 'lost', 'missed']
  for (const { id, status } of all.filter(({ job }) => job === after)) {
    const caused = own.filter(({ cause }) => cause.type === 'job' && cause.run === id).length
    const wanted = statuses.includes(status) ? 1 : 0
    if (caused !== wanted) {
      yield `'${name}' has the wrong number of runs after run ${id} (${status}): ${caused} instead of ${wanted}.`
    }
  }
}

/** The history contains each attempt, and a run is attempted again only if the policy says so. */
function* judgeAttempts({ spec }: PlannedJob, run: RunInfo, attempts: readonly RecordedAttempt[]) {
  const { retries = 0, whenLost = 'retry' } = spec
  if (attempts.some(({ attempt }) => attempt > run.attempt)) {
    yield `has recorded more attempts than the history has (${run.attempt})`
  }
  // If attempt `run.attempt` never began, `run.token` is not its token. But `attempts` then has no attempt
  // with this number.
  if (attempts.some(({ attempt, token }) => attempt === run.attempt && token !== run.token)) {
    yield `has recorded attempt ${run.attempt} with a token that differs from the history's token ${run.token}`
  }
  if (new Set(attempts.map(({ attempt }) => attempt)).size < attempts.length) {
    yield 'has recorded two attempts with the same number'
  }
  const failures = attempts.filter(({ code }) => code !== null && code !== 0).length
  if (whenLost === 'fail' && attempts.length > Math.min(failures, retries) + 1) {
    yield `has ${attempts.length} attempts (failures: ${failures})`
  }
}

/**
 * Runs of a job with `after` may overlap by default, because the job must run for each event of the other
 * job.
 */
const overlapOf = ({ after, overlap = after === undefined ? 'skip' : 'allow' }: JobSpec) => overlap

/** The history says correctly how a run has ended, and the policy permits this end. */
function* judgeEnd(
  { spec }: PlannedJob,
  run: RunInfo,
  attempts: readonly RecordedAttempt[],
  others: readonly RunInfo[],
) {
  const { retries = 0, whenLost = 'retry', missed = 'once', missedFor = '1d' } = spec
  const overlap = overlapOf(spec)
  const { id, status, dueMs, untilMs, endedMs } = run
  const last = attempts.find(({ token }) => token === run.token)
  const failures = attempts.filter(({ code }) => code !== null && code !== 0).length
  if (endedMs === null) yield `does not end: it is ${status} (${run.message})`
  else if (status === 'succeeded') {
    if (last?.code !== 0) yield 'has succeeded, but its command has not'
    if (untilMs !== null && missed !== 'once') {
      yield `also covers all due times until ${inWords(untilMs)}, although 'missed' is '${missed}'`
    }
  } else if (status === 'failed') {
    if (failures <= retries) {
      yield `has failed too early (failures: ${failures}, retries: ${retries}): ${run.message}`
    }
  } else if (status === 'lost') {
    if (whenLost !== 'fail' && run.attempt - failures < lossesMax) yield 'was lost, and not started again'
  } else if (status === 'stopped') {
    if (overlap !== 'replace' || !others.some((other) => other.id > id)) yield 'was stopped without reason'
  } else if (attempts.length > 0) yield `took place, but the history says that it was ${status}`
  else if (status === 'missed') {
    const lateMs = endedMs - (missed === 'skip' ? dueMs : (untilMs ?? dueMs))
    // With `skip`, a time is also missed once the next one has come.
    const [nextMs = Number.POSITIVE_INFINITY] =
      spec.cron === undefined ? [] : nextCronTimes(spec.cron, { after: dueMs })
    const lateMsMin =
      missed === 'skip'
        ? Math.min(onTimeMs, nextMs - dueMs)
        : Math.max(onTimeMs, missedForMs[missedFor as keyof typeof missedForMs])
    if (lateMs < lateMsMin) yield `was given up after only ${lateMs} ms: ${run.message}`
  } else if (status === 'skipped') {
    const isReason = (other: RunInfo): boolean =>
      lastedUntil(other, untilMs ?? dueMs) && (missed !== 'all' || hadBegun(other, dueMs))
    const before = others.filter((other) => other.id < id && !['skipped', 'missed'].includes(other.status))
    if (overlap === 'allow' || !before.some(isReason)) yield `was skipped without reason: ${run.message}`
  } else yield `is ${status}`
}

/** The nemesis often sets the clocks back by this time, and sometimes by an hour. */
export const setBackMs = 1500

/**
 * Whether a run may have lasted until a time of day. The nemesis sets the clocks back, so `endedMs` can be
 * too low:
 *
 * - Usually, the clocks go back by `setBackMs`.
 * - If they go back by an hour during the run, `endedMs` can equal `startedMs`: the group records no end
 *   before the start.
 * - If they go back by an hour after the run is due, but before it begins, `endedMs` can be below `dueMs`.
 */
const lastedUntil = ({ dueMs, startedMs, endedMs }: RunInfo, timeMs: number): boolean =>
  endedMs === null || endedMs + setBackMs >= timeMs || endedMs === startedMs || endedMs < dueMs

/** Whether a run may have begun by a time of day. After a retry, `startedMs` is that of the last attempt. */
const hadBegun = ({ startedMs, attempt }: RunInfo, timeMs: number): boolean =>
  attempt > 1 || (startedMs !== null && startedMs <= timeMs)

/**
 * If two attempts must not overlap, the later one begins after the earlier one has ended, and has the higher
 * token. There is one exception: when a suspended host continues, the commands on it may run for a moment
 * before they are killed. They have the lower token.
 */
function* judgeOverlaps(
  { name, spec }: PlannedJob,
  attempts: readonly RecordedAttempt[],
  suspensions: readonly Suspension[],
) {
  const overlap = overlapOf(spec)
  /** The attempt that ended last so far, for each set of attempts that must not overlap. */
  const last = new Map<string, RecordedAttempt>()
  for (const next of attempts) {
    const scope = overlap === 'allow' ? `${next.run}` : spec.nodes === 'every' ? `node ${next.node}` : ''
    const before = last.get(scope) ?? next
    last.set(scope, next.lastS > before.lastS ? next : before)
    if (before === next) continue
    const older = next.token < before.token ? next : before
    const wasSuspended = suspensions.some(
      ({ node, beginS, endS }) =>
        node === older.node &&
        beginS <= next.beginS &&
        next.beginS <= endS + resumeS &&
        older.lastS <= endS + resumeS,
    )
    if (wasSuspended) continue
    const nextBegan = `Token ${next.token} of '${name}' (run ${next.run}) began`
    if (older === next) yield `${nextBegan} after token ${before.token}.`
    if (before.lastS > next.beginS) {
      yield `${nextBegan} ${(before.lastS - next.beginS).toFixed(2)} s before the end of token ${before.token} (run ${before.run}).`
    }
  }
}

const inWords = (timeMs: number): string => new Date(timeMs).toISOString().slice(11, 19)
