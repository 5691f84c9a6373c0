// The replicated machine of the jobs, with all its commands and timers. It decides when runs start, and what
// follows when they end. The runner of each node performs the attempts (../runner).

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
  noteBegun,
  type StartedAttempt,
  stop,
} from './attempts.ts'
import { overdue } from './dependents.ts'
import { clientName, due, type PauseInput, put, remove, run, setPaused, startAfter } from './jobs.ts'
import { announce, labelsOf, noteMembers, resumeRestored } from './nodes.ts'
import { addOutput } from './output.ts'
import { reject, rejections } from './rejections.ts'
import { startNext, startNextFor } from './runs.ts'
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

export interface ReportInput {
  /**
   * Attempts that are about to start. The runner starts them only after the response, so that the history
   * contains every attempt that has started.
   */
  readonly begun: readonly StartedAttempt[]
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
  /** Runs of jobs that start with none of these prefixes count as unknown. Default: all runs are known. */
  readonly prefixes?: readonly string[]
}

const placement = {
  labels: ({ spec, target }: AttemptInput) => labelsOf(spec, target),
  avoid: ({ avoid }: AttemptInput) => avoid,
}

export const jobs = defineMachine({
  name: 'job-service',
  version: 1,
  settings,
  initial: initialState,
  rejections,
  limits: { timersMax, timersPerEntryMax },
  timers: { due, startAfter, startNext, startNextFor, beginAttempt, giveUp, overdue },
  effects: {
    attempt: {
      // The job's own policy decides about further attempts.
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
    put,
    remove,
    setPaused(state, input: PauseInput, ctx) {
      ctx.allowGrowth()
      setPaused(state, input, ctx)
    },
    run,
    announce,
    resumeRestored,

    stopRun(state, { run: id, by, prefixes = [''] }: StopInput, ctx) {
      const run = state.runs.get(runKey(id))
      if (run === undefined || !prefixes.some((prefix) => run.job.startsWith(prefix))) {
        reject('not-found', `There is no run ${id}`)
      }
      ctx.allowGrowth()
      if (isOpen(run)) stop(state, ctx, run, { status: 'stopped', message: `Stopped by ${clientName(by)}` })
    },

    /** Takes the reports of a node's runner. Returns the runs of `begun` whose attempts may start. */
    report(state, { begun, output }: ReportInput, ctx) {
      // If a forged list has no length, the sum is NaN. This condition rejects NaN, but `>` would accept it.
      if (!(begun.length + output.length <= reportPartsMax)) {
        reject('invalid', `A report can have at most ${reportPartsMax} parts`)
      }
      ctx.allowGrowth()
      const accepted = begun.filter((each) => noteBegun(state, each, ctx)).map(({ run }) => run)
      for (const { run: id, token, text, omitted } of output) {
        const run = state.runs.get(runKey(id))
        if (run?.token === token && typeof text === 'string') addOutput(state, ctx, id, text, omitted)
      }
      return { begun: accepted }
    },
  },
  onMembership: (state, change: MembershipChange, ctx) => noteMembers(state, change, ctx),
})

export type JobsReplica = Replica<typeof jobs>
