// The API for the job overview: a timeline of past and upcoming runs, totals, and change notifications.

import type { JobTotals } from '@quorate/client'
import type { Scope, Since } from '@quorate/server'
import { reportNames, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { isPresent, label } from '../../machine/nodes.ts'
import type { Job, JobNode, ReadonlyJobsState, Run } from '../../machine/state.ts'
import { define, type JobsNode } from '../define.ts'
import { isInState } from '../job-info.ts'
import { nextTimes } from '../next-times.ts'
import { jobState, jobTotals, schedule, searchText } from '../schemas.ts'
import { createTextMatcher } from '../text-search.ts'

const hourMs = 3_600_000

/** Returns whether a run belongs on the timeline, given that it did not end before `fromMs`. */
function isInPeriod(run: Run, fromMs: number, untilMs: number): boolean {
  if (run.dueMs > untilMs) return false

  const endedWithoutStarting = run.endedMs !== null && run.startedMs === null
  if (!endedWithoutStarting) return true

  // Such a run, a missed one for example, can get its `endedMs` long after it was due. It is shown only if
  // the due times that its record covers reach into the period.
  const lastDueMs = run.untilMs ?? run.dueMs
  return lastDueMs >= fromMs
}

/** Describes a node to a client, hiding the handlers that are outside the client's scope. */
function toNodeInfo(node: JobNode, scope: Scope) {
  const handlerPrefix = label.handler('')
  const isVisible = (nodeLabel: string): boolean =>
    !nodeLabel.startsWith(handlerPrefix) || scope.has(nodeLabel.slice(handlerPrefix.length))

  return { ...node, isPresent: isPresent(node), labels: node.labels.filter(isVisible) }
}

/** Yields the open runs, and then those that ended at or after `fromMs`, latest first. */
function* listRunsSince({ runs }: ReadonlyJobsState, fromMs: number): Iterable<readonly [string, Run]> {
  yield* runs.whereRange('open')
  yield* runs.whereRange('endedMs', { from: fromMs, reverse: true })
}

function* countJobs(node: JobsNode, jobs: Iterable<readonly [string, Job]>): Generator<void, JobTotals> {
  const totals = { jobs: 0, running: 0, failed: 0, overdue: 0, paused: 0 }

  for (const [, job] of jobs) {
    totals.jobs += 1
    for (const state of jobState.options) {
      if (isInState(state, job, node)) totals[state] += 1
    }
    yield
  }
  return totals
}

export const scheduleQueries = {
  schedule: define.query({
    summary: 'Returns what ran, what comes next, and what the nodes can run',
    role: 'reader',
    names: 'scoped',
    input: strict({
      fromMs: z.int().min(0).optional().describe('Default: an hour ago'),
      untilMs: z.int().min(0).optional().describe('Default: an hour from now'),
      text: searchText.describe('Only jobs whose names contain this. Case is ignored'),
      limit: z
        .int()
        .min(1)
        .max(1_000)
        .default(500)
        .describe('Maximum number of past runs, and of next due times'),
    }).prefault({}),
    result: schedule,
    run: ({ fromMs = Date.now() - hourMs, untilMs = Date.now() + hourMs, limit, text }, call) =>
      call.read(async (state) => {
        const { nodes } = state
        const scope = call.scope('jobs')
        const matchesText = createTextMatcher(text)
        const isSelected = (job: string): boolean => scope.has(job) && matchesText(job)

        const past: Run[] = []
        for await (const [, run] of call.node.yielding(listRunsSince(state, fromMs))) {
          if (past.length >= limit) break
          if (isInPeriod(run, fromMs, untilMs) && isSelected(run.job)) past.push(run)
        }
        past.sort((a, b) => b.id - a.id)

        return {
          past,
          next: nextTimes(call.node.replica, state, { untilMs, limit, isSelected }),
          nodes: [...nodes].map(([, node]) => toNodeInfo(node, scope)),
        }
      }),
  }),

  totals: define.query({
    summary: 'Counts the jobs in each state. A job can be in several',
    role: 'reader',
    names: 'scoped',
    input: z.void(),
    result: jobTotals,
    run: (_, call) =>
      call.read(({ jobs }) => call.node.runPausable(countJobs(call.node, call.scope('jobs').list(jobs)))),
  }),
}

export const scheduleWatches = {
  changes: define.watch({
    summary: 'Reports the names of the jobs that have changed. After `null`, any job may have changed',
    role: 'reader',
    names: 'scoped',
    input: z.void(),
    result: z.array(z.string()).nullable(),
    open(_, call) {
      const scope = call.scope('jobs')

      return (state, since) => {
        const jobs = state.jobs.range()
        const runs = state.runs.range()
        const nodes = state.nodes.range()
        if (since === null) return [null]

        // Clients also see which nodes can run a job, so a change to a node can affect any job.
        const [nodeChange] = since.changes(nodes)
        if (nodeChange !== undefined) return [null]

        function* listChangedJobs({ changes }: Since): Iterable<string> {
          for (const { key } of changes(jobs)) {
            if (scope.has(key)) yield key
          }
          for (const { before, after } of changes(runs)) {
            const run = after ?? before
            if (run !== undefined && scope.has(run.job)) yield run.job
          }
        }

        return reportNames(listChangedJobs(since))
      }
    },
  }),
}
