// The answers of the job service, and what it sends to applications. All times are milliseconds since 1970.

import type { JobEvent, JobSpec } from './job-spec.ts'

/** The state of a run, or how it has ended. */
export type RunStatus =
  /** Waits for its delay, for the end of another run, for a node or lock that it needs, or for its next attempt. */
  | 'waiting'
  | 'running'
  | 'succeeded'
  | 'failed'
  | 'timed-out'
  /**
   * Its node, application or lock was lost, and the run must not be attempted again. The application is the process
   * that performs the job's `handler`.
   */
  | 'lost'
  /** Ended by a person, or replaced by the next run. */
  | 'stopped'
  /** Not started, for example because another run of the job had not ended, or the job was paused. */
  | 'skipped'
  /** Not started, because the group or its nodes could not start it in time. */
  | 'missed'

/** The reason why a run was started. */
export type Cause =
  | { readonly type: 'schedule' }
  | { readonly type: 'person'; readonly by: string }
  | JobCause

/** An event of another job. It has copies of what alerts report, because the run may be deleted before they arrive. */
export interface JobCause {
  readonly type: 'job'
  readonly job: string
  readonly on: JobEvent
  /** Run of that job; `null` for the event `overdue`, which has none. */
  readonly run: number | null
  readonly message: string
  /** Node on which the run began last; `null` if there is none. */
  readonly node: number | null
  /** Host name of that node. */
  readonly host: string | null
  /** The last lines of the run's output, at most 1,000 characters. Empty for the event `success`. */
  readonly output: string
}

/** The reason why a run was started. An event of another job comes with a description for people. */
export type DescribedCause =
  | Exclude<Cause, JobCause>
  | (JobCause & {
      /** URL at which the web page shows that job's run, or the job if there is no run; `null` if there is no page. */
      readonly link: string | null
      /** Several lines that say what has happened, on which host, with `output` and `link`. */
      readonly text: string
    })

/** One run of a job. */
export interface RunInfo {
  readonly id: number
  readonly job: string
  readonly dueMs: number
  /**
   * One run can stand for all missed or skipped due times from `dueMs` to `untilMs`. `null` if the run stands only for
   * `dueMs`.
   */
  readonly untilMs: number | null
  readonly cause: Exclude<Cause, JobCause> | Omit<JobCause, 'node' | 'host' | 'output'>
  readonly status: RunStatus
  /** Why it waits, was skipped or has failed; may be empty. */
  readonly message: string
  /**
   * Node of the present or last attempt. Until the first attempt begins, the node that must run it, or `null` if no
   * particular node must run it.
   */
  readonly node: number | null
  /** Number of the present or last attempt; 0 before the first. */
  readonly attempt: number
  /** When the next attempt begins, if the run waits for it. */
  readonly nextAttemptMs: number | null
  /** Fencing token of the present or last attempt; 0 before the first. */
  readonly token: number
  /** When the present or last attempt began. */
  readonly startedMs: number | null
  readonly endedMs: number | null
  readonly exitCode: number | null
  /** Positions in the output, in characters. Everything before `start` was dropped. */
  readonly output: { readonly start: number; readonly end: number }
}

/** An attempt of a run that has begun on a node. */
export interface AttemptInfo
  extends Pick<RunInfo, 'attempt' | 'node' | 'token' | 'status' | 'message' | 'endedMs' | 'exitCode'> {
  readonly startedMs: number
  /** Positions of the attempt's own part in the output of the run, in characters. */
  readonly output: { readonly start: number; readonly end: number }
}

/** A run with its attempts. */
export interface RunDetails extends RunInfo {
  /** The last attempts that have begun, at most 11, the oldest first. */
  readonly attempts: AttemptInfo[]
}

/** Numbers of jobs. A job can count for several states. */
export interface JobTotals {
  readonly jobs: number
  /** Jobs with a run that has not ended. */
  readonly running: number
  /** Jobs with a failed run since their last success. */
  readonly failed: number
  readonly overdue: number
  readonly paused: number
}

/** A job in a list. */
export interface JobInfo {
  readonly name: string
  readonly spec: JobSpec
  /** Grows with each change of the spec. */
  readonly revision: number
  /** Name of the client that has changed the job last. */
  readonly by: string
  readonly changedMs: number
  readonly isPaused: boolean
  /** Whether a run has failed since the last success, on any node. */
  readonly isBroken: boolean
  /** Whether the time `overdueAfter` has passed without a successful run. */
  readonly isOverdue: boolean
  readonly lastSuccessMs: number | null
  /** When it is due next; `null` if it is paused or has no such time. */
  readonly nextMs: number | null
  /**
   * The newest run; a skipped one only if all recent runs were skipped. With `nodes: every`, the worst of the newest
   * runs of the nodes.
   */
  readonly last: RunInfo | null
  /** The last 10 runs at most, the oldest first. With `nodes: every`, the worst of each due time. */
  readonly recent: Pick<RunInfo, 'id' | 'status'>[]
  /** Number of runs that have not ended. */
  readonly running: number
  /** Present nodes that can run it. */
  readonly nodes: number[]
}

/** A job with its next times and its last runs. */
export interface JobDetails extends JobInfo {
  /** The next times at which it is due. */
  readonly next: number[]
  /** The newest runs first. */
  readonly runs: RunInfo[]
}

/** The answer of /jobs. */
export interface JobPage {
  readonly jobs: JobInfo[]
  /** Value of `after` for the next page; `null` if this is the last one. */
  readonly after: string | null
}

/** The answer of /runs. */
export interface RunPage {
  /** The newest first. */
  readonly runs: RunInfo[]
  /** Value of `before` for the next page; `null` if this is the last one. */
  readonly before: number | null
}

/** The result of creating or replacing a job. */
export interface JobChange {
  readonly revision: number
  readonly created: boolean
  /** False if the job was the same already. */
  readonly changed: boolean
}

/** A node that can run jobs. */
export interface JobNodeInfo {
  readonly nodeid: number
  /** Labels that jobs can need, such as `command` or `user backup`. */
  readonly labels: string[]
  readonly isPresent: boolean
}

/** The runs and due times within a period. */
export interface Schedule {
  /** Runs that were due or in progress since `fromMs`, the newest first. */
  readonly past: RunInfo[]
  /** Due times until `untilMs`, the earliest first. */
  readonly next: { readonly job: string; readonly dueMs: number }[]
  readonly nodes: JobNodeInfo[]
}

/** A run as its application receives it. */
export interface HandlerRun {
  readonly run: number
  readonly job: string
  readonly dueMs: number
  /** Number of this attempt, beginning with 1. */
  readonly attempt: number
  readonly cause: DescribedCause
  readonly handler: string
  readonly input: unknown
  /** Fencing token of this attempt. */
  readonly token: number
  /** Fencing token of the job's `lock`; `null` if it has none. */
  readonly lockToken: number | null
}

/** The answer to an application that renews its lease on a run. */
export interface RunLease {
  /** How long the application may work, counted from when it sent its request for this lease. 0: ask again. */
  readonly leaseMs: number
  /** Whether the application must end the handler now. */
  readonly isStopped: boolean
}
