// Past and future runs of all jobs, and events that report changes.

import { allow, events, failures, type Routes, Scope, stale } from '@quorate/server'
import { isPresent, label } from '../../machine/nodes.ts'
import type { Run } from '../../machine/state.ts'
import { ChangeFeeds } from '../change-feeds.ts'
import { isIn } from '../job-info.ts'
import { nextTimes } from '../next-times.ts'
import type { JobsNode } from '../routes.ts'
import { jobState, jobTotals, schedule, scheduleQuery } from '../schemas.ts'
import { containing } from '../text-search.ts'

const hourMs = 3_600_000

/** Whether the schedule shows a run. The caller has already left out runs that ended before `fromMs`. */
function isWithin(run: Run, fromMs: number, untilMs: number): boolean {
  // A run that never began, such as a missed one, can get its `endedMs` long after it was due. Such a run is shown only
  // if it was due in this period. One record can stand for several due times, from `run.dueMs` to `run.untilMs`.
  const neverBegan = run.endedMs !== null && run.startedMs === null
  return run.dueMs <= untilMs && (!neverBegan || (run.untilMs ?? run.dueMs) >= fromMs)
}

export function scheduleRoutes(app: Routes, node: JobsNode): void {
  const feeds = new ChangeFeeds(node.replica)
  app.addHook('preClose', async () => feeds.close())

  app.get(
    '/schedule',
    {
      schema: {
        summary: 'Returns what ran, what comes next, and what the nodes can run',
        querystring: scheduleQuery,
        response: { 200: schedule, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ query, identity }) =>
      node.look(query.stale, (state) => {
        const { runs, nodes } = state
        const { fromMs = Date.now() - hourMs, untilMs = Date.now() + hourMs, limit, text } = query
        const [scope, isFound] = [new Scope(identity, 'jobs'), containing(text)]
        const isSelected = (job: string): boolean => scope.has(job) && isFound(job)
        const handler = label.handler('')
        const isShown = (each: string): boolean =>
          !each.startsWith(handler) || scope.has(each.slice(handler.length))
        const past: Run[] = []
        for (const found of [runs.where('open', {}), runs.where('endedMs', { from: fromMs, reverse: true })])
          for (const [, run] of found) {
            if (past.length >= limit) break
            if (isWithin(run, fromMs, untilMs) && isSelected(run.job)) past.push(run)
          }
        return {
          past: past.sort((a, b) => b.id - a.id),
          next: nextTimes(node.replica, state, { untilMs, limit, isSelected }),
          nodes: [...nodes].map(([, each]) => ({
            ...each,
            isPresent: isPresent(each),
            labels: each.labels.filter(isShown),
          })),
        }
      }),
  )

  app.get(
    '/schedule/totals',
    {
      schema: {
        summary: 'Counts the jobs in each state. A job can be in several',
        querystring: stale,
        response: { 200: jobTotals, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async ({ query, identity }) =>
      node.look(query.stale, async ({ jobs }) => {
        const totals = { jobs: 0, running: 0, failed: 0, overdue: 0, paused: 0 }
        for await (const [, job] of node.givingWay(new Scope(identity, 'jobs').list(jobs))) {
          totals.jobs += 1
          for (const state of jobState.options) if (isIn(state, job, node)) totals[state] += 1
        }
        return totals
      }),
  )

  app.get(
    '/schedule/events',
    {
      schema: {
        summary:
          'Server-sent events: `change` names the changed jobs. If it names none, any job may have changed',
        response: { 200: events, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    (request, reply) =>
      node.streams.send(request, reply, (wake) => feeds.open(new Scope(request.identity, 'jobs'), wake)),
  )
}
