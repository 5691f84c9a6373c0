// The job service: its machine, and what clients may do with it.

import { defineService } from '@quorate/server'
import { config } from '../machine/config.ts'
import { jobs } from '../machine/machine.ts'
import { type RunnerOptions, runJobs } from '../runner/runner.ts'
import type { JobsContext } from './define.ts'
import { followJobs } from './job-changes.ts'
import { jobMetricsRoute, measure } from './metrics.ts'
import { attemptOperations } from './operations/attempts.ts'
import { jobOperations } from './operations/jobs.ts'
import { runOperations } from './operations/runs.ts'
import { scheduleOperations } from './operations/schedule.ts'
import { reportProblems } from './problems.ts'
import { trackTags } from './tags.ts'

/**
 * Returns the job service. Run it with `serve`, or within a combined machine with its `routes`. The node then also runs
 * jobs.
 *
 * @param options what the node may run
 */
export const jobService = (options: RunnerOptions = {}) =>
  defineService({
    machine: jobs,
    namespace: 'jobs',
    prefixKinds: ['jobs'],
    operations: { ...jobOperations, ...runOperations, ...scheduleOperations, ...attemptOperations },
    statuses: { invalid: 400, 'not-found': 404, 'revision-mismatch': 412, full: 507 },
    async setup(app, node): Promise<JobsContext> {
      const changes = followJobs(node.replica)
      for (const end of [measure(node), reportProblems(node), changes.close])
        app.addHook('preClose', async () => end())
      jobMetricsRoute(app, node)
      node.shareConfig({
        schema: config,
        select: (state) => state.config,
        submit: (settings) => node.submit.configure(settings),
      })
      const warn = (message: string): void => app.log.warn(message)
      const liveTags = await trackTags(node)
      const applications = runJobs(node.replica, { pageUrl: () => node.pageUrl, warn, liveTags, ...options })
      return { applications, changes }
    },
  })
