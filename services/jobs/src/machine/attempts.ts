// Takes a run through its attempts. Each attempt is an effect, which means that one node performs it and
// `attemptEnded` receives its outcome exactly once.
//
//   beginAttempt --> waits for a node --> running --> attemptEnded --> the run ends
//        ^                  |                               |
//        |                  '--> giveUp                     |
//        '------------------ next attempt ------------------'
//
// An attempt occupies one of its node's slots, so it returns immediately if the job's lock is busy. The run
// then waits in the `awaitLock` effect, which needs no slot, and afterwards the same attempt waits for a node
// again (see ../runner/locks.ts).
//
// Results arrive through the log and may be forged, so their fields are checked regardless of their types.

import type { AttemptInfo, JobSpec, RunStatus } from '@quorate/client'
import type { Context, EffectOutcome } from '@quorate/core'
import { endRun } from './history.ts'
import { storedLossMessage } from './losses.ts'
import { findCapableNodes, requiredLabels } from './nodes.ts'
import { addOutput } from './output.ts'
import { findObstacle, policyOf, retryDelayMs } from './policy.ts'
import {
  type AttemptInput,
  type AttemptResult,
  type Draft,
  type Ending,
  isOpen,
  type Job,
  jobOf,
  type LockTurn,
  openRuns,
  type Run,
  runKey,
  saveRun,
} from './state.ts'

/** A runner's report that it is about to start an attempt. */
export interface StartedAttempt extends Pick<Run, 'attempt' | 'token'> {
  readonly run: number
}

const messageLengthMax = 1_000

/** A run remembers this many attempts before its latest one, each with a shortened message. */
const retriedMax = 10
const retriedMessageLengthMax = 200

/** Returns the key of a run's only timer, which fires either `beginAttempt` or `giveUp`. */
const timerKey = ({ id }: Run): string => `run ${id}`

/** Returns the key of a run's effect, which operators see when they drain a node. */
export const effectKey = ({ id, job }: Run): string => `run ${id} of ${job}`

/**
 * Requests a run's first attempt after a random time of up to the job's `delay`, or immediately if a person
 * started the run.
 */
export function launchRun(state: Draft, ctx: Context, run: Run): void {
  const job = jobOf(state, run) as Job
  const { delayMs } = policyOf(job.spec)
  const afterMs = run.cause.type === 'person' ? 0 : Math.floor(ctx.random() * delayMs)

  if (afterMs === 0) {
    requestAttempt(state, ctx, run)
  } else {
    scheduleAttempt(state, ctx, run, afterMs)
  }
}

function scheduleAttempt(state: Draft, ctx: Context, run: Run, afterMs: number): void {
  saveRun(state, { ...run, status: 'waiting', nextAttemptMs: ctx.timeOfDay + afterMs })
  ctx.schedule(timerKey(run), { afterMs }, 'beginAttempt', run.id)
}

/** Timer handler: requests the attempt that `scheduleAttempt` postponed. */
export function beginAttempt(state: Draft, id: number, ctx: Context): void {
  const run = state.runs.get(runKey(id)) as Run
  requestAttempt(state, ctx, run)
}

/** Asks the group to assign the run's next attempt to a node, unless the run must be skipped. */
function requestAttempt(state: Draft, ctx: Context, run: Run): void {
  const skipReason = findSkipReason(state, ctx, run)
  if (skipReason !== null) {
    endRun(state, ctx, run, { status: 'skipped', message: skipReason })
    return
  }

  startEffect(state, ctx, { ...run, attempt: run.attempt + 1 }, 'attempt')
}

/**
 * Returns a reason if the job was paused or expired while the run was waiting, and `null` otherwise. A run
 * that has already started is never skipped, so it keeps its retries.
 */
function findSkipReason(state: Draft, ctx: Context, run: Run): string | null {
  if (run.startedMs !== null) return null
  return findObstacle(jobOf(state, run) as Job, run.cause, ctx.timeOfDay)
}

/**
 * Starts an effect for the run, along with the timer that gives up on it.
 *
 * @param preferredNode the node that gets the effect if it has a free slot. Ignored unless it is a number
 */
function startEffect(
  state: Draft,
  ctx: Context,
  run: Run,
  effect: 'attempt' | 'awaitLock',
  preferredNode?: unknown,
): void {
  const { id, job, dueMs, cause, target, attempt, tried } = run
  const { spec } = jobOf(state, run) as Job

  // A preference for one node is expressed by avoiding all the others.
  const avoid =
    typeof preferredNode === 'number'
      ? findCapableNodes(state, spec).filter((node) => node !== preferredNode)
      : tried
  const input: AttemptInput = { run: id, job, spec, dueMs, cause, target, attempt, avoid }
  ctx.start(effectKey(run), effect, input)

  // The original deadline applies after a wait for the lock, or if the attempt was lost before it started.
  const giveUpAt = run.giveUpAt ?? ctx.now + policyOf(spec).startWithinMs
  const message = describeWait(effect, spec, run)
  saveRun(state, { ...run, status: 'waiting', nextAttemptMs: null, giveUpAt, message })
  ctx.schedule(timerKey(run), { afterMs: Math.max(0, giveUpAt - ctx.now) }, 'giveUp', id)
}

