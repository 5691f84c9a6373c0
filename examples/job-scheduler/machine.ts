// A job scheduler: a timer starts each job, and an effect calls its webhook from one node. If the call fails
// or the node dies, the group tries again.

import { defineMachine, type EffectOutcome, isCron, Table } from '@quorate/core'
import { z } from 'zod'

const name = z.string().min(1).max(100)

/** `fetch` rejects a URL with a user or a password, and everybody who may read the state would see them. */
function hasLogin(text: string): boolean {
  const url = URL.parse(text)
  return url !== null && (url.username !== '' || url.password !== '')
}

const url = z
  .url({ protocol: /^https?$/ })
  .max(1000)
  .refine((url) => !hasLogin(url), 'the URL must not contain a user or a password')

const job = z.strictObject({
  name,
  cron: z.string().refine((cron) => isCron(cron), 'this is not a valid cron expression'),
  url,
})
type Job = z.infer<typeof job>

export interface Run extends Job {
  /** When the run was due, in milliseconds since 1970. */
  readonly dueAt: number
}

export interface FinishedRun extends Pick<Run, 'name' | 'dueAt'> {
  readonly outcome: EffectOutcome<number>
}

/** Deletes the oldest runs. They come first, because each key starts with the time. */
function trimHistory(history: Table<FinishedRun>, sizeMax: number): void {
  for (const [key] of history) {
    if (history.size <= sizeMax) return
    history.delete(key)
  }
}

export const machine = defineMachine({
  name: 'job-scheduler',
  version: 1,
  settings: z.object({
    historyMax: z.int().min(0).max(10_000).default(100).describe('Number of finished runs to keep'),
  }),
  initial: () => ({ jobs: new Table<Job>(), history: new Table<FinishedRun>() }),
  rejections: ['not-found'],
  inputs: { add: job, remove: name },
  effects: {
    run: {
      timeoutMs: 60_000,
      retry: { attempts: 3, backoffMs: 1000 },
      done({ history, settings }, { name, dueAt }: Run, outcome: EffectOutcome<number>) {
        history.set(`${dueAt} ${name}`, { name, dueAt, outcome })
        trimHistory(history, settings.historyMax)
      },
    },
  },
  timers: {
    // `start` does nothing while the previous run is still in progress, so a job never overlaps itself.
    due(_state, job: Job, ctx) {
      ctx.start(job.name, 'run', { ...job, dueAt: ctx.dueAt as number })
    },
  },
  reducers: {
    add({ jobs }, job, ctx) {
      jobs.set(job.name, job)
      ctx.schedule(job.name, { cron: job.cron }, 'due', job)
    },

    remove({ jobs }, name, ctx) {
      if (!jobs.has(name)) throw ctx.rejection('not-found', `There is no job '${name}'`)

      jobs.delete(name)
      ctx.cancel(name) // Cancels the timer.
      ctx.stop(name) // Stops a run that is in progress.
    },
  },
  onSettings: ({ history, settings }) => trimHistory(history, settings.historyMax),
})
