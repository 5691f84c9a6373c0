// The records of runs: how a run ends, what follows from it, and how long its record is kept.

import type { RunStatus } from '@quorate/client'
import type { Context } from '@quorate/core'
import { type EndEvent, noteEvent } from './dependents.ts'
import { dropOutput } from './output.ts'
import { isLastTime, policyOf } from './policy.ts'
import { charge, roomOf } from './shares.ts'
import { type Draft, type Ending, isOpen, type Job, jobOf, type Run, runKey, saveRun } from './state.ts'

/** Why and when a run is due, on which node, and to whose share it counts. */
export type Occasion = Pick<Run, 'dueMs' | 'untilMs' | 'cause' | 'target' | 'account'>

/** Returns the record of a new run, which is not stored yet. */
export function newRun(state: Draft, { name }: Job, occasion: Occasion): Run {
  state.lastRun += 1
  state.openRuns += 1
  charge(state, occasion.account, 'openRuns', 1)
  return {
    id: state.lastRun,
    job: name,
    ...occasion,
    status: 'waiting',
    message: '',
    node: occasion.target,
    tried: [],
    attempt: 0,
    retried: [],
    failures: 0,
    losses: 0,
    nextAttemptMs: null,
    giveUpAt: null,
    token: 0,
    startedMs: null,
    endedMs: null,
    exitCode: null,
    stopAs: null,
    isJobDeleted: false,
    output: { start: 0, end: 0 },
    keepUntilMs: null,
  }
}

/**
 * Records that a run does not start. Consecutive runs that are skipped for the same reason share one record.
 * Otherwise, such records would displace the real runs in the history.
 */
export function recordNotBegun(
  state: Draft,
  ctx: Context,
  job: Job,
  occasion: Occasion,
  ending: Ending,
): number {
  const last = lastRun(state, job, occasion.target)
  const status = decideStatus(job, occasion, ending, ctx)
  if (last?.status === 'skipped' && status === 'skipped' && last.message === ending.message) {
    const untilMs = Math.max(last.untilMs ?? last.dueMs, occasion.untilMs ?? occasion.dueMs)
    saveRun(state, { ...last, untilMs, ...endOf(job, ctx.timeOfDay) })
    return last.id
  }
  const run = newRun(state, job, occasion)
  end(state, ctx, run, ending)
  return run.id
}

/**
 * A skipped run starts no alert, because the next time makes up for it. Without a next time, the run is
 * missed.
 */
function decideStatus(job: Job, occasion: Occasion, { status }: Ending, ctx: Context): RunStatus {
  return status === 'skipped' && isLastTime(job, occasion, ctx) ? 'missed' : status
}

function lastRun({ runs }: Draft, { name }: Job, target: number | null): Run | undefined {
  for (const [, run] of runs.where('job', name, { reverse: true })) if (run.target === target) return run
  return undefined
}

/** Ends a run. If its job was deleted meanwhile, the record of the run is deleted, too. */
export function end(state: Draft, ctx: Context, run: Run, ending: Ending): void {
  const { account } = run
  state.openRuns -= 1
  charge(state, account, 'openRuns', -1)
  charge(state, account, 'endedRuns', 1)
  const job = jobOf(state, run)
  if (job === undefined || run.isJobDeleted) forget(state, run)
  else record(state, ctx, job, run, ending)
  const [queued] = state.runs.where('queued', run.job)
  // A timer starts the next run. With direct calls, a long queue of runs that end immediately would overflow
  // the stack.
  if (queued !== undefined) ctx.schedule(`next ${run.job}`, { afterMs: 0 }, 'startNext', run.job)
  const [waiting] = account === null ? [] : state.runs.where('queuedFor', account)
  if (waiting !== undefined) ctx.schedule(`share ${account}`, { afterMs: 0 }, 'startNextFor', account)
}

function record(state: Draft, ctx: Context, job: Job, run: Run, ending: Ending): void {
  // The time of day may have been set back.
  const endedMs = Math.max(ctx.timeOfDay, run.startedMs ?? 0)
  const status = decideStatus(job, run, ending, ctx)
  const ended: Run = { ...run, ...ending, ...endOf(job, endedMs), status, nextAttemptMs: null, stopAs: null }
  saveRun(state, ended)
  const event = eventOf(state, ended)
  if (event !== null) noteEvent(state, ctx, job, { on: event, run: run.id, message: ended.message })
  const endedBefore = state.runs.size - state.openRuns - 1
  forgetOld(state, ctx, ended, policyOf(job.spec).keepRuns)
  // Nothing rejects a scheduled run. So while the memory is full, its record replaces the oldest one.
  if (ctx.isMemoryFull) forgetExcess(state, Math.max(endedBefore, state.jobs.size))
}

const endOf = ({ spec }: Job, endedMs: number): Pick<Run, 'endedMs' | 'keepUntilMs'> => ({
  endedMs,
  keepUntilMs: endedMs + policyOf(spec).keepForMs,
})

const events: { readonly [Status in RunStatus]?: EndEvent } = {
  succeeded: 'success',
  failed: 'failure',
  'timed-out': 'failure',
  lost: 'failure',
  missed: 'failure',
}

/**
 * Returns the event that the end of a run causes. If the job runs on every node, `success` follows only when
 * the runs on all nodes have succeeded.
 */
function eventOf({ runs }: Draft, { job, status, target, dueMs }: Run): EndEvent | null {
  const event = events[status] ?? null
  if (event !== 'success' || target === null) return event
  const sameTime = [...runs.where('job', job)].filter(
    ([, run]) => run.target !== null && run.dueMs <= dueMs && dueMs <= (run.untilMs ?? run.dueMs),
  )
  return sameTime.every(([, run]) => run.status === 'succeeded') ? event : null
}

export const isFailure = ({ status }: Pick<Run, 'status'>): boolean => events[status] === 'failure'

/**
 * Deletes the oldest runs of a job beyond `keepRuns`, and a few runs of any job that were kept long enough.
 * Failures count separately, so that successes do not displace them. Keeps the run that has just ended, even
 * if it is the oldest, because clients may wait for its result.
 */
function forgetOld(state: Draft, ctx: Context, ended: Run, keepRuns: number): void {
  const { id, job, target, endedMs, account } = ended
  const isAlike = (run: Run): boolean => run.target === target && isFailure(run) === isFailure(ended)
  let kept = 1
  for (const [, run] of state.runs.where('job', job, { reverse: true })) {
    if (run.id !== id && !isOpen(run) && isAlike(run) && ++kept > keepRuns) forget(state, run)
  }
  for (const [, run] of state.runs.whereRange('keepUntilMs', { below: endedMs as number, limit: 10 })) {
    forget(state, run)
  }
  // A client that exceeds its share loses its own oldest runs, and not those of others.
  if (account !== null) {
    for (const [, run] of state.runs.where('endedFor', account, { limit: 10 })) {
      if (roomOf(state, account, 'endedRuns', ctx) >= 0) break
      if (run.id !== id) forget(state, run)
    }
  }
  forgetExcess(state, state.settings.endedRunsMax)
}

/** Deletes a few of the oldest runs if there are more than `max`. */
export function forgetExcess(state: Draft, max: number): void {
  const excess = state.runs.size - state.openRuns - max
  if (excess <= 0) return
  for (const [, run] of state.runs.whereRange('endedMs', { limit: Math.min(excess, 10) })) forget(state, run)
}

/** Deletes a run that has ended. */
export function forget(state: Draft, run: Run): void {
  dropOutput(state, run)
  charge(state, run.account, 'endedRuns', -1)
  state.runs.delete(runKey(run.id))
}
