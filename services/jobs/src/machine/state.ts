// The job service's replicated state. A job gets a run each time it is due or is started, and a run makes one
// or more attempts to do the work on a node. A run is open until it ends. An open run is queued while it
// waits for other runs, and launched from then on.
//
// Fields that end in `Ms` hold a time of day, in milliseconds since 1970. Those that end in `At` hold cluster
// time.

import type { AttemptInfo, DescribedCause, JobSpec, RunStatus } from '@quorate/client'
import { type DraftState, type ReadonlyState, Table, type WithSettings } from '@quorate/core'
import type { settings } from './settings.ts'

export interface JobsState {
  /** Jobs by name. The index `after` finds the jobs that run after another one. */
  readonly jobs: Table<Job, { after: string }>

  /** Runs by `runKey(id)`. */
  readonly runs: Table<
    Run,
    {
      // By job name: all runs, the open runs and the queued runs.
      job: string
      open: string
      queued: string

      // Ended runs, sorted by the field of the same name.
      endedMs: number
      keepUntilMs: number

      // By account: the runs that are queued, are launched, have ended or have stored output.
      queuedFor: string
      launchedFor: string
      endedFor: string
      outputFor: string
    }
  >

  /** Chunks of output by `outputKey`. */
  readonly outputs: Table<string>

  /** Nodes by id. */
  readonly nodes: Table<JobNode>

  /** Resource usage by client name (see shares.ts). */
  readonly accounts: Table<Usage>

  /**
   * Id of the group that may run the jobs; `null` until a node announces itself. A group that was restored
   * from a backup has a different id.
   */
  readonly groupId: number | null

  /** Incremented whenever a spec changes. */
  readonly revision: number

  /** Id of the most recently created run. */
  readonly lastRun: number

  /** Number of runs that have not ended. */
  readonly openRuns: number

  /** Estimated memory of all specs. */
  readonly specBytes: number

  /** Size of all outputs, in UTF-16 code units. */
  readonly outputSize: number
}

/** The resources that are charged to one client's account. */
export interface Usage {
  readonly jobs: number
  readonly specBytes: number
  readonly runsPerMinute: number
  readonly openRuns: number
  readonly endedRuns: number
  readonly outputSize: number
}

export interface Job {
  readonly name: string
  readonly spec: JobSpec

  /** The state's revision when the spec last changed. */
  readonly revision: number

  /** Name of the client that last changed the job. */
  readonly by: string

  /** Account that the job is charged to; `null` if its client is not limited to a share. */
  readonly account: string | null

  readonly changedMs: number
  readonly isPaused: boolean

  /** The latest due time so far. Before the first one, this is the time at which the schedule was set. */
  readonly lastDueMs: number

  readonly lastSuccessMs: number | null

  /** Whether a run has failed since the last success. */
  readonly isBroken: boolean

  /** Whether `overdueAfter` has passed without a success. */
  readonly isOverdue: boolean
}

/**
 * An event of another job. It holds a copy of everything that an alert reports, because the run may be
 * deleted before the alert is sent.
 */
export type JobCause = Omit<Extract<DescribedCause, { type: 'job' }>, 'link' | 'text'>

/** The reason why a run was started. */
export type Cause = Exclude<DescribedCause, { type: 'job' }> | JobCause

export interface Run {
  readonly id: number
  readonly job: string

  /**
   * The time at which the run was due. A schedule starts at most one run for each due time. A job that runs
   * on every node gets one run for each node.
   */
  readonly dueMs: number

  /** If not `null`, this record covers all due times from `dueMs` to `untilMs`. */
  readonly untilMs: number | null

  readonly cause: Cause

  /** Account that the run is charged to; `null` if its client is not limited to a share. */
  readonly account: string | null

  readonly status: RunStatus

  /** The reason why the run is waiting, was skipped or failed. May be empty. */
  readonly message: string

  /** Node that the run is bound to if its job has `nodes: every`, and `null` otherwise. */
  readonly target: number | null

  /** Node of the current or last attempt. Before the first, the same as `target`. */
  readonly node: number | null

  /** Nodes on which attempts have started, most recent last. The next attempt avoids them. */
  readonly tried: readonly number[]

  /** Number of the current or last attempt; 0 before the first. */
  readonly attempt: number

  /** The most recent attempts that were followed by a retry, oldest first. See `listAttempts`. */
  readonly retried: readonly AttemptInfo[]

  /** Number of attempts that have failed. */
  readonly failures: number

  /** Number of started attempts that lost their node, application or lock. `failures` excludes them. */
  readonly losses: number

  /** When the next attempt starts; `null` unless the run is waiting out a delay. */
  readonly nextAttemptMs: number | null

  /**
   * Cluster time at which the run ends if no node has started the current attempt; `null` once a node has
   * started it.
   */
  readonly giveUpAt: number | null

  /** Fencing token of the current or last attempt; 0 before the first. */
  readonly token: number

  /** When the current or last attempt started. */
  readonly startedMs: number | null

  readonly endedMs: number | null
  readonly exitCode: number | null

  /**
   * Status that the run gets once its node has stopped it; `null` unless it is being stopped. The value
   * `waiting` means that the run then starts over, because its job has changed.
   */
  readonly stopAs: RunStatus | null

  /** Whether its job was deleted. If so, the run does not count toward a new job with the same name. */
  readonly isJobDeleted: boolean

