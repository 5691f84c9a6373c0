// Jobs and their runs as text.

import type { JobDetails, JobInfo, JobSpec, RunInfo } from '@quorate/client'
import { formatElapsed } from '@quorate/jobs/internal/spec'
import type { Io } from '@quorate/server/internal/command-line'
import { plain, table } from '@quorate/server/internal/command-line'
import { brief } from '../text.ts'
import { toFileJob, yamlOf } from './yaml.ts'

export function jobsText(jobs: readonly JobInfo[]): string {
  const head = ['JOB', 'WHEN', 'NEXT', 'LAST', 'STATUS']
  const rows = jobs.map(({ name, spec, isPaused, isOverdue, nextMs, last, missingCause }) => [
    name,
    whenText(spec),
    isPaused ? 'paused' : timeText(nextMs),
    timeText(last?.dueMs ?? null),
    `${lastText(spec, last)}${isOverdue ? ', overdue' : ''}${missingCause === null ? '' : `, but ${missingCause}`}`,
  ])
  return table([head, ...rows])
}

/** For a job that runs on every node, this names the node that has not succeeded. */
function lastText({ nodes }: JobSpec, last: RunInfo | null): string {
  if (last === null) return '-'
  const namesNode = nodes === 'every' && last.node !== null && last.status !== 'succeeded'
  return namesNode ? `${last.status} on node ${last.node}` : last.status
}

/** Names the next three times of a job, so that its author notices a schedule that was misread. */
export const nextTimesText = (times: readonly number[]): string =>
  `Next times: ${times.slice(0, 3).map(timeText).join(', ') || 'none'}`

/** Warns about each job that will not run as its author may expect. */
export function warnAbout(jobs: readonly JobInfo[], io: Io): void {
  const warn = (line: string): void => io.problem(plain(line))
  for (const { name, spec, nodes, nextMs, missingCause } of jobs) {
    if (nodes.length === 0) warn(`No node can run '${name}' at present. ${howToPermit}`)
    if (nextMs === null && spec.at !== undefined && Date.parse(spec.at) < Date.now()) {
      warn(`'${name}' runs only by hand now, because its time has passed`)
    }
    if (missingCause !== null) warn(`'${name}' runs only by hand now, because ${missingCause}`)
  }
}

const howToPermit =
  'On each node, /etc/quorate/job-users and the options --job-kinds and --job-tags of quorate serve say what it can run'

export function runsText(runs: readonly RunInfo[]): string {
  const head = ['RUN', 'JOB', 'DUE', 'STATUS', 'DURATION', 'EXIT', 'NODE', 'ATTEMPT', 'MESSAGE']
  const rows = runs.map((run) => [
    `${run.id}`,
    run.job,
    timeText(run.dueMs),
    run.status,
    run.startedMs === null || run.endedMs === null ? '-' : formatElapsed(run.endedMs - run.startedMs),
    `${run.exitCode ?? '-'}`,
    `${run.node ?? '-'}`,
    `${run.attempt}`,
    messageOf(run),
  ])
  return table([head, ...rows])
}

/** Returns a job in the format of `quorate job apply`, followed by its state and its last runs. */
export function detailsText(job: JobDetails): string {
  const { name, spec, by, changedMs, isPaused, isOverdue, next, nodes, runs } = job
  const lines = [
    ...yamlOf({ [name]: toFileJob(job) })
      .trimEnd()
      .split('\n'),
    '',
    `changed  ${timeText(changedMs)} by ${by}`,
    `next     ${isPaused ? 'paused' : next.slice(0, 3).map(timeText).join(', ') || '-'}`,
    `nodes    ${nodes.join(', ') || 'none can run it'}`,
    ...(isOverdue ? [`overdue  no run has succeeded for ${spec.overdueAfter}`] : []),
    '',
  ]
  return [...lines.map(plain), runsText(runs.slice(0, 10))].join('\n')
}

/** Says why a run waits, did not start or has failed. */
export function messageOf({ message, nextAttemptMs, untilMs }: RunInfo): string {
  const more = [
    ...(message === '' ? [] : [message]),
    ...(nextAttemptMs === null ? [] : [`Starts at ${timeText(nextAttemptMs)}`]),
    ...(untilMs === null ? [] : [`Covers all due times until ${timeText(untilMs)}`]),
  ]
  return brief(more.join('. '))
}

function whenText({ cron, timeZone, every, at, after, on = 'success' }: JobSpec): string {
  if (cron !== undefined) return timeZone === undefined ? cron : `${cron} ${timeZone}`
  if (every !== undefined) return `every ${every}`
  if (after !== undefined) return `after ${after}: ${on}`
  return at === undefined ? 'by hand' : 'once'
}

const timeText = (ms: number | null): string =>
  ms === null ? '-' : new Date(ms).toISOString().replace(/\.\d+/, '')
