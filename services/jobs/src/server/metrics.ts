// Metrics of the jobs. Each node reports the jobs and runs of the whole group.

import { addGauges } from '@quorate/server'
import { Counter } from 'prom-client'
import { followEndedRuns } from './problems.ts'
import type { JobsNode } from './routes.ts'
import { runStatus } from './schemas.ts'

/** Adds metrics to a node. Returns a function that ends the counting. */
export function measure(node: JobsNode): () => void {
  addGauges(node.metrics, 'quorate_jobs_', {
    defined: ['Jobs', () => node.state.jobs.size],
    failing: ['Jobs with a failed run since their last success', () => countJobs(node, 'isBroken')],
    overdue: ['Jobs that are overdue', () => countJobs(node, 'isOverdue')],
    open_runs: ['Runs that have not ended', () => node.state.openRuns],
  })
  const runs = new Counter({
    name: 'quorate_jobs_runs_total',
    help: 'Runs that have ended on any node since this node started',
    labelNames: ['status'],
    registers: [node.metrics],
  })
  // Start each counter at 0. Otherwise, Prometheus would miss its first increase.
  for (const status of runStatus.options)
    if (status !== 'waiting' && status !== 'running') runs.inc({ status }, 0)
  return followEndedRuns(node, ({ status }) => runs.inc({ status }))
}

function countJobs({ state }: JobsNode, flag: 'isBroken' | 'isOverdue'): number {
  let count = 0
  for (const [, job] of state.jobs) if (job[flag]) count++
  return count
}
