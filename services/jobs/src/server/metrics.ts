// Metrics of the jobs. Each node reports the jobs and runs of the whole group.

import { addGauges, Scope } from '@quorate/server'
import { allow, failures, type Routes } from '@quorate/server/http'
import { Counter, Gauge, Registry } from 'prom-client'
import { z } from 'zod'
import type { ReadonlyJobsState } from '../machine/state.ts'
import type { JobsNode } from './define.ts'
import { followEndedRuns } from './problems.ts'
import { runStatus } from './schemas.ts'

/** Adds metrics to a node. Returns a function that ends the counting. */
export function measure(node: JobsNode): () => void {
  addGauges(node.metrics, 'quorate_jobs_', {
    defined: ['Jobs', () => node.state.jobs.size],
    defined_max: ['Number of jobs at which new ones are rejected', () => node.state.settings.jobsMax],
    failing: ['Jobs with a failed run since their last success', () => countJobs(node, 'isBroken')],
    overdue: ['Jobs that are overdue', () => countJobs(node, 'isOverdue')],
    open_runs: ['Runs that have not ended', () => node.state.openRuns],
    open_runs_max: ['Limit of the runs that have not ended', () => node.state.settings.openRunsMax],
  })
  const runs = new Counter({
    name: 'quorate_jobs_runs_total',
    help: 'Runs that have ended on any node since this node started',
    labelNames: ['status'],
    registers: [node.metrics],
  })
  // Start each counter at 0. Otherwise, Prometheus would miss its first increase.
  for (const status of runStatus.options) {
    if (status !== 'waiting' && status !== 'running') runs.inc({ status }, 0)
  }
  return followEndedRuns(node, ({ status }) => runs.inc({ status }))
}

function countJobs({ state }: JobsNode, flag: 'isBroken' | 'isOverdue'): number {
  let count = 0
  for (const [, job] of state.jobs) if (job[flag] && !job.isPaused) count++
  return count
}

/** /metrics/jobs shows this many jobs, the first by name. Each has up to two series. */
export const measuredJobsMax = 1_000

/**
 * Number of a job's newest runs among which its last duration is searched. Skipped and missed runs have none.
 */
const searchedRunsMax = 20

/** Adds the route for the series that name a job. /metrics has none of them, because it needs no token. */
export function jobMetricsRoute(app: Routes, node: JobsNode): void {
  app.get(
    '/metrics/jobs',
    {
      schema: {
        summary: 'Metrics of each job for Prometheus, as this node knows them',
        response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async ({ identity }, reply) => {
      const registry = measureJobs(node.state, new Scope(identity, 'jobs'))
      return reply.type(registry.contentType).send(await registry.metrics())
    },
  )
}

/** Returns the metrics of the jobs in a scope. */
function measureJobs(state: ReadonlyJobsState, scope: Scope): Registry {
  const registry = new Registry()
  // Prometheus uses the label `job` for itself.
  const add = (name: string, help: string): Gauge =>
    new Gauge({ name, help, labelNames: ['job_name'], registers: [registry] })
  const success = add(
    'quorate_job_last_success_timestamp_seconds',
    'When it last succeeded; 0 if it never has',
  )
  const duration = add(
    'quorate_job_last_duration_seconds',
    'Duration of the last attempt of its last ended run',
  )
  let count = 0
  for (const [name, { lastSuccessMs }] of scope.list(state.jobs)) {
    if (++count > measuredJobsMax) continue
    success.set({ job_name: name }, (lastSuccessMs ?? 0) / 1000)
    const durationMs = findLastDurationMs(state, name)
    if (durationMs !== null) duration.set({ job_name: name }, durationMs / 1000)
  }
  addGauges(registry, 'quorate_jobs_', {
    unmeasured: ['Jobs that this response leaves out', () => Math.max(0, count - measuredJobsMax)],
  })
  return registry
}

function findLastDurationMs({ runs }: ReadonlyJobsState, job: string): number | null {
  for (const [, run] of runs.where('job', job, { reverse: true, limit: searchedRunsMax })) {
    if (run.startedMs !== null && run.endedMs !== null && !run.isJobDeleted) {
      return Math.max(0, run.endedMs - run.startedMs)
    }
  }
  return null
}