function describeWait(effect: 'attempt' | 'awaitLock', spec: JobSpec, run: Run): string {
  if (effect === 'awaitLock') return `Waits for the lock '${spec.lock}'`
  return `Starts as soon as it gets ${describeNeeds(spec, run)}`
}

function describeNeeds(spec: JobSpec, { target }: Run): string {
  const freeNode = `a free node with the labels ${requiredLabels(spec, target).join(', ')}`
  if (spec.lock === undefined) return freeNode
  return `${freeNode} and the lock '${spec.lock}'`
}

/** Timer handler: stops a run whose current attempt no node started in time. */
export function giveUp(state: Draft, id: number, ctx: Context): void {
  const run = state.runs.get(runKey(id)) as Run
  const job = jobOf(state, run) as Job

  const message = `Could not start in time: it needs ${describeNeeds(job.spec, run)}`
  const wasAttempted = run.startedMs !== null || run.failures > 0
  stopRun(state, ctx, run, { status: wasAttempted ? 'failed' : 'missed', message })
}

/**
 * Marks a run as running on the node that reported the attempt. Returns false if that node must not go ahead,
 * because the run was stopped, skipped or given to another node.
 */
export function tryStartAttempt(
  state: Draft,
  { run: id, attempt, token }: StartedAttempt,
  ctx: Context,
): boolean {
  const run = state.runs.get(runKey(id))
  if (run === undefined || !expectsAttempt(run, attempt) || !Number.isSafeInteger(token)) return false

  // The runner repeats a report whose response was lost.
  if (run.status === 'running') return run.token === token

  const skipReason = findSkipReason(state, ctx, run)
  if (skipReason !== null) {
    stopRun(state, ctx, run, { status: 'skipped', message: skipReason })
    return false
  }

  const node = ctx.origin?.nodeid ?? null
  const tried = node === null ? run.tried : moveToEnd(run.tried, node)
  saveRun(state, {
    ...run,
    status: 'running',
    message: '',
    node,
    tried,
    token,
    startedMs: ctx.timeOfDay,
    exitCode: null,
    giveUpAt: null,
  })
  ctx.cancel(timerKey(run))
  return true
}

function expectsAttempt(run: Run, attempt: number): boolean {
  return isOpen(run) && run.stopAs === null && run.nextAttemptMs === null && run.attempt === attempt
}

function moveToEnd(nodes: readonly number[], node: number): number[] {
  return [...nodes.filter((other) => other !== node), node]
}

/** Handles the outcome of an `attempt` effect. A success counts even if the run was being stopped. */
export function attemptEnded(
  state: Draft,
  { run: id, spec }: AttemptInput,
  outcome: EffectOutcome<AttemptResult>,
  ctx: Context,
): void {
  // Adding output replaces the run's record, so it must happen before the record is read.
  const result = outcome.status === 'done' ? outcome.result : undefined
  addOutput(state, ctx, id, stringOrEmpty(result?.output), result?.omitted)

  const run = state.runs.get(runKey(id)) as Run
  ctx.cancel(timerKey(run))

  const ending = parseOutcome(outcome)
  const wasLockBusy =
    result?.awaitsLockOn !== undefined && run.status === 'waiting' && spec.lock !== undefined

  if (ending.status === 'succeeded') {
    endRun(state, ctx, run, ending)
  } else if (run.stopAs !== null) {
    completeStop(state, ctx, run, ending)
  } else if (wasLockBusy) {
    startEffect(state, ctx, run, 'awaitLock', result.awaitsLockOn)
  } else {
    retryOrEnd(state, ctx, run, ending)
  }
}

/**
 * Handles the outcome of an `awaitLock` effect. The attempt resumes even if the wait failed, and then finds
 * out for itself whether it can get the lock.
 */
export function lockAwaited(
  state: Draft,
  { run: id }: AttemptInput,
  outcome: EffectOutcome<LockTurn>,
  ctx: Context,
): void {
  const run = state.runs.get(runKey(id)) as Run
  if (run.stopAs !== null) {
    completeStop(state, ctx, run, {})
    return
  }

  const nodeWithLock = outcome.status === 'done' ? outcome.result?.keptOn : null
  startEffect(state, ctx, run, 'attempt', nodeWithLock)
}

