// The attempts of a run. Each is an effect: one node performs it, and `attemptEnded` receives its outcome
// exactly once.
//
//   beginAttempt --> waits for a node --> running --> attemptEnded --> the run ends
//        ^                  |                               |
//        |                  '--> giveUp                     |
//        '------------------ next attempt ------------------'
//
// If the job's lock is busy, the attempt leaves its node again. The run then waits in the effect `awaitLock`,
// which takes no place. After that, the same attempt waits for a node again (../runner/locks.ts).

import type { AttemptInfo, RunStatus } from '@quorate/client'
import type { Context, EffectOutcome } from '@quorate/core'
import { end } from './history.ts'
import { labelsOf, nodesFor } from './nodes.ts'
import { addOutput } from './output.ts'
import { obstacleTo, policyOf, retryAfterMs } from './policy.ts'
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

const messageLengthMax = 1_000

const timerOf = ({ id }: Run): string => `run ${id}`

/** Returns the key of a run's effect. Operators read it when they drain a node. */
export const effectOf = ({ id, job }: Run): string => `run ${id} of ${job}`

/**
 * Starts the first attempt of a run, after a random time up to the `delay` of its job. If a person has
 * started the run, it starts immediately.
 */
export function launch(state: Draft, ctx: Context, run: Run): void {
  const { delayMs } = policyOf((jobOf(state, run) as Job).spec)
  const afterMs = run.cause.type === 'person' ? 0 : Math.floor(ctx.random() * delayMs)
  if (afterMs === 0) attempt(state, ctx, run)
  else attemptLater(state, ctx, run, afterMs)
}

function attemptLater(state: Draft, ctx: Context, run: Run, afterMs: number): void {
  saveRun(state, { ...run, status: 'waiting', nextAttemptMs: ctx.timeOfDay + afterMs })
  ctx.schedule(timerOf(run), { afterMs }, 'beginAttempt', run.id)
}

export const beginAttempt = (state: Draft, id: number, ctx: Context): void =>
  attempt(state, ctx, state.runs.get(runKey(id)) as Run)

function attempt(state: Draft, ctx: Context, run: Run): void {
  const job = jobOf(state, run) as Job
  // The job may have been paused since the run was due.
  const obstacle = run.startedMs === null ? obstacleTo(job, run.cause, ctx.timeOfDay) : null
  if (obstacle === null) startEffect(state, ctx, { ...run, attempt: run.attempt + 1 }, 'attempt')
  else end(state, ctx, run, { status: 'skipped', message: obstacle })
}

/**
 * @param preferred the node that gets the effect if it has room. It comes from a result, so it may be forged
 */
function startEffect(
  state: Draft,
  ctx: Context,
  run: Run,
  effect: 'attempt' | 'awaitLock',
  preferred?: unknown,
): void {
  const { id, job, dueMs, cause, target, attempt, tried } = run
  const { spec } = jobOf(state, run) as Job
  const avoid =
    typeof preferred === 'number' ? nodesFor(state, spec).filter((node) => node !== preferred) : tried
  const input: AttemptInput = { run: id, job, spec, dueMs, cause, target, attempt, avoid }
  ctx.start(effectOf(run), effect, input)
  // If the run has waited for its lock, or its attempt was lost before it started, the deadline still
  // applies.
  const giveUpAt = run.giveUpAt ?? ctx.now + policyOf(spec).beginWithinMs
  saveRun(state, {
    ...run,
    status: 'waiting',
    nextAttemptMs: null,
    giveUpAt,
    message:
      effect === 'attempt'
        ? `Starts as soon as it gets ${needsOf(spec, run)}`
        : `Waits for the lock '${spec.lock}'`,
  })
  ctx.schedule(timerOf(run), { afterMs: Math.max(0, giveUpAt - ctx.now) }, 'giveUp', id)
}

