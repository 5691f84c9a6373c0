// A job scheduler for a cluster. Each job has a cron expression, and runs on one node at a time. Failed runs
// are repeated, and the results are kept in a history.

import { defineMachine, type EffectOutcome, isCron, Table } from '@quorate/core'
import * as z from 'zod'

const job = z.object({
  name: z.string().min(1).max(100),
  cron: z.string().refine((cron) => isCron(cron), 'this is not a valid cron expression'),
  /** Command line for the shell. */
  command: z.string().min(1).max(1000),
})
export type Job = z.infer<typeof job>

/** A run that has ended. */
export interface Run {
  readonly job: string
  /** When the run was due, in milliseconds since 1970. */
  readonly dueAt: number
  readonly result: string
}

/** Number of runs that the history keeps. */
const historyMax = 1000

export const jobs = defineMachine({
  name: 'jobs',
  version: 1,
  initial: () => ({ jobs: new Table<Job>(), history: new Table<Run>() }),
  effects: {
    runJob: {
      timeoutMs: 3_600_000,
      retry: { attempts: 3, backoffMs: 1000 },
      done(state, { name, dueAt }: Job & { dueAt: number }, outcome: EffectOutcome<string>) {
        const result = outcome.status === 'done' ? outcome.result : outcome.status
        state.history.set(`${dueAt} ${name}`, { job: name, dueAt, result })
        const oldest = state.history.first()
        if (oldest !== undefined && state.history.size > historyMax) state.history.delete(oldest[0])
      },
    },
  },
  timers: {
    due(state, name: string, { dueAt, start }) {
      const job = state.jobs.get(name)
      // If the last run has not ended, `start` does nothing: a job never overlaps itself.
      if (job !== undefined) start(name, 'runJob', { ...job, dueAt: dueAt as number })
    },
  },
  inputs: { add: job },
  rejections: ['not-found'],
  reducers: {
    add(state, job, { schedule }) {
      state.jobs.set(job.name, job)
      schedule(job.name, { cron: job.cron }, 'due', job.name)
    },
    remove(state, name: string, { cancel, rejection, stop }) {
      if (!state.jobs.delete(name)) throw rejection('not-found', `There is no job '${name}'`)
      cancel(name)
      stop(name)
    },
  },
})
