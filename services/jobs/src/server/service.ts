// Assembles the job service from its state machine, its API, and the runner that each node starts.

import { defineService } from '@quorate/server'
import { jobs } from '../machine/machine.ts'
import { type RunnerOptions, runJobs } from '../runner/runner.ts'
import type { JobsContext, JobsNode } from './define.ts'
import { addJobMetricsRoute, registerMetrics } from './metrics.ts'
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
    routes: (app, { node }) => addJobMetricsRoute(app, node),

    async setup(node): Promise<JobsContext> {
      node.defer(registerMetrics(node))
      node.defer(reportProblems(node))

      const defaults: RunnerOptions = {
        pageUrl: () => node.pageUrl,
        warn: (message) => node.log.warn(message),
        liveTags: await trackTags(node),
      }
      const overrides = typeof options === 'function' ? options(node) : options

      const applications = runJobs(node.replica, { ...defaults, ...overrides })
      return { applications }
    },
  })

/** The service's type needs a name, so that the compiler can emit declarations for combinations with it. */
export interface JobService extends ReturnType<typeof create> {}

/**
 * Creates the job service. Run it with `serve`, or as the `jobs` part of `combineServices`. Every node that
 * serves it also runs jobs.
 *
 * @param options the runner's options, which decide what a node may run, or a function that returns them
 */
export const jobService = (options: Options = {}): JobService => create(options)