const needsOf = (spec: Job['spec'], { target }: Run): string =>
  `a free node with the labels ${labelsOf(spec, target).join(', ')}${spec.lock === undefined ? '' : ` and the lock '${spec.lock}'`}`

/** Ends a run that no node has started in time. */
export function giveUp(state: Draft, id: number, ctx: Context): void {
  const run = state.runs.get(runKey(id)) as Run
  const message = `Could not start in time: it needs ${needsOf((jobOf(state, run) as Job).spec, run)}`
  const hasBegun = run.startedMs !== null || run.failures > 0
  stop(state, ctx, run, { status: hasBegun ? 'failed' : 'missed', message })
}

/** A runner's report that it starts an attempt. */
export interface StartedAttempt extends Pick<Run, 'attempt' | 'token'> {
  readonly run: number
}

/** Returns whether the attempt may start. It may not if the run was stopped, or given to another node. */
export function noteBegun(state: Draft, { run: id, attempt, token }: StartedAttempt, ctx: Context): boolean {
  const run = state.runs.get(runKey(id))
  const isExpected =
    run !== undefined &&
    isOpen(run) &&
    run.stopAs === null &&
    run.nextAttemptMs === null &&
    run.attempt === attempt
  if (!isExpected || !Number.isSafeInteger(token)) return false
  // The runner repeats a report whose response was lost.
  if (run.status === 'running') return run.token === token
  // The job may have been paused or may have expired while the run waited for a node or a lock.
  const obstacle =
    run.startedMs === null ? obstacleTo(jobOf(state, run) as Job, run.cause, ctx.timeOfDay) : null
  if (obstacle !== null) {
    stop(state, ctx, run, { status: 'skipped', message: obstacle })
    return false
  }
  const node = ctx.origin?.nodeid ?? null
  const tried = node === null ? run.tried : [...run.tried.filter((other) => other !== node), node]
  const startedMs = ctx.timeOfDay
  saveRun(state, {
    ...run,
    status: 'running',
    message: '',
    node,
    tried,
    token,
    startedMs,
    exitCode: null,
    giveUpAt: null,
  })
  ctx.cancel(timerOf(run))
  return true
}

/** Receives the outcome of an attempt. */
export function attemptEnded(
  state: Draft,
  { run: id, spec }: AttemptInput,
  outcome: EffectOutcome<AttemptResult>,
  ctx: Context,
): void {
  if (outcome.status === 'done') {
    addOutput(state, ctx, id, textOf(outcome.result?.output), outcome.result?.omitted)
  }
  const run = state.runs.get(runKey(id)) as Run
  ctx.cancel(timerOf(run))
  const ending = endingOf(outcome)
  const awaitsLockOn = outcome.status === 'done' ? outcome.result?.awaitsLockOn : undefined
  if (ending.status === 'succeeded') end(state, ctx, run, ending)
  else if (run.stopAs !== null) stopped(state, ctx, run, ending)
  else if (awaitsLockOn !== undefined && run.status === 'waiting' && spec.lock !== undefined) {
    startEffect(state, ctx, run, 'awaitLock', awaitsLockOn)
  } else {
    retryOrEnd(state, ctx, run, ending)
  }
}

/**
 * Receives the outcome of a wait for a lock. After a failure too, the attempt finds out whether it can get
 * the lock.
 */
export function lockAwaited(
  state: Draft,
  { run: id }: AttemptInput,
  outcome: EffectOutcome<LockTurn>,
  ctx: Context,
): void {
  const run = state.runs.get(runKey(id)) as Run
  if (run.stopAs !== null) stopped(state, ctx, run, {})
  else startEffect(state, ctx, run, 'attempt', outcome.status === 'done' ? outcome.result?.keptOn : null)
}

/** Completes `stop`, once the effect of the run has ended. */
function stopped(state: Draft, ctx: Context, run: Run, ending: Partial<Ending>): void {
  if (run.stopAs === 'waiting') attemptLater(state, ctx, { ...run, stopAs: null, giveUpAt: null }, 0)
  else end(state, ctx, run, { ...ending, status: run.stopAs as RunStatus, message: run.message })
}

