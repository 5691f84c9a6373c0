// Maintains the history, which holds a record for every run, including those that were skipped or missed. A
// run is open from `createRun` until `endRun`. Old records are pruned a few at a time, whenever a run ends.

import type { RunStatus } from '@quorate/client'
import type { Context } from '@quorate/core'
import { type EndEvent, recordEvent } from './dependents.ts'
import { dropOutput } from './output.ts'
import { isLastTime, policyOf } from './policy.ts'
import { charge, remainingShare } from './shares.ts'
import { type Draft, type Ending, isOpen, type Job, jobOf, type Run, runKey, saveRun } from './state.ts'

/** Says when and why a run is due, which node it is bound to, and which account it is charged to. */
export type RunTrigger = Pick<Run, 'dueMs' | 'untilMs' | 'cause' | 'target' | 'account'>

/** Maximum number of records that are deleted at a time for their age, or to enforce a quota. */
const pruneBatchSize = 10

/** The event that a run's final status causes. Skipped and stopped runs cause none. */
const eventByStatus: { readonly [Status in RunStatus]?: EndEvent } = {
  succeeded: 'success',
  failed: 'failure',
  'timed-out': 'failure',
  lost: 'failure',
  missed: 'failure',
}

export function isFailure({ status }: Pick<Run, 'status'>): boolean {
  return eventByStatus[status] === 'failure'
}