/** Counts a failed or lost attempt, and schedules another one if the job's policy allows it. */
function retryOrEnd(state: Draft, ctx: Context, oldRun: Run, ending: Ending): void {
  const run = ending.status === 'lost' ? countLoss(oldRun) : countFailure(oldRun)
  const job = jobOf(state, run) as Job

  const afterMs = retryDelayMs(policyOf(job.spec), run, ending)
  if (afterMs === null) {
    endRun(state, ctx, run, ending)
    return
  }

  const retried = listRetriedAttempts(run, ending, ctx)
  scheduleAttempt(state, ctx, { ...run, ...ending, retried }, afterMs)
}

function countFailure(run: Run): Run {
  return { ...run, failures: run.failures + 1, giveUpAt: null }
}

/** An attempt that was lost before it started does not count. */
function countLoss(run: Run): Run {
  return run.status === 'running' ? { ...run, losses: run.losses + 1 } : run
}

/** Returns the new value of `run.retried`, which includes the attempt that just ended if it had started. */
function listRetriedAttempts(run: Run, ending: Ending, { timeOfDay }: Context): Run['retried'] {
  if (run.status !== 'running') return run.retried

  // The clocks may have been set back since the attempt started.
  const endedMs = Math.max(timeOfDay, run.startedMs ?? 0)
  const message = ending.message.slice(0, retriedMessageLengthMax)
  return listAttempts({ ...run, ...ending, message, endedMs }).slice(-retriedMax)
}

/** Returns a run's most recent attempts that started on a node, oldest first. */
export function listAttempts(run: Run): AttemptInfo[] {
  const { retried, attempt, node, token, startedMs, endedMs, status, message, exitCode } = run
  const previous = retried.at(-1)
  const isAlreadyListed = previous?.token === token
  if (startedMs === null || isAlreadyListed) return [...retried]

  const output = { start: previous?.output.end ?? 0, end: run.output.end }
  return [...retried, { attempt, node, token, startedMs, endedMs, status, message, exitCode, output }]
}

function parseOutcome(outcome: EffectOutcome<Partial<AttemptResult> | null>): Ending {
  switch (outcome.status) {
    case 'lost':
      return { status: 'lost', message: storedLossMessage }
    case 'timed-out':
    case 'stopped':
      return { status: outcome.status, message: '' }
    case 'failed':
      return { status: 'failed', message: outcome.error.slice(0, messageLengthMax) }
    default:
      return parseResult(outcome.result ?? {})
  }
}

function parseResult(result: Partial<AttemptResult>): Ending {
  return {
    status: parseStatus(result),
    message: stringOrEmpty(result.message).slice(0, messageLengthMax),
    exitCode: Number.isSafeInteger(result.exitCode) ? (result.exitCode as number) : null,
  }
}

function parseStatus({ ok, isLost, isTimeout }: Partial<AttemptResult>): RunStatus {
  if (ok === true) return 'succeeded'
  if (isLost === true) return 'lost'
  if (isTimeout === true) return 'timed-out'
  return 'failed'
}

function stringOrEmpty(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

/** Returns whether the run has an attempt that is running, or waiting for a node or a lock. */
function hasOpenAttempt({ attempt, nextAttemptMs }: Run): boolean {
  return attempt > 0 && nextAttemptMs === null
}

/**
 * Stops a run. If it has an open attempt, this only records the request in `stopAs`, and `completeStop` acts
 * on it once the effect has ended.
 */
export function stopRun(state: Draft, ctx: Context, run: Run, ending: Ending): void {
  ctx.cancel(timerKey(run))
  if (!hasOpenAttempt(run)) {
    endRun(state, ctx, run, ending)
    return
  }

  // The first request wins, unless it merely asked for a restart.
  if (run.stopAs === null || run.stopAs === 'waiting') {
    saveRun(state, { ...run, stopAs: ending.status, message: ending.message })
    ctx.stop(effectKey(run))
  }
}

function completeStop(state: Draft, ctx: Context, run: Run, ending: Partial<Ending>): void {
  const isRestart = run.stopAs === 'waiting'
  if (isRestart) {
    scheduleAttempt(state, ctx, { ...run, stopAs: null, giveUpAt: null }, 0)
  } else {
    endRun(state, ctx, run, { ...ending, status: run.stopAs as RunStatus, message: run.message })
  }
}

/** Restarts the job's runs that are waiting for a node or a lock, so that they pick up its new spec. */
export function restartWaiting(state: Draft, ctx: Context, jobName: string): void {
  for (const run of openRuns(state, jobName)) {
    if (run.status === 'waiting' && hasOpenAttempt(run)) {
      stopRun(state, ctx, run, { status: 'waiting', message: '' })
    }
  }
}