function retryOrEnd(state: Draft, ctx: Context, before: Run, ending: Ending): void {
  const isLost = ending.status === 'lost'
  const run = {
    ...before,
    failures: before.failures + Number(!isLost),
    losses: before.losses + Number(isLost && before.status === 'running'),
    giveUpAt: isLost ? before.giveUpAt : null,
  }
  const afterMs = retryAfterMs(policyOf((jobOf(state, run) as Job).spec), run, isLost)
  if (afterMs === null) end(state, ctx, run, ending)
  else attemptLater(state, ctx, { ...run, ...ending, retried: noteRetry(run, ending, ctx) }, afterMs)
}

/** A run keeps the records of this many attempts before its last one, each with a shortened message. */
const retriedMax = 10
const retriedMessageLengthMax = 200

function noteRetry(run: Run, ending: Ending, { timeOfDay }: Context): Run['retried'] {
  if (run.status !== 'running') return run.retried
  const message = ending.message.slice(0, retriedMessageLengthMax)
  // The time of day may have been set back.
  const endedMs = Math.max(timeOfDay, run.startedMs ?? 0)
  return listAttempts({ ...run, ...ending, message, endedMs }).slice(-retriedMax)
}

/** Returns the last attempts of a run that have started on a node, the oldest first. */
export function listAttempts(run: Run): AttemptInfo[] {
  const { retried, attempt, node, token, startedMs, endedMs, status, message, exitCode } = run
  const before = retried.at(-1)
  if (startedMs === null || before?.token === token) return [...retried]
  const output = { start: before?.output.end ?? 0, end: run.output.end }
  return [...retried, { attempt, node, token, startedMs, endedMs, status, message, exitCode, output }]
}

/** Results in the log can be forged, so each of their parts may have any type. */
const textOf = (part: unknown): string => (typeof part === 'string' ? part : '')

function endingOf(outcome: EffectOutcome<Partial<AttemptResult> | null>): Ending {
  if (outcome.status === 'lost') return { status: 'lost', message: 'Its node was lost or restarted' }
  if (outcome.status === 'timed-out' || outcome.status === 'stopped') {
    return { status: outcome.status, message: '' }
  }
  if (outcome.status === 'failed') {
    return { status: 'failed', message: outcome.error.slice(0, messageLengthMax) }
  }
  const { ok, exitCode, message, isTimeout, isLost } = outcome.result ?? {}
  const failure = isLost === true ? 'lost' : isTimeout === true ? 'timed-out' : 'failed'
  return {
    status: ok === true ? 'succeeded' : failure,
    message: textOf(message).slice(0, messageLengthMax),
    exitCode: Number.isSafeInteger(exitCode) ? (exitCode as number) : null,
  }
}

/** Whether a run has an open attempt, which may still wait for a node. */
const isAttempted = ({ attempt, nextAttemptMs }: Run): boolean => attempt > 0 && nextAttemptMs === null

/** Ends a run. If it has an open attempt, the run ends once that attempt has been stopped. */
export function stop(state: Draft, ctx: Context, run: Run, ending: Ending): void {
  ctx.cancel(timerOf(run))
  if (!isAttempted(run)) end(state, ctx, run, ending)
  else if (run.stopAs === null || run.stopAs === 'waiting') {
    saveRun(state, { ...run, stopAs: ending.status, message: ending.message })
    ctx.stop(effectOf(run))
  }
}

/**
 * Replaces the attempt of each run that waits for a node or a lock. The new attempt has the job's new spec.
 */
export function restartWaiting(state: Draft, ctx: Context, job: string): void {
  for (const run of openRuns(state, job)) {
    if (run.status === 'waiting' && isAttempted(run)) {
      stop(state, ctx, run, { status: 'waiting', message: '' })
    }
  }
}
