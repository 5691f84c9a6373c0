// Summarizes a job's most recent runs. A job with `nodes: every` has one run per node for each due time, and
// the worst of them represents them all, so that a success on one node never hides a failure on another.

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

/** Returns a job's last run, and the status of its most recent runs, oldest first. */
export function findLastRuns(state: ReadonlyJobsState, job: Job): Pick<JobInfo, 'last' | 'recent'> {
  const runsPerDueTime = job.spec.nodes === 'every' ? Math.max(1, state.nodes.size) : 1
  const limit = recentMax * runsPerDueTime
  const newestFirst = [...state.runs.where('job', job.name, { reverse: true, limit })].map(([, run]) => run)

  const recent = groupSiblings(newestFirst)
    .slice(0, recentMax)
    .map(findWorst)
    .map(({ id, status }) => ({ id, status }))
    .reverse()

  return { last: findLast(newestFirst), recent }
}

/**
 * Returns the worst of the nodes' latest runs. A node that skipped the last due time is represented by its
 * previous run, whereas a node that was absent at that time is ignored.
 */
function findLast(newestFirst: readonly Run[]): Run | null {
  const [newest] = newestFirst
  if (newest === undefined) return null

  const runsOfLastDueTime = newestFirst.filter(({ dueMs, untilMs }) => (untilMs ?? dueMs) >= newest.dueMs)
  const targets = new Set(runsOfLastDueTime.map(({ target }) => target))

  const latestRuns = [...targets]
    .map((target) => newestFirst.find((run) => run.target === target && run.status !== 'skipped'))
    .filter((run) => run !== undefined)
  return latestRuns.length > 0 ? findWorst(latestRuns) : newest
}

/** Returns the first of the runs with the worst status. The list must not be empty. */
function findWorst(runs: readonly Run[]): Run {
  const rank = (run: Run): number => worstFirst.indexOf(run.status)
  return runs.reduce((worst, run) => (rank(run) < rank(worst) ? run : worst))
}

/** Groups consecutive runs that were started together, one on each node. */
function groupSiblings(runs: readonly Run[]): Run[][] {
  const groups: Run[][] = []

  for (const run of runs) {
    const group = groups.at(-1)
    if (group?.every((member) => areSiblings(member, run))) {
      group.push(run)
    } else {
      groups.push([run])
    }
  }
  return groups
}

function areSiblings(a: Run, b: Run): boolean {
  return a.dueMs === b.dueMs && a.target !== null && b.target !== null && a.target !== b.target
}