  /** Positions in the output, in UTF-16 code units. Everything before `start` was dropped. */
  readonly output: { readonly start: number; readonly end: number }

  /** When the record can be deleted; `null` before the run has ended. */
  readonly keepUntilMs: number | null
}

/** The outcome of a run or an attempt. */
export type Ending = Pick<Run, 'status' | 'message'> & Partial<Pick<Run, 'exitCode'>>

/** A node and the labels that it has announced. */
export interface JobNode {
  readonly nodeid: number
  readonly host: string

  /** See `label` in nodes.ts. */
  readonly labels: readonly string[]

  /** Cluster time at which it left the group; `null` while it is a member. */
  readonly leftAt: number | null
}

/** Input of the effects `attempt` and `awaitLock`. */
export interface AttemptInput extends Pick<Run, 'dueMs' | 'cause' | 'target' | 'attempt'> {
  readonly run: number
  readonly job: string
  readonly spec: JobSpec

  /** Nodes that get the attempt only if no other node has a free slot. */
  readonly avoid: readonly number[]
}

/** Result of the effect `attempt`. */
export interface AttemptResult {
  readonly ok: boolean
  readonly exitCode: number | null

  /** The reason for a failure. May be empty. */
  readonly message: string

  readonly isTimeout?: boolean

  /** Whether the attempt lost its application or its lock. */
  readonly isLost?: boolean

  /** The end of the output, if it was not reported yet. */
  readonly output?: string

  /** Number of characters that are missing just before `output`. */
  readonly omitted?: number

  /** Set if the attempt did not start because its lock is busy. Names the node that should wait for it. */
  readonly awaitsLockOn?: number
}

/** Result of the effect `awaitLock`. */
export interface LockTurn {
  /** Node that is holding the lock for the attempt; `null` if it had no free slot and released the lock. */
  readonly keptOn: number | null
}

/** The mutable state that reducers and timer handlers receive. */
export type Draft = WithSettings<DraftState<JobsState>, typeof settings>

/** The state for code that only reads, inside or outside of reducers. */
export type ReadonlyJobsState = WithSettings<ReadonlyState<JobsState>, typeof settings>

/** Key of the timer that fires when a job is due. */
export const dueTimer = (name: string): string => `due ${name}`

/** Key of the timer that fires when a job becomes overdue. */
export const overdueTimer = (name: string): string => `overdue ${name}`

// Numbers in keys are padded with zeros, so that the keys sort in numeric order.
export const runKeyLength = 12
const positionLength = 15

export function runKey(id: number): string {
  return `${id}`.padStart(runKeyLength, '0')
}

/** Returns the key for the chunk of a run's output that starts at `position`. */
export function outputKey(id: number, position: number): string {
  const paddedPosition = `${position}`.padStart(positionLength, '0')
  return `${runKey(id)}/${paddedPosition}`
}

export function isOpen({ endedMs }: Pick<Run, 'endedMs'>): boolean {
  return endedMs === null
}

/** Returns whether a run is waiting for other runs to end. */
export function isQueued({ endedMs, attempt, nextAttemptMs }: Run): boolean {
  return endedMs === null && attempt === 0 && nextAttemptMs === null
}

/** Returns whether two runs could end up on the same node, which they can unless their targets differ. */
export function canShareNode(a: Pick<Run, 'target'>, b: Pick<Run, 'target'>): boolean {
  return a.target === b.target || a.target === null || b.target === null
}

/** Yields a job's open runs, oldest first. */
export function* openRuns({ runs }: Draft, jobName: string): Iterable<Run> {
  for (const [, run] of runs.where('open', jobName)) yield run
}

/** Changes some fields of an existing job. */
export function updateJob({ jobs }: Draft, name: string, changes: Partial<Job>): void {
  const job = jobs.get(name) as Job
  jobs.set(name, { ...job, ...changes })
}

export function saveRun({ runs }: Draft, run: Run): void {
  runs.set(runKey(run.id), run)
}

/** Returns a run's job. If that job was deleted, returns `undefined` or a new job with the same name. */
export function jobOf({ jobs }: Draft, run: Pick<Run, 'job'>): Job | undefined {
  return jobs.get(run.job)
}

/** Defines an index by account over the runs that match `predicate`. */
function byAccount(predicate: (run: Run) => boolean): (run: Run) => string | undefined {
  return (run) => (run.account !== null && predicate(run) ? run.account : undefined)
}

export const initialState = (): JobsState => ({
  jobs: new Table<Job>().indexedBy({ after: ({ spec }) => spec.after }),
  runs: new Table<Run>().indexedBy({
    job: ({ job }) => job,
    open: (run) => (isOpen(run) ? run.job : undefined),
    queued: (run) => (isQueued(run) ? run.job : undefined),
    endedMs: ({ endedMs }) => endedMs ?? undefined,
    keepUntilMs: ({ keepUntilMs }) => keepUntilMs ?? undefined,
    queuedFor: byAccount(isQueued),
    launchedFor: byAccount((run) => isOpen(run) && !isQueued(run)),
    endedFor: byAccount((run) => !isOpen(run)),
    outputFor: byAccount(({ output }) => output.end > output.start),
  }),
  outputs: new Table<string>(),
  nodes: new Table<JobNode>(),
  accounts: new Table<Usage>(),
  groupId: null,
  revision: 0,
  lastRun: 0,
  openRuns: 0,
  specBytes: 0,
  outputSize: 0,
})
