// Operations that show the past and future runs of all jobs, and report changes.

import type { Since } from '@quorate/server'
import { reportNames, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { isPresent, label } from '../../machine/nodes.ts'
import type { ReadonlyJobsState, Run } from '../../machine/state.ts'
import { define } from '../define.ts'
import { isIn } from '../job-info.ts'
import { nextTimes } from '../next-times.ts'
import { jobState, jobTotals, schedule, searchText } from '../schemas.ts'
import { containing } from '../text-search.ts'

const hourMs = 3_600_000

/** Whether the schedule shows a run. The caller has already left out runs that ended before `fromMs`. */
function isWithin(run: Run, fromMs: number, untilMs: number): boolean {
  // A run that never started, such as a missed one, can get its `endedMs` long after it was due. Such a run
  // is shown only if it was due in this period. One record can stand for several due times, from `run.dueMs`
  // to `run.untilMs`.
  const neverBegan = run.endedMs !== null && run.startedMs === null
  return run.dueMs <= untilMs && (!neverBegan || (run.untilMs ?? run.dueMs) >= fromMs)
}

/** Yields the open runs, and then those that have ended since a time, the latest first. */
function* listRunsSince({ runs }: ReadonlyJobsState, fromMs: number): Iterable<readonly [string, Run]> {
  yield* runs.whereRange('open')
  yield* runs.whereRange('endedMs', { from: fromMs, reverse: true })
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
        const isFound = containing(text)
        const isSelected = (job: string): boolean => scope.has(job) && isFound(job)
        const handler = label.handler('')
        const isShown = (each: string): boolean =>
          !each.startsWith(handler) || scope.has(each.slice(handler.length))
        const past: Run[] = []
        for await (const [, run] of call.node.yielding(listRunsSince(state, fromMs))) {
          if (past.length >= limit) break
          if (isWithin(run, fromMs, untilMs) && isSelected(run.job)) past.push(run)
        }
        return {
          past: past.sort((a, b) => b.id - a.id),
          next: nextTimes(call.node.replica, state, { untilMs, limit, isSelected }),
          nodes: [...nodes].map(([, each]) => ({
            ...each,
            isPresent: isPresent(each),
            labels: each.labels.filter(isShown),
          })),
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
      call.read(async ({ jobs }) => {
        const totals = { jobs: 0, running: 0, failed: 0, overdue: 0, paused: 0 }
        for await (const [, job] of call.node.yielding(call.scope('jobs').list(jobs))) {
          totals.jobs += 1
          for (const state of jobState.options) if (isIn(state, job, call.node)) totals[state] += 1
        }
        return totals
      }),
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
        // Clients also see which nodes can run a job. So a change of a node can concern any job.
        for (const _ of since.changes(nodes)) return [null]
        function* listNames({ changes }: Since): Iterable<string> {
          for (const { key } of changes(jobs)) if (scope.has(key)) yield key
          for (const { before, after = before } of changes(runs)) {
            if (after && scope.has(after.job)) yield after.job
          }
        }
        return reportNames(listNames(since))
      }
    },
  }),
}
