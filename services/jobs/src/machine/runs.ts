// Starts runs: when a job is due, when a person starts a job, or after an event of another job.

import type { Context } from '@quorate/core'
import { launch, stop } from './attempts.ts'
import { newRun, type Occasion, recordNotBegun } from './history.ts'
import { labelsOf, targetsFor } from './nodes.ts'
import { isLastTime, obstacleTo, policyOf, whenBusy } from './policy.ts'
import { reject } from './rejections.ts'
import { mayLaunch, roomOf } from './shares.ts'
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

/**
 * Maximum total size of a job's open runs, in characters of JSON. Each of them has a copy of the spec in
 * memory.
 */
const openSizePerJobMax = 1_000_000
/** A job can have this many open runs even if its spec is large. */
const openRunsPerJobMin = 10

/**
 * Returns whether the job, or the group, has so many open runs that no other one can start.
 *
 * @param part the part of the job's limit that may be used
 */
export function isFull(state: Draft, { name, spec }: Job, part: number = 1): boolean {
  const { openRunsMax, openRunsPerJobMax } = state.settings
  if (state.openRuns >= openRunsMax) return true
  const fitting = Math.ceil(openSizePerJobMax / JSON.stringify(spec).length)
  // This share leaves room for other jobs. Without it, 50 jobs with `missed: all` could reach `openRunsMax`
  // after an outage.
  const share = Math.ceil((openRunsMax - state.openRuns) / 40)
  const limit = Math.ceil(part * Math.min(openRunsPerJobMax, Math.max(openRunsPerJobMin, fitting), share))
  return [...state.runs.where('open', name, { limit })].length === limit
}

/** Starts a job: once, or on each node that can run it. Returns the ids of the runs. */
export function startJob(state: Draft, ctx: Context, job: Job, occasion: Omit<Occasion, 'target'>): number[] {
  const isForEvery = job.spec.nodes === 'every'
  const targets = isForEvery ? chooseTargets(state, ctx, job, occasion) : [null]
  if (targets.length > 0) return targets.map((target) => startRun(state, ctx, job, { ...occasion, target }))
  const message = `No present node has all labels that the job needs: ${labelsOf(job.spec).join(', ')}`
  return [rejectRun(state, ctx, job, { ...occasion, target: null }, { status: 'missed', message })]
}

/**
 * Returns the nodes that get a run. A draining node that cannot get another one is left out, like a node that
 * is down. Otherwise, its skipped runs would keep dependent jobs from running, and its waiting runs would
 * fill the job.
 */
function chooseTargets(state: Draft, ctx: Context, job: Job, occasion: Omit<Occasion, 'target'>): number[] {
  const all = targetsFor(state, job.spec, ctx)
  const canWait = (target: number): boolean =>
    !isFull(state, job, 1 / 2) && decide(state, ctx, job, { ...occasion, target }) !== 'skip'
  const chosen = all.filter((target) => !ctx.isDraining(target) || canWait(target))
  // If no node is left, the history must still say why the time got no run.
  return chosen.length > 0 ? chosen : all
}

/** Decides about a new run, in view of the job's open runs. */
function decide(state: Draft, ctx: Context, job: Job, occasion: Occasion) {
  const policy = policyOf(job.spec)
  const hasRoom = [...runsBeside(state, job, occasion, policy.concurrency)].length < policy.concurrency
  if (hasRoom) return 'start'
  if (job.spec.overlap === undefined && isLastTime(job, occasion, ctx)) return 'wait'
  return whenBusy(policy, occasion, runsBeside(state, job, occasion), ctx.timeOfDay)
}

function startRun(state: Draft, ctx: Context, job: Job, occasion: Occasion): number {
  const decision = decide(state, ctx, job, occasion)
  const [first] = runsBeside(state, job, occasion, 1)
  const obstacle =
    obstacleTo(job, occasion.cause, ctx.timeOfDay) ??
    (isFull(state, job) || roomOf(state, occasion.account, 'openRuns', ctx) <= 0
      ? 'Too many runs have not ended. Stop some of them, or wait'
      : null) ??
    (ctx.isMemoryFull && first !== undefined && decision !== 'replace'
      ? 'The memory of the group is full, so a job gets only one run at a time'
      : null) ??
    (decision === 'skip'
      ? `Run ${first?.id} has not finished. Stop it, wait, or change the job's overlap`
      : null)
  if (obstacle !== null) return rejectRun(state, ctx, job, occasion, { status: 'skipped', message: obstacle })
  const others = decision === 'replace' ? [...runsBeside(state, job, occasion)] : []
  const run = newRun(state, job, occasion)
  if (decision === 'start' && mayLaunch(state, run.account)) launch(state, ctx, run)
  else saveRun(state, { ...run, message: 'Waits for earlier runs to finish' })
  for (const each of others) {
    stop(state, ctx, each, { status: 'stopped', message: `Replaced by run ${run.id}` })
  }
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
  for (const run of openRuns(state, name)) {
    if (shareNode(run, occasion)) {
      yield run
      if (++count === max) return
    }
  }
}

/** Records why a run does not start. If a person wants to start it, the command is rejected instead. */
function rejectRun(state: Draft, ctx: Context, job: Job, occasion: Occasion, ending: Ending): number {
  if (occasion.cause.type === 'person') reject('not-startable', ending.message)
  return recordNotBegun(state, ctx, job, occasion, ending)
}

/** Starts the queued runs of a job, as far as its `concurrency` and the shares of their clients permit. */
export function startNext(state: Draft, name: string, ctx: Context): void {
  const job = state.jobs.get(name)
  if (job === undefined) return
  const { concurrency } = policyOf(job.spec)
  const begun = [...openRuns(state, name)].filter((run) => !isQueued(run))
  for (const [, run] of state.runs.where('queued', name)) {
    if (
      begun.filter((other) => shareNode(run, other)).length < concurrency &&
      mayLaunch(state, run.account)
    ) {
      launch(state, ctx, run)
      begun.push(run)
    }
  }
}

/**
 * Starts the queued runs of an account, as far as its share permits. Jobs whose runs have waited longest come
 * first.
 */
export function startNextFor(state: Draft, account: string, ctx: Context): void {
  const tried = new Set<string>()
  for (const [, { job }] of state.runs.where('queuedFor', account)) {
    if (tried.has(job)) continue
    if (!mayLaunch(state, account)) return
    tried.add(job)
    startNext(state, job, ctx)
  }
}
