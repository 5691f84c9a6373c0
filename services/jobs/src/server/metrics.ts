// The job service's Prometheus metrics: totals at /metrics, and series for individual jobs at /metrics/jobs.
// Every node reports on the whole group.

import { addGauges, Scope } from '@quorate/server'
import { allow, failures, type Routes } from '@quorate/server/http'
import { Counter, Gauge, Registry } from 'prom-client'
import { z } from 'zod'
import type { ReadonlyJobsState } from '../machine/state.ts'
import type { JobsNode } from './define.ts'
import { followEndedRuns } from './problems.ts'
import { runStatus } from './schemas.ts'

/** /metrics/jobs covers only this many jobs, in order of name. Each job has up to two series. */
export const measuredJobsMax = 1_000

/** Maximum number of runs to search for a job's last duration, since skipped and missed runs have none. */
const searchedRunsMax = 20

const msPerSecond = 1_000

/** Adds the totals to a node's metrics. Returns a function that stops counting runs. */
export function registerMetrics(node: JobsNode): () => void {
  addGauges(node.metrics, 'quorate_jobs_', {
    defined: ['Jobs', () => node.state.jobs.size],
    defined_max: ['Number of jobs at which new ones are rejected', () => node.state.settings.jobsMax],
    failing: ['Jobs with a failed run since their last success', () => countUnpausedJobs(node, 'isBroken')],
    overdue: ['Jobs that are overdue', () => countUnpausedJobs(node, 'isOverdue')],
    open_runs: ['Runs that have not ended', () => node.state.openRuns],
    open_runs_max: ['Limit of the runs that have not ended', () => node.state.settings.openRunsMax],
  })

  const endedRuns = new Counter({
    name: 'quorate_jobs_runs_total',
    help: 'Runs that have ended on any node since this node started',
    labelNames: ['status'],
    registers: [node.metrics],
  })

  // Start each counter at 0. Otherwise, Prometheus would miss its first increase.
  for (const status of runStatus.options) {
    if (status !== 'waiting' && status !== 'running') endedRuns.inc({ status }, 0)
  }

  return followEndedRuns(node, ({ status }) => endedRuns.inc({ status }))
}

function countUnpausedJobs({ state }: JobsNode, flag: 'isBroken' | 'isOverdue'): number {
  let count = 0
  for (const [, job] of state.jobs) {
    if (job[flag] && !job.isPaused) count += 1
  }
  return count
}

/** Adds /metrics/jobs. Series that name a job stay out of /metrics, because that route requires no token. */
export function addJobMetricsRoute(app: Routes, node: JobsNode): void {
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
  const lastSuccess = createJobGauge(
    registry,
    'quorate_job_last_success_timestamp_seconds',
    'When it last succeeded; 0 if it never has',
  )
  const lastDuration = createJobGauge(
    registry,
    'quorate_job_last_duration_seconds',
    'Duration of the last attempt of its last ended run',
  )

  let count = 0
  for (const [name, { lastSuccessMs }] of scope.list(state.jobs)) {
    // Keep counting past the limit, to report how many jobs were left out.
    count += 1
    if (count > measuredJobsMax) continue

    lastSuccess.set({ job_name: name }, (lastSuccessMs ?? 0) / msPerSecond)

    const durationMs = findLastDurationMs(state, name)
    if (durationMs !== null) lastDuration.set({ job_name: name }, durationMs / msPerSecond)
  }

  addGauges(registry, 'quorate_jobs_', {
    unmeasured: ['Jobs that this response leaves out', () => Math.max(0, count - measuredJobsMax)],
  })
  return registry
}

function createJobGauge(registry: Registry, name: string, help: string): Gauge {
  // The label cannot be called `job`, because Prometheus uses that name itself.
  return new Gauge({ name, help, labelNames: ['job_name'], registers: [registry] })
}

function findLastDurationMs({ runs }: ReadonlyJobsState, job: string): number | null {
  for (const [, run] of runs.where('job', job, { reverse: true, limit: searchedRunsMax })) {
    if (run.startedMs !== null && run.endedMs !== null && !run.isJobDeleted) {
      return Math.max(0, run.endedMs - run.startedMs)
    }
  }
  return null
}
