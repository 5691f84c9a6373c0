// Jobs as clients see them.

import type { JobDetails, JobInfo, JobSpec } from '@quorate/client'
import { findMissingCause } from '../machine/dependents.ts'
import { nodesFor } from '../machine/nodes.ts'
import type { Job } from '../machine/state.ts'
import type { JobsNode } from './define.ts'
import { findLastRuns } from './last-runs.ts'
import { timesOf } from './next-times.ts'
import { type JobState, jobInfo } from './schemas.ts'

/**
 * Returns the spec, or a replacement if it is invalid. Commands that bypass the HTTP interface can store an
 * invalid spec. Without the replacement, each list that contains the job would fail.
 */
const readable = (spec: JobSpec): JobSpec =>
  jobInfo.shape.spec.safeParse(spec).success
    ? spec
    : { description: 'This job is not valid. Replace or delete it' }

const nextMax = 10

export function infoOf({ replica, state }: JobsNode, job: Job): JobInfo {
  return {
    ...job,
    spec: readable(job.spec),
    nextMs: timesOf(replica, job).next().value ?? null,
    ...findLastRuns(state, job),
    running: [...state.runs.where('open', job.name)].length,
    nodes: nodesFor(state, job.spec),
    missingCause: findMissingCause(state, job.spec),
    isOverdue: job.isOverdue && !job.isPaused,
  }
}

export function detailsOf(node: JobsNode, job: Job): JobDetails {
  const next: number[] = []
  for (const timeMs of timesOf(node.replica, job)) if (next.push(timeMs) === nextMax) break
  const runs = [...node.state.runs.where('job', job.name, { reverse: true })].map(([, run]) => run)
  return { ...infoOf(node, job), next, runs }
}

/** Whether a job is in the state `wanted`. */
export function isIn(
  wanted: JobState,
  { name, isBroken, isOverdue, isPaused }: Job,
  { state }: JobsNode,
): boolean {
  if (wanted === 'paused') return isPaused
  if (wanted === 'overdue') return isOverdue && !isPaused
  if (wanted === 'failed') return isBroken
  return !state.runs.where('open', name, { limit: 1 }).next().done
}
