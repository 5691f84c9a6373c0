// How the last runs of a job went. A job with `nodes: every` has several runs for each due time. The worst of
// them stands for all, so that a success on one node never hides a failure on another.

import type { JobInfo, RunStatus } from '@quorate/client'
import type { Job, ReadonlyJobsState, Run } from '../machine/state.ts'

const recentMax = 10

const worstFirst: readonly RunStatus[] = [
  'failed',
  'timed-out',
  'lost',
  'missed',
  'running',
  'waiting',
  'stopped',
  'succeeded',
  'skipped',
]

const findWorst = (runs: readonly Run[]): Run | undefined =>
  runs.toSorted((a, b) => worstFirst.indexOf(a.status) - worstFirst.indexOf(b.status))[0]

export function findLastRuns(state: ReadonlyJobsState, job: Job): Pick<JobInfo, 'last' | 'recent'> {
  const limit = recentMax * (job.spec.nodes === 'every' ? Math.max(1, state.nodes.size) : 1)
  const runs = [...state.runs.where('job', job.name, { reverse: true, limit })].map(([, run]) => run)
  const recent = groupByStart(runs).flatMap((group) => findWorst(group) ?? [])
  const shown = recent.slice(0, recentMax).map(({ id, status }) => ({ id, status }))
  return { last: findLast(runs), recent: shown.reverse() }
}

/**
 * A node that has skipped the last due time still counts, with its run before. A node that was absent does
 * not.
 */
function findLast(newestFirst: readonly Run[]): Run | null {
  const [newest] = newestFirst
  if (newest === undefined) return null
  const due = newestFirst.filter(({ dueMs, untilMs }) => (untilMs ?? dueMs) >= newest.dueMs)
  const lasts = [...new Set(due.map(({ target }) => target))].flatMap(
    (target) => newestFirst.find((run) => run.target === target && run.status !== 'skipped') ?? [],
  )
  return findWorst(lasts) ?? newest
}

/** Groups the runs that were started together, one for each node. */
function groupByStart(runs: readonly Run[]): Run[][] {
  const groups: Run[][] = []
  for (const run of runs) {
    const group = groups.at(-1)
    const isBeside = ({ dueMs, target }: Run): boolean =>
      dueMs === run.dueMs && target !== null && run.target !== null && target !== run.target
    if (group?.every(isBeside)) group.push(run)
    else groups.push([run])
  }
  return groups
}
