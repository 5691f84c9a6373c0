// The job service: its machine, and what clients may do with it.

import { defineService } from '@quorate/server'
import { jobs } from '../machine/machine.ts'
import { type RunnerOptions, runJobs } from '../runner/runner.ts'
import type { JobsContext, JobsNode } from './define.ts'
import { jobMetricsRoute, measure } from './metrics.ts'
import { attemptCommands, attemptWatches } from './operations/attempts.ts'
import { jobCommands, jobQueries } from './operations/jobs.ts'
import { runCommands, runQueries, runWatches } from './operations/runs.ts'
import { scheduleQueries, scheduleWatches } from './operations/schedule.ts'
import { reportProblems } from './problems.ts'
import { trackTags } from './tags.ts'

type Options = RunnerOptions | ((node: JobsNode) => RunnerOptions)

const create = (options: Options) =>
  defineService({
    machine: jobs,
    namespace: 'jobs',
    prefixKinds: ['jobs'],
    commands: { ...jobCommands, ...runCommands, ...attemptCommands },
    queries: { ...jobQueries, ...runQueries, ...scheduleQueries },
    watches: { ...runWatches, ...scheduleWatches, ...attemptWatches },
    statuses: { invalid: 400, 'not-found': 404, 'revision-mismatch': 412, full: 507 },
    routes: (app, { node }) => jobMetricsRoute(app, node),
    async setup(node): Promise<JobsContext> {
      for (const end of [measure(node), reportProblems(node)]) node.defer(end)
      const warn = (message: string): void => node.log.warn(message)
      const liveTags = await trackTags(node)
      const given = typeof options === 'function' ? options(node) : options
      const applications = runJobs(node.replica, { pageUrl: () => node.pageUrl, warn, liveTags, ...given })
      return { applications }
    },
  })

/** Names the type, so that the compiler can write the declaration of a combination with this part. */
export interface JobService extends ReturnType<typeof create> {}

/**
 * Returns the job service. Run it with `serve`, or as the part `jobs` of `combineServices`. The node then
 * also runs jobs.
 *
 * @param options what a node may run
 */
export const jobService = (options: Options = {}): JobService => create(options)
