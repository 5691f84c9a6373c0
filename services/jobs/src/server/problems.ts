// Tells operators what needs their attention. A job that is failing, overdue or unable to run is listed as a
// problem for as long as that lasts, and each failed run is recorded once, when it ends.

import type { FoundProblem } from '@quorate/server'
import { findMissingCause } from '../machine/dependents.ts'
import { isFailure } from '../machine/history.ts'
import { presentMessage } from '../machine/losses.ts'
import { findCapableNodes, requiredLabels } from '../machine/nodes.ts'
import type { Job, ReadonlyJobsState, Run } from '../machine/state.ts'
import { isOnHold } from '../runner/labels.ts'
import type { JobsNode } from './define.ts'

/** How many runs to search for a job's last failure, which with `nodes: every` may not be its last run. */
const searchedRunsMax = 50

const failurePhrases: Readonly<Partial<Record<Run['status'], string>>> = {
  failed: 'has failed',
  'timed-out': 'has timed out',
  lost: 'was lost',
  missed: 'was missed',
}

const onHoldProblem: FoundProblem = {
  code: 'restored',
  message: 'No jobs run, because the group was restored from a backup',
  hint: 'Make sure that the old group runs nowhere, and then run "quorate cluster resume"',
}

/** Registers the problem checks and starts recording failed runs. Returns a function that stops recording. */
export function reportProblems(node: JobsNode): () => void {
  const checkJobs = createJobChecker()

  // Each kind has its own list, so that many failing jobs do not hide one that cannot run.
  node.addProblems(() => checkJobs(node.state).unrunnable)
  node.addProblems(() => describeFailing(node.state, checkJobs(node.state).failing))
  node.addProblems(() => describeOverdue(checkJobs(node.state).overdue))
  node.addProblems(() => (isOnHold(node.replica) ? [onHoldProblem] : []))

  return followEndedRuns(node, (run) => {
    if (!isFailure(run)) return

    const { id, job, status } = run
    const message = `Run ${id} of the job '${job}' ${describeFailure(run)}`
    node.record({ kind: 'run', level: 'warn', message, facts: { job, run: id, status, node: run.node } })
  })
}

/** Calls `onEnded` for each run that ends from now on. Returns a function that unsubscribes. */
export function followEndedRuns({ replica }: JobsNode, onEnded: (run: Run) => void): () => void {
  const subscribedMs = Date.now()

  return replica.changes(
    (state) => state.runs,
    ({ before, after }) => {
      const hadAlreadyEnded = before !== undefined && before.endedMs !== null
      if (hadAlreadyEnded || after === undefined) return

      // A node that joins receives the whole history as changes, so older runs must be filtered out.
      if (after.endedMs !== null && after.endedMs >= subscribedMs) onEnded(after)
    },
  )
}

/** Returns a phrase such as `has failed on node 2: exit code 1`. */
function describeFailure({ status, node, message, exitCode }: Run): string {
  let phrase = `${failurePhrases[status]}`
  if (node !== null) phrase += ` on node ${node}`

  if (message !== '') return `${phrase}: ${presentMessage(message)}`
  if (exitCode !== null) return `${phrase}: exit code ${exitCode}`
  return phrase
}

/** The jobs that have a problem, by its kind. Paused jobs have none. */
interface TroubledJobs {
  readonly unrunnable: readonly FoundProblem[]
  readonly failing: readonly Job[]
  readonly overdue: readonly Job[]
}

type JobsAndNodes = Pick<ReadonlyJobsState, 'jobs' | 'nodes'>

/** Returns a function that visits all jobs only if a job or a node has changed since its last call. */
export function createJobChecker(): (state: JobsAndNodes) => TroubledJobs {
  let last: (JobsAndNodes & { readonly troubled: TroubledJobs }) | undefined

  return ({ jobs, nodes }) => {
    if (last?.jobs !== jobs || last.nodes !== nodes) {
      last = { jobs, nodes, troubled: findTroubledJobs({ jobs, nodes }) }
    }
    return last.troubled
  }
}

function findTroubledJobs(state: JobsAndNodes): TroubledJobs {
  const unrunnable: FoundProblem[] = []
  const failing: Job[] = []
  const overdue: Job[] = []

  // Most jobs require the same labels, so the search for a node is cached.
  const hasNodeByLabels = new Map<string, boolean>()

  for (const [, job] of state.jobs) {
    if (job.isPaused) continue
    if (job.isBroken) failing.push(job)
    if (job.isOverdue) overdue.push(job)

    const missingCause = findMissingCause(state, job.spec)
    if (missingCause !== null) unrunnable.push(describeMissingCause(job, missingCause))

    const labels = requiredLabels(job.spec).join(', ')
    if (!hasNodeByLabels.has(labels)) {
      hasNodeByLabels.set(labels, findCapableNodes(state, job.spec).length > 0)
    }
    if (!hasNodeByLabels.get(labels)) unrunnable.push(describeMissingNode(job, labels))
  }
  return { unrunnable, failing, overdue }
}

function describeMissingCause(job: Job, missingCause: string): FoundProblem {
  return describeJob(
    'job-unrunnable',
    job,
    `never starts, because ${missingCause}`,
    'Change, pause or delete it',
  )
}

function describeMissingNode(job: Job, labels: string): FoundProblem {
  const hint =
    'Start the application with its handler, give a node its tag, or list its user in ' +
    '/etc/quorate/job-users. Or change the job'
  return describeJob('job-unrunnable', job, `cannot run, because no present node has all of: ${labels}`, hint)
}

function* describeFailing(state: ReadonlyJobsState, jobs: readonly Job[]): Iterable<FoundProblem> {
  for (const job of jobs) {
    let symptom = 'is failing'
    const failedRun = findLastFailure(state, job)
    if (failedRun !== undefined) symptom += `. Run ${failedRun.id} ${describeFailure(failedRun)}`

    const hint = 'See its output with "quorate job logs", and correct or pause the job'
    yield describeJob('job-failing', job, symptom, hint)
  }
}

function findLastFailure({ runs }: ReadonlyJobsState, job: Job): Run | undefined {
  for (const [, run] of runs.where('job', job.name, { reverse: true, limit: searchedRunsMax })) {
    if (isFailure(run)) return run
  }
  return undefined
}

function* describeOverdue(jobs: readonly Job[]): Iterable<FoundProblem> {
  for (const job of jobs) {
    const symptom = 'is overdue: it has not succeeded in the expected time'
    yield describeJob('job-overdue', job, symptom, 'See why with "quorate job history"')
  }
}

function describeJob(code: string, { name }: Job, symptom: string, hint: string): FoundProblem {
  return { code, message: `The job '${name}' ${symptom}`, hint, subject: { kind: 'jobs', name } }
}