/** Allocates an id for a new run and counts the run as open. The caller must store the returned record. */
export function createRun(state: Draft, { name }: Job, trigger: RunTrigger): Run {
  state.lastRun += 1
  state.openRuns += 1
  charge(state, trigger.account, 'openRuns', 1)

  return {
    id: state.lastRun,
    job: name,
    ...trigger,
    status: 'waiting',
    message: '',
    node: trigger.target,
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
 * Records that a run did not start, and returns the id of its record. Consecutive runs that are skipped for
 * the same reason are merged into one record, so that they do not push the real runs out of the history.
 */
export function recordNotStarted(
  state: Draft,
  ctx: Context,
  job: Job,
  trigger: RunTrigger,
  ending: Ending,
): number {
  const lastRun = findLastRun(state, job, trigger.target)
  const status = decideStatus(job, trigger, ending, ctx)

  const canMerge = lastRun?.status === 'skipped' && status === 'skipped' && lastRun.message === ending.message
  if (canMerge) {
    const untilMs = Math.max(lastRun.untilMs ?? lastRun.dueMs, trigger.untilMs ?? trigger.dueMs)
    saveRun(state, { ...lastRun, untilMs, ...endTimes(job, ctx.timeOfDay) })
    return lastRun.id
  }

  const run = createRun(state, job, trigger)
  endRun(state, ctx, run, ending)
  return run.id
}

/**
 * Returns a run's final status. A skipped run triggers no alert, because the next run makes up for it. If
 * there will be no next run, it counts as missed instead.
 */
function decideStatus(job: Job, trigger: RunTrigger, { status }: Ending, ctx: Context): RunStatus {
  if (status === 'skipped' && isLastTime(job, trigger, ctx)) return 'missed'
  return status
}

function findLastRun({ runs }: Draft, { name }: Job, target: number | null): Run | undefined {
  for (const [, run] of runs.where('job', name, { reverse: true })) {
    if (run.target === target) return run
  }
  return undefined
}

/** Ends a run and wakes the runs that are queued behind it. A run whose job was deleted leaves no record. */
export function endRun(state: Draft, ctx: Context, run: Run, ending: Ending): void {
  state.openRuns -= 1
  charge(state, run.account, 'openRuns', -1)
  charge(state, run.account, 'endedRuns', 1)

  const job = jobOf(state, run)
  if (job === undefined || run.isJobDeleted) {
    deleteRun(state, run)
  } else {
    recordEnding(state, ctx, job, run, ending)
  }

  wakeQueuedRuns(state, ctx, run)
}

/**
 * Schedules the launch of queued runs that have the same job or account. Launching them directly could
 * overflow the stack, if a long queue consists of runs that end immediately.
 */
function wakeQueuedRuns({ runs }: Draft, ctx: Context, { job, account }: Run): void {
  const [nextForJob] = runs.where('queued', job)
  if (nextForJob !== undefined) ctx.schedule(`next ${job}`, { afterMs: 0 }, 'startNext', job)

  if (account === null) return

  const [nextForAccount] = runs.where('queuedFor', account)
  if (nextForAccount !== undefined) ctx.schedule(`share ${account}`, { afterMs: 0 }, 'startNextFor', account)
}

function recordEnding(state: Draft, ctx: Context, job: Job, run: Run, ending: Ending): void {
  // The clocks may have been set back since the run started.
  const endedMs = Math.max(ctx.timeOfDay, run.startedMs ?? 0)
  const status = decideStatus(job, run, ending, ctx)
  const endedRun: Run = {
    ...run,
    ...ending,
    ...endTimes(job, endedMs),
    status,
    nextAttemptMs: null,
    stopAs: null,
  }
  saveRun(state, endedRun)

  const event = findEvent(state, endedRun)
  if (event !== null) recordEvent(state, ctx, job, { on: event, run: run.id, message: endedRun.message })

  pruneHistory(state, ctx, job, endedRun)
}

function endTimes({ spec }: Job, endedMs: number): Pick<Run, 'endedMs' | 'keepUntilMs'> {
  return { endedMs, keepUntilMs: endedMs + policyOf(spec).keepForMs }
}

/**
 * Returns the event that the end of a run causes, if any. A job with `nodes: every` emits `success` only once
 * it has succeeded on all nodes.
 */
function findEvent({ runs }: Draft, { job, status, target, dueMs }: Run): EndEvent | null {
  const event = eventByStatus[status] ?? null
  if (event !== 'success' || target === null) return event

  const siblings = [...runs.where('job', job)].filter(
    ([, run]) => run.target !== null && coversDueTime(run, dueMs),
  )
  return siblings.every(([, run]) => run.status === 'succeeded') ? event : null
}

function coversDueTime(run: Run, dueMs: number): boolean {
  return run.dueMs <= dueMs && dueMs <= (run.untilMs ?? run.dueMs)
}

/**
 * Applies the retention limits after `endedRun` was added to the history. That run is kept even if it is the
 * oldest of its job or account, because clients may be waiting for its result.
 */
function pruneHistory(state: Draft, ctx: Context, job: Job, endedRun: Run): void {
  const previousCount = countEndedRuns(state) - 1

  pruneJob(state, endedRun, policyOf(job.spec).keepRuns)
  pruneExpired(state, endedRun.endedMs as number)
  pruneAccount(state, ctx, endedRun)
  deleteExcessRuns(state, state.settings.endedRunsMax)

  // A scheduled run cannot be rejected when memory is full, so its record replaces the oldest one instead.
  if (ctx.isMemoryFull) deleteExcessRuns(state, Math.max(previousCount, state.jobs.size))
}

/** Enforces `keepRuns` per target node. Failures count separately, so that successes do not displace them. */
function pruneJob(state: Draft, endedRun: Run, keepRuns: number): void {
  let count = 1 // for `endedRun` itself

  for (const [, run] of state.runs.where('job', endedRun.job, { reverse: true })) {
    if (run.id === endedRun.id || isOpen(run)) continue
    if (run.target !== endedRun.target || isFailure(run) !== isFailure(endedRun)) continue

    count += 1
    if (count > keepRuns) deleteRun(state, run)
  }
}

/** Deletes a batch of runs, from any job, that have outlived their `keepFor`. */
function pruneExpired(state: Draft, nowMs: number): void {
  for (const [, run] of state.runs.whereRange('keepUntilMs', { below: nowMs, limit: pruneBatchSize })) {
    deleteRun(state, run)
  }
}

/** Deletes the oldest runs of an account that exceeds its share, so that other clients keep theirs. */
function pruneAccount(state: Draft, ctx: Context, endedRun: Run): void {
  const { account } = endedRun
  if (account === null) return

  for (const [, run] of state.runs.where('endedFor', account, { limit: pruneBatchSize })) {
    if (remainingShare(state, account, 'endedRuns', ctx) >= 0) break
    if (run.id !== endedRun.id) deleteRun(state, run)
  }
}

/** Deletes a batch of the oldest ended runs if there are more than `max`. */
export function deleteExcessRuns(state: Draft, max: number): void {
  const excess = countEndedRuns(state) - max
  if (excess <= 0) return

  for (const [, run] of state.runs.whereRange('endedMs', { limit: Math.min(excess, pruneBatchSize) })) {
    deleteRun(state, run)
  }
}

function countEndedRuns(state: Draft): number {
  return state.runs.size - state.openRuns
}

/** Deletes an ended run together with its output. */
export function deleteRun(state: Draft, run: Run): void {
  dropOutput(state, run)
  charge(state, run.account, 'endedRuns', -1)
  state.runs.delete(runKey(run.id))
}
