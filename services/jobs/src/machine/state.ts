// The replicated state of the jobs. Fields that end with `Ms` are times in milliseconds since 1970.

import type { AttemptInfo, DescribedCause, JobSpec, RunStatus } from '@quorate/client'
import { type DraftState, type ReadonlyState, Table, type WithSettings } from '@quorate/core'
import type { settings } from './settings.ts'

export interface JobsState {
  /** Jobs by name. The index `after` finds the jobs that run after another one. */
  readonly jobs: Table<Job, { after: string }>
  /**
   * Runs by `runKey(id)`. The index `job` finds all runs of a job. `open` finds its runs that have not ended,
   * and `queued` those that wait for other runs. `endedMs` and `keepUntilMs` sort the ended runs of all jobs
   * by the field of the same name. The indexes that end with `For` find runs by their account.
   */
  readonly runs: Table<
    Run,
    {
      job: string
      open: string
      queued: string
      endedMs: number
      keepUntilMs: number
      queuedFor: string
      launchedFor: string
      endedFor: string
      outputFor: string
    }
  >
  /** Output of runs, in pieces. A key is `outputKey(id of the run, position of the first character)`. */
  readonly outputs: Table<string>
  /** Nodes by id. */
  readonly nodes: Table<JobNode>
  /** Usage by the name of the client: see shares.ts. */
  readonly accounts: Table<Usage>
  /** Id of the group that may run the jobs; `null` before the first node. A restored group has another id. */
  readonly groupId: number | null
  /** Grows by one with each change of a spec. */
  readonly revision: number
  readonly lastRun: number
  /** Number of runs that have not ended. */
  readonly openRuns: number
  /** Estimated memory of all specs. */
  readonly specBytes: number
  /** Size of all outputs, in UTF-16 code units. */
  readonly outputSize: number
}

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
  /** Revision of the state after the last change of the spec. */
  readonly revision: number
  /** Name of the client that has changed the job last. */
  readonly by: string
  /** Client to whose share the job counts; `null` if that client has no share. */
  readonly account: string | null
  readonly changedMs: number
  readonly isPaused: boolean
  /** The latest due time so far. Before the first one, this is the time at which the schedule was set. */
  readonly lastDueMs: number
  readonly lastSuccessMs: number | null
  /** Whether a run has failed since the last success. */
  readonly isBroken: boolean
  readonly isOverdue: boolean
}

/**
 * An event of another job. It has copies of what alerts report, because the run may be deleted before they
 * arrive.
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
  /** The record stands for all due times from `dueMs` to `untilMs`; `null` if it stands only for `dueMs`. */
  readonly untilMs: number | null
  readonly cause: Cause
  /** Client to whose share the run counts; `null` if that client has no share. */
  readonly account: string | null
  readonly status: RunStatus
  /** Why it waits, was skipped or has failed; may be empty. */
  readonly message: string
  /**
   * Node that must run it, if the job has one run for each node. `null` if the run is not bound to a node.
   */
  readonly target: number | null
  /** Node of the current or last attempt. Before the first, the same as `target`. */
  readonly node: number | null
  /** Nodes on which attempts have started, the latest last. The next attempt avoids them. */
  readonly tried: readonly number[]
  /** Number of the current or last attempt; 0 before the first. */
  readonly attempt: number
  /** The last attempts after which the run went on, the oldest first. See `listAttempts`. */
  readonly retried: readonly AttemptInfo[]
  /** Number of attempts that have failed. */
  readonly failures: number
  /**
   * Number of attempts that have started, and then lost their node, application or lock. `failures` excludes
   * them.
   */
  readonly losses: number
  /** When the next attempt starts; `null` unless the run waits for this time. */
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
  /**
   * Whether its job was deleted. There may be a new job with the same name, for which this run does not
   * count.
   */
  readonly isJobDeleted: boolean
  /** Positions in the output, in UTF-16 code units. Everything before `start` was dropped. */
  readonly output: { readonly start: number; readonly end: number }
  /** When the record can be deleted; `null` before the run has ended. */
  readonly keepUntilMs: number | null
}

/** How a run has ended. */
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
  /** Nodes that get the attempt only if no other has a free place. */
  readonly avoid: readonly number[]
}

/** Result of the effect `attempt`. */
export interface AttemptResult {
  readonly ok: boolean
  readonly exitCode: number | null
  /** Why it has failed; may be empty. */
  readonly message: string
  readonly isTimeout?: boolean
  /** Whether it lost its application or its lock. */
  readonly isLost?: boolean
  /** The end of the output, if it was not reported yet. */
  readonly output?: string
  /** Number of characters that are missing just before `output`. */
  readonly omitted?: number
  /**
   * Present if the attempt has not started because its lock is busy: the node through which it should wait.
   */
  readonly awaitsLockOn?: number
}

/** Result of the effect `awaitLock`. */
export interface LockTurn {
  /** Node that keeps the lock for the attempt; `null` if the node had no place, and has released the lock. */
  readonly keptOn: number | null
}

export type Draft = WithSettings<DraftState<JobsState>, typeof settings>

/** The state for code that only reads, inside or outside of reducers. */
export type ReadonlyJobsState = WithSettings<ReadonlyState<JobsState>, typeof settings>

/** Key of the timer that fires when a job is due. */
export const dueTimer = (name: string): string => `due ${name}`

/** Returns a key that sorts runs by id. */
export const runKey = (id: number): string => `${id}`.padStart(12, '0')

export const outputKey = (id: number, position: number): string =>
  `${runKey(id)}/${`${position}`.padStart(15, '0')}`

export const isOpen = ({ endedMs }: Pick<Run, 'endedMs'>): boolean => endedMs === null

/** Whether a run waits for the end of other runs. */
export const isQueued = ({ endedMs, attempt, nextAttemptMs }: Run): boolean =>
  endedMs === null && attempt === 0 && nextAttemptMs === null

/** Whether two runs of a job can be on the same node. With `nodes: every`, each run is bound to one node. */
export const shareNode = (one: Pick<Run, 'target'>, other: Pick<Run, 'target'>): boolean =>
  one.target === other.target || one.target === null || other.target === null

/** Yields the runs of a job that have not ended, the oldest first. */
export function* openRuns({ runs }: Draft, job: string): Iterable<Run> {
  for (const [, run] of runs.where('open', job)) yield run
}

export const changeJob = ({ jobs }: Draft, name: string, change: Partial<Job>): void => {
  jobs.set(name, { ...(jobs.get(name) as Job), ...change })
}

export const saveRun = ({ runs }: Draft, run: Run): void => {
  runs.set(runKey(run.id), run)
}

/** Returns the job of a run. If that job was deleted, returns `undefined` or a new job with the same name. */
export const jobOf = ({ jobs }: Draft, { job }: Pick<Run, 'job'>): Job | undefined => jobs.get(job)

const byAccount =
  (isIndexed: (run: Run) => boolean) =>
  (run: Run): string | undefined =>
    run.account !== null && isIndexed(run) ? run.account : undefined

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
