// Starts runs: when a job is due, when a person starts a job, or after an event of another job.

import type { Context } from '@quorate/core'
import { launch, stop } from './attempts.ts'
import { newRun, type Occasion, recordNotBegun } from './history.ts'
import { labelsOf, targetsFor } from './nodes.ts'
import { obstacleTo, policyOf, whenBusy } from './policy.ts'
import { reject } from './rejections.ts'
import {
  type Draft,
  type Ending,
  isQueued,
  type Job,
  openRuns,
  type Run,
  saveRun,
  shareNode,
} from './state.ts'

/** Highest number of runs that have not ended, for one job and for all jobs together. */
const openRunsPerJobMax = 1_000
const openRunsMax = 50_000
/** Highest total size of a job's open runs, in characters of JSON. Each of them has a copy of the spec in memory. */
const openSizePerJobMax = 1_000_000
/** A job can have this many open runs even if its spec is large. */
const openRunsPerJobMin = 10

/** Returns whether the job, or the group, has so many open runs that no other one can start. */
export function isFull(state: Draft, { name, spec }: Job): boolean {
  const fitting = Math.ceil(openSizePerJobMax / JSON.stringify(spec).length)
  // This share leaves room for other jobs. Without it, 50 jobs with `missed: all` could reach `openRunsMax` after an
  // outage.
  const share = Math.ceil((openRunsMax - state.openRuns) / 40)
  const limit = Math.min(openRunsPerJobMax, Math.max(openRunsPerJobMin, fitting), share)
  return state.openRuns >= openRunsMax || [...state.runs.where('open', name, { limit })].length === limit
}

/** Starts a job: once, or on each node that can run it. Returns the ids of the runs. */
export function startJob(state: Draft, ctx: Context, job: Job, occasion: Omit<Occasion, 'target'>): number[] {
  const isForEvery = job.spec.nodes === 'every'
  const targets = isForEvery ? targetsFor(state, job.spec, ctx) : [null]
  if (targets.length > 0) return targets.map((target) => startRun(state, ctx, job, { ...occasion, target }))
  const message = `No present node has all labels that the job needs: ${labelsOf(job.spec).join(', ')}`
  return [refuse(state, ctx, job, { ...occasion, target: null }, { status: 'missed', message })]
}

function startRun(state: Draft, ctx: Context, job: Job, occasion: Occasion): number {
  const { timeOfDay } = ctx
  const policy = policyOf(job.spec)
  const first = [...runsBeside(state, job, occasion, policy.concurrency)]
  const decision =
    first.length < policy.concurrency
      ? 'start'
      : whenBusy(policy, occasion, runsBeside(state, job, occasion), timeOfDay)
  const obstacle =
    obstacleTo(job, occasion.cause, timeOfDay) ??
    (isFull(state, job) ? 'Too many runs have not ended. Stop some of them, or wait' : null) ??
    (decision === 'skip'
      ? `Run ${first[0]?.id} has not ended. Stop it, wait, or change the job's overlap`
      : null)
  if (obstacle !== null) return refuse(state, ctx, job, occasion, { status: 'skipped', message: obstacle })
  const others = decision === 'replace' ? [...runsBeside(state, job, occasion)] : []
  const run = newRun(state, job, occasion)
  if (decision === 'start') launch(state, ctx, run)
  else saveRun(state, { ...run, message: 'Waits for earlier runs to end' })
  for (const each of others)
    stop(state, ctx, each, { status: 'stopped', message: `Replaced by run ${run.id}` })
  return run.id
}

/** Yields the first `max` open runs that can be on the same node as a new one. */
function* runsBeside(
  state: Draft,
  { name }: Job,
  occasion: Occasion,
  max = Number.POSITIVE_INFINITY,
): Iterable<Run> {
  let count = 0
  for (const run of openRuns(state, name))
    if (shareNode(run, occasion)) {
      yield run
      if (++count === max) return
    }
}

/** Records why a run does not begin. If a person wants to start it, the command is rejected instead. */
function refuse(state: Draft, ctx: Context, job: Job, occasion: Occasion, ending: Ending): number {
  if (occasion.cause.type === 'person') reject('not-startable', ending.message)
  return recordNotBegun(state, ctx, job, occasion, ending)
}

/** Begins the queued runs of a job, as far as its `concurrency` permits. */
export function startNext(state: Draft, name: string, ctx: Context): void {
  const job = state.jobs.get(name)
  if (job === undefined) return
  const { concurrency } = policyOf(job.spec)
  const begun = [...openRuns(state, name)].filter((run) => !isQueued(run))
  for (const [, run] of state.runs.where('queued', name))
    if (begun.filter((other) => shareNode(run, other)).length < concurrency) {
      launch(state, ctx, run)
      begun.push(run)
    }
}
