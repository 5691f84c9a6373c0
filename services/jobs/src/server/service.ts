// The HTTP interface of the job service, on one node.

import { answerRejections, type Routes, type ServiceNode } from '@quorate/server'
import { config } from '../machine/config.ts'
import type { jobs } from '../machine/machine.ts'
import type { RejectionCode } from '../machine/rejections.ts'
import { type RunnerOptions, runJobs } from '../runner/runner.ts'
import { jobMetricsRoute, measure } from './metrics.ts'
import { reportProblems } from './problems.ts'
import { workRoutes } from './routes/attempts.ts'
import { jobListRoutes } from './routes/jobs.ts'
import { runRoutes } from './routes/runs.ts'
import { scheduleRoutes } from './routes/schedule.ts'
import { trackTags } from './tags.ts'

export type JobsNode = ServiceNode<typeof jobs>

const statuses: Readonly<Record<RejectionCode, number>> = {
  'not-found': 404,
  'revision-mismatch': 412,
  invalid: 400,
  full: 507,
  'not-startable': 409,
  cycle: 409,
}

/**
 * Returns a function that adds the job service to a node, which then also runs jobs.
 *
 * @param options what the node may run
 */
export const jobRoutes =
  (options: RunnerOptions = {}) =>
  async (app: Routes, node: JobsNode): Promise<void> => {
    answerRejections(app, statuses)
    for (const end of [measure(node), reportProblems(node)]) app.addHook('preClose', async () => end())
    jobMetricsRoute(app, node)
    jobListRoutes(app, node)
    runRoutes(app, node)
    scheduleRoutes(app, node)
    node.shareConfig({
      schema: config,
      select: (state) => state.config,
      submit: (changes) => node.submit.configure(changes),
    })
    const warn = (message: string): void => app.log.warn(message)
    const liveTags = await trackTags(node)
    workRoutes(app, node, runJobs(node.replica, { pageUrl: () => node.pageUrl, warn, liveTags, ...options }))
  }
