// Converts stored jobs to the form clients see, which adds derived data such as due times and recent runs.

import type { JobDetails, JobInfo, JobSpec } from '@quorate/client'
import { findMissingCause } from '../machine/dependents.ts'
import { findCapableNodes } from '../machine/nodes.ts'
import type { Job } from '../machine/state.ts'
import type { JobsNode } from './define.ts'
import { findLastRuns } from './last-runs.ts'
import { upcomingTimes } from './next-times.ts'
import { type JobState, jobInfo } from './schemas.ts'

/** Maximum number of upcoming due times in a job's details. */
const nextTimesMax = 10

/** Returns the summary of a job that appears in lists. */
export function toJobInfo({ replica, state }: JobsNode, job: Job): JobInfo {
  return {
    ...job,
    spec: replaceIfInvalid(job.spec),
    nextMs: upcomingTimes(replica, job).next().value ?? null,
    ...findLastRuns(state, job),
    running: [...state.runs.where('open', job.name)].length,
    nodes: findCapableNodes(state, job.spec),
    missingCause: findMissingCause(state, job.spec),
    isOverdue: isReportedOverdue(job),
  }
}

/** Returns the summary of a job together with its next due times and all of its runs, newest first. */
export function toJobDetails(node: JobsNode, job: Job): JobDetails {
  const next: number[] = []
  for (const timeMs of upcomingTimes(node.replica, job)) {
    next.push(timeMs)
    if (next.length === nextTimesMax) break
  }

  const runs = [...node.state.runs.where('job', job.name, { reverse: true })].map(([, run]) => run)
  return { ...toJobInfo(node, job), next, runs }
}

/** Returns whether a job is in one of the states that clients can filter by. It can be in several. */
export function isInState(jobState: JobState, job: Job, { state }: JobsNode): boolean {
  switch (jobState) {
    case 'paused':
      return job.isPaused
    case 'overdue':
      return isReportedOverdue(job)
    case 'failed':
      return job.isBroken
    case 'running': {
      const [openRun] = state.runs.where('open', job.name, { limit: 1 })
      return openRun !== undefined
    }
  }
}

function isReportedOverdue({ isOverdue, isPaused }: Job): boolean {
  return isOverdue && !isPaused
}

/**
 * A command that bypasses the HTTP API can store an invalid spec. It is shown as a placeholder, because
 * otherwise every list that contains the job would fail.
 */
function replaceIfInvalid(spec: JobSpec): JobSpec {
  if (jobInfo.shape.spec.safeParse(spec).success) return spec
  return { description: 'This job is not valid. Replace or delete it' }
}
