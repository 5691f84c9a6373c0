// Formats jobs and their runs for the terminal.

import type { JobDetails, JobInfo, JobSpec, RunInfo } from '@quorate/client'
import { formatRoughDuration } from '@quorate/client/base'
import { type Io, plain, table } from '@quorate/server/internal/command-line'
import { abbreviate, formatTimestamp } from '../text.ts'
import { formatJobFile, toFileJob } from './yaml.ts'

/** Maximum number of upcoming start times to show for a job. */
export const shownTimesMax = 3

const shownRunsMax = 10

/** Stands in for a value that does not exist. */
const placeholder = '-'

const noNodeHint =
  'On each node, /etc/quorate/job-users and the options --job-kinds and --job-tags of quorate serve say what it can run'

export function formatJobTable(jobs: readonly JobInfo[]): string {
  const header = ['JOB', 'WHEN', 'NEXT', 'LAST', 'STATUS']
  const rows = jobs.map((job) => [
    job.name,
    describeSchedule(job.spec),
    job.isPaused ? 'paused' : formatOptionalTime(job.nextMs),
    formatOptionalTime(job.last?.dueMs ?? null),
    describeJobStatus(job),
  ])

  return table([header, ...rows])
}

function describeSchedule({ cron, timeZone, every, at, after, on = 'success' }: JobSpec): string {
  if (cron !== undefined) return timeZone === undefined ? cron : `${cron} ${timeZone}`
  if (every !== undefined) return `every ${every}`
  if (after !== undefined) return `after ${after}: ${on}`
  if (at !== undefined) return 'once'
  return 'by hand'
}

function describeJobStatus({ spec, last, isOverdue, missingCause }: JobInfo): string {
  const parts = [describeLastRun(spec, last)]
  if (isOverdue) parts.push('overdue')
  if (missingCause !== null) parts.push(`but ${missingCause}`)

  return parts.join(', ')
}

function describeLastRun({ nodes }: JobSpec, run: RunInfo | null): string {
  if (run === null) return placeholder

  // If the job runs on every node, point out the node on which it has not succeeded.
  if (nodes === 'every' && run.node !== null && run.status !== 'succeeded') {
    return `${run.status} on node ${run.node}`
  }
  return run.status
}

/** Formats a job as `quorate job apply` reads it, followed by its state and its latest runs. */
export function formatJobDetails(job: JobDetails): string {
  const yaml = formatJobFile({ [job.name]: toFileJob(job) })
  const nextTimes = formatTimeList(job.next) || placeholder

  const stateLines = [
    `changed  ${formatOptionalTime(job.changedMs)} by ${job.by}`,
    `next     ${job.isPaused ? 'paused' : nextTimes}`,
    `nodes    ${job.nodes.join(', ') || 'none can run it'}`,
  ]
  if (job.isOverdue) stateLines.push(`overdue  no run has succeeded for ${job.spec.overdueAfter}`)

  const sections = [
    yaml.trimEnd().split('\n').map(plain).join('\n'),
    stateLines.map(plain).join('\n'),
    formatRunTable(job.runs.slice(0, shownRunsMax)),
  ]
  return sections.join('\n\n')
}

/** Lists a job's next start times, so that its author notices if the schedule is not what they meant. */
export function formatNextTimes(timesMs: readonly number[]): string {
  return `Next times: ${formatTimeList(timesMs) || 'none'}`
}

/** Warns about each job that will not run the way its author probably expects. */
export function warnAboutJobs(jobs: readonly JobInfo[], io: Io): void {
  const warn = (line: string): void => io.problem(plain(line))

  for (const { name, spec, nodes, nextMs, missingCause } of jobs) {
    const hasTimePassed = nextMs === null && spec.at !== undefined && Date.parse(spec.at) < Date.now()

    if (nodes.length === 0) warn(`No node can run '${name}' at present. ${noNodeHint}`)
    if (hasTimePassed) warn(`'${name}' runs only by hand now, because its time has passed`)
    if (missingCause !== null) warn(`'${name}' runs only by hand now, because ${missingCause}`)
  }
}

export function formatRunTable(runs: readonly RunInfo[]): string {
  const header = ['RUN', 'JOB', 'DUE', 'STATUS', 'DURATION', 'EXIT', 'NODE', 'ATTEMPT', 'MESSAGE']
  const rows = runs.map((run) => [
    `${run.id}`,
    run.job,
    formatOptionalTime(run.dueMs),
    run.status,
    formatRunDuration(run),
    `${run.exitCode ?? placeholder}`,
    `${run.node ?? placeholder}`,
    `${run.attempt}`,
    explainRun(run),
  ])

  return table([header, ...rows])
}

function formatRunDuration({ startedMs, endedMs }: RunInfo): string {
  if (startedMs === null || endedMs === null) return placeholder
  return formatRoughDuration(endedMs - startedMs)
}

/** Explains why a run is waiting, did not start, or failed. */
export function explainRun({ message, nextAttemptMs, untilMs }: RunInfo): string {
  const sentences: string[] = []
  if (message !== '') sentences.push(message)
  if (nextAttemptMs !== null) sentences.push(`Starts at ${formatTimestamp(nextAttemptMs)}`)
  if (untilMs !== null) sentences.push(`Covers all due times until ${formatTimestamp(untilMs)}`)

  return abbreviate(sentences.join('. '))
}

function formatTimeList(timesMs: readonly number[]): string {
  return timesMs.slice(0, shownTimesMax).map(formatTimestamp).join(', ')
}

function formatOptionalTime(timeMs: number | null): string {
  return timeMs === null ? placeholder : formatTimestamp(timeMs)
}
