// The job service's replicated state machine, with all of its commands, timers and effects. It decides when
// runs start and what happens when they end, while the runner on each node (../runner) does the actual work.

import {
  type Context,
  defineMachine,
  type EffectOutcome,
  type MembershipChange,
  type Replica,
} from '@quorate/core'
import {
  attemptEnded,
  beginAttempt,
  giveUp,
  lockAwaited,
  type StartedAttempt,
  stopRun,
  tryStartAttempt,
} from './attempts.ts'
import { markOverdue } from './dependents.ts'
import { type PauseInput, putJob, removeJob, runJob, setPaused, truncateClientName } from './jobs.ts'
import { announce, recordMembership, requiredLabels, resumeRestored } from './nodes.ts'
import { addOutput } from './output.ts'
import { reject, rejections } from './rejections.ts'
import { startNext, startNextFor } from './runs.ts'
import { handleDueTime, startNextDependent } from './schedule.ts'
import { settings, timersMax } from './settings.ts'
import {
  type AttemptInput,
  type AttemptResult,
  type Draft,
  initialState,
  isOpen,
  type LockTurn,
  runKey,
} from './state.ts'

/**
 * Maximum number of timers that fire in one log entry. Many can be due at the same time, and a replica can do
 * nothing else while it applies an entry.
 */
const timersPerEntryMax = 500

/**
 * Maximum number of parts (items of `begun` and `output`) in a report: two for each attempt that a node can
 * perform at the same time.
 */
const reportPartsMax = 2_000

/** A batch of updates from a node's runner. */
export interface ReportInput {
  /**
   * Attempts that are about to start. The runner starts them only after the response, so that the history
   * contains every attempt that has started.
   */
  readonly begun: readonly StartedAttempt[]

  /** New output from running attempts. `omitted` counts the characters missing just before `text`. */
  readonly output: readonly {
    readonly run: number
    readonly token: number
    readonly text: string
    readonly omitted?: number
  }[]
}

export interface StopInput {
  readonly run: number

  /** Name of the client. */
  readonly by: string

  /** If set, the run is reported as not found unless its job's name starts with one of these prefixes. */
  readonly prefixes?: readonly string[]
}

/** Tells the group which nodes may perform a run's effects, and which of those it should avoid. */
const placement = {
  labels: ({ spec, target }: AttemptInput) => requiredLabels(spec, target),
  avoid: ({ avoid }: AttemptInput) => avoid,
}

export const jobs = defineMachine({
  name: 'job-service',
  version: 1,
  settings,
  initial: initialState,
  rejections,
  limits: { timersMax, timersPerEntryMax },

  timers: {
    due: handleDueTime,
    startAfter: startNextDependent,
    startNext,
    startNextFor,
    beginAttempt,
    giveUp,
    overdue: markOverdue,
  },

  effects: {
    attempt: {
      // Retries follow the job's own policy, so the effect itself is never retried.
      retry: { attempts: 1 },
      whenLost: 'fail',
      ...placement,
      done: (state: Draft, input: AttemptInput, outcome: EffectOutcome<AttemptResult>, ctx: Context) =>
        attemptEnded(state, input, outcome, ctx),
    },
    awaitLock: {
      // A run that has not started must not delay a drain.
      whenDraining: 'move',
      ...placement,
      done: (state: Draft, input: AttemptInput, outcome: EffectOutcome<LockTurn>, ctx: Context) =>
        lockAwaited(state, input, outcome, ctx),
    },
  },

  reducers: {
    put: putJob,
    remove: removeJob,

    setPaused(state, input: PauseInput, ctx) {
      ctx.allowGrowth()
      setPaused(state, input, ctx)
    },

    run: runJob,
    announce,
    resumeRestored,

    /** Stops a run at a client's request. Does nothing if the run has already ended. */
    stopRun(state, { run: id, by, prefixes = [''] }: StopInput, ctx) {
      const run = state.runs.get(runKey(id))
      const isVisible = run !== undefined && prefixes.some((prefix) => run.job.startsWith(prefix))
      if (!isVisible) reject('not-found', `There is no run ${id}`)

      ctx.allowGrowth()
      if (isOpen(run)) {
        stopRun(state, ctx, run, { status: 'stopped', message: `Stopped by ${truncateClientName(by)}` })
      }
    },

    /** Applies a runner's report, and returns the ids of the runs in `begun` whose attempts may go ahead. */
    report(state, { begun, output }: ReportInput, ctx) {
      // A forged list may have no length, which makes the sum NaN. Testing with `>` would let that through.
      const isWithinLimit = begun.length + output.length <= reportPartsMax
      if (!isWithinLimit) reject('invalid', `A report can have at most ${reportPartsMax} parts`)

      ctx.allowGrowth()

      const startedRuns: number[] = []
      begun.forEach((attempt) => {
        const hasStarted = tryStartAttempt(state, attempt, ctx)
        if (hasStarted) startedRuns.push(attempt.run)
      })

      for (const { run: id, token, text, omitted } of output) {
        const isLatestAttempt = state.runs.get(runKey(id))?.token === token
        if (isLatestAttempt && typeof text === 'string') addOutput(state, ctx, id, text, omitted)
      }

      return { begun: startedRuns }
    },
  },

  onMembership: (state, change: MembershipChange, ctx) => recordMembership(state, change, ctx),
})

export type JobsReplica = Replica<typeof jobs>
