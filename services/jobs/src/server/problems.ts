// Tells operators about jobs that need attention, and about runs that have not succeeded.

import type { FoundProblem } from '@quorate/server'
import { findMissingCause } from '../machine/dependents.ts'
import { isFailure } from '../machine/history.ts'
import { labelsOf, nodesFor } from '../machine/nodes.ts'
import type { Job, ReadonlyJobsState, Run } from '../machine/state.ts'
import { isOnHold } from '../runner/labels.ts'
import type { JobsNode } from './define.ts'

/** Reports the problems of jobs, and records failed runs. Returns a function that ends the records. */
export function reportProblems(node: JobsNode): () => void {
  // Each kind has its own list, so that many failing jobs do not hide one that cannot run.
  for (const find of [findUnrunnable, findFailing, findOverdue]) node.addProblems(() => find(node.state))
  node.addProblems(() => (isOnHold(node.replica) ? [onHold] : []))
  return followEndedRuns(node, (run) => {
    if (!isFailure(run)) return
    const { id, job, status, node: nodeid } = run
    const message = `Run ${id} of the job '${job}' ${describeEnd(run)}`
    node.record({ kind: 'run', level: 'warn', message, facts: { job, run: id, status, node: nodeid } })
  })
}

const onHold: FoundProblem = {
  code: 'restored',
  message: 'No jobs run, because the group was restored from a backup',
  hint: 'Make sure that the old group runs nowhere, and then run "quorate cluster resume"',
}

/** Calls `ended` for each run that ends from now on. Returns a function that stops this. */
export function followEndedRuns({ replica }: JobsNode, ended: (run: Run) => void): () => void {
  const startMs = Date.now()
  return replica.changes(
    (state) => state.runs,
    ({ before, after }) => {
      // A node that joins receives the whole history. Runs that ended before this node started do not count.
      const isNew = (before?.endedMs ?? null) === null && (after?.endedMs ?? 0) >= startMs
      if (after !== undefined && isNew) ended(after)
    },
  )
}

const failures: Readonly<Partial<Record<Run['status'], string>>> = {
  failed: 'has failed',
  'timed-out': 'has timed out',
  lost: 'was lost',
  missed: 'was missed',
}

function describeEnd({ status, node, message, exitCode }: Run): string {
  const why = message || (exitCode === null ? '' : `exit code ${exitCode}`)
  return `${failures[status]}${node === null ? '' : ` on node ${node}`}${why && `: ${why}`}`
}

const describeJob = (code: string, { name }: Job, what: string, hint: string): FoundProblem => ({
  code,
  message: `The job '${name}' ${what}`,
  hint,
  subject: { kind: 'jobs', name },
})

/** A job with `nodes: every` has one run for each node, so its last failure may not be its last run. */
const searchedRunsMax = 50

function* findFailing({ jobs, runs }: ReadonlyJobsState): Iterable<FoundProblem> {
  for (const [name, job] of jobs) {
    if (!job.isBroken || job.isPaused) continue
    let last: Run | undefined
    for (const [, run] of runs.where('job', name, { reverse: true, limit: searchedRunsMax })) {
      last = isFailure(run) ? run : undefined
      if (last !== undefined) break
    }
    const hint = 'See its output with "quorate job logs", and correct or pause the job'
    yield describeJob(
      'job-failing',
      job,
      `is failing${last ? `. Run ${last.id} ${describeEnd(last)}` : ''}`,
      hint,
    )
  }
}

function* findOverdue({ jobs }: ReadonlyJobsState): Iterable<FoundProblem> {
  for (const [, job] of jobs) {
    if (!job.isOverdue || job.isPaused) continue
    const what = 'is overdue: it has not succeeded in the expected time'
    yield describeJob('job-overdue', job, what, 'See why with "quorate job history"')
  }
}

function* findUnrunnable(state: ReadonlyJobsState): Iterable<FoundProblem> {
  /** Whether a node has these labels. Most jobs need the same ones. */
  const isOffered = new Map<string, boolean>()
  for (const [, job] of state.jobs) {
    if (job.isPaused) continue
    const missing = findMissingCause(state, job.spec)
    if (missing !== null) {
      yield describeJob(
        'job-unrunnable',
        job,
        `never starts, because ${missing}`,
        'Change, pause or delete it',
      )
    }
    const labels = labelsOf(job.spec).join(', ')
    if (!isOffered.has(labels)) isOffered.set(labels, nodesFor(state, job.spec).length > 0)
    if (isOffered.get(labels)) continue
    const hint =
      'Start the application with its handler, give a node its tag, or list its user in /etc/quorate/job-users. Or change the job'
    yield describeJob(
      'job-unrunnable',
      job,
      `cannot run, because no present node has all of: ${labels}`,
      hint,
    )
  }
}
