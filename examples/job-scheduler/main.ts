// A job scheduler: a timer starts each job, and an effect calls its webhook from one node. If the call fails or the node
// dies, the group tries again. ../README.md shows how to use it.
// npm run example -- job-scheduler --dev

import { defineMachine, type EffectOutcome, isCron, Table } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const name = z.string().min(1).max(100)
const job = z.object({
  name,
  cron: z.string().refine((cron) => isCron(cron), 'this is not a valid cron expression'),
  url: z.url({ protocol: /^https?$/ }).max(1000),
})
type Job = z.infer<typeof job>

interface Run extends Job {
  /** When the run was due, in milliseconds since 1970. */
  readonly dueAt: number
}

/** Number of runs that the history keeps. */
const historyMax = 100

const machine = defineMachine({
  name: 'job-scheduler',
  version: 1,
  initial: () => ({
    jobs: new Table<Job>(),
    history: new Table<{ name: string; dueAt: number; outcome: EffectOutcome<number> }>(),
  }),
  rejections: ['not-found'],
  inputs: { add: job, remove: name },
  effects: {
    run: {
      timeoutMs: 600_000,
      retry: { attempts: 3, backoffMs: 1000 },
      done({ history }, { name, dueAt }: Run, outcome: EffectOutcome<number>) {
        history.set(`${dueAt} ${name}`, { name, dueAt, outcome })
        const oldest = history.first()
        if (oldest !== undefined && history.size > historyMax) history.delete(oldest[0])
      },
    },
  },
  timers: {
    // While the last run continues, `start` does nothing. So a job never overlaps itself.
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
      if (!jobs.delete(name)) throw ctx.rejection('not-found', `There is no job '${name}'`)
      ctx.cancel(name)
      ctx.stop(name)
    },
  },
})

export const service = defineService({
  machine,
  // A job can reach every address that the nodes can.
  commands: { add: 'operator', remove: 'operator' },
  queries: { history: ({ history }) => [...history].map(([, run]) => run) },
  watches: { runs: (state) => state.history },
  perform: {
    async run({ name, url, dueAt }, { attempt, token, signal }) {
      console.log(`Running ${JSON.stringify(name)}, attempt ${attempt}`)
      // All attempts of a run have the same key, and each has a higher token.
      const headers = {
        'idempotency-key': `${encodeURIComponent(name)}-${dueAt}`,
        'fencing-token': `${token}`,
      }
      const response = await fetch(url, { method: 'POST', headers, signal })
      await response.body?.cancel()
      if (!response.ok) throw new Error(`The webhook responded with ${response.status}`)
      return response.status
    },
  },
})

await serve(service, { description: 'Calls webhooks on cron schedules.' })
