// A job as its author writes it.

/** A job. It needs exactly one of `command`, `request` and `handler`. Durations are texts such as `1h 30m`. */
export interface JobSpec {
  description?: string | undefined

  // The schedule. Without any of these fields, the job runs only by hand.
  /** Cron expression, such as `0 2 * * *`. */
  cron?: string | undefined
  /** Time zone of `cron`, such as `Europe/Berlin`. Default: UTC. */
  timeZone?: string | undefined
  /** Time between two starts, at least 1s. */
  every?: string | undefined
  /** Runs once, at this time, such as `2027-01-01T02:00:00Z`. */
  at?: string | undefined
  /** Runs after this other job, or after any other job (`*`). */
  after?: string | undefined
  /** Event of the job in `after` that starts this one. Default: success. */
  on?: JobEvent | undefined

  // The work.
  /** Command line for `sh -c`. */
  command?: string | undefined
  /** User who runs the command, and reads the files with secrets. Default: the node's first permitted user. */
  user?: string | undefined
  /** Working directory of the command. Default: the user's home. */
  directory?: string | undefined
  env?: Record<string, string> | undefined
  /** Secret environment variables. Each value is the path of a file on the node, which `user` must be able to read. */
  envFiles?: Record<string, string> | undefined
  limits?: JobLimits | undefined
  request?: JobRequest | undefined
  /** Name of a function in an application that is connected to the service. */
  handler?: string | undefined
  /** Argument of the handler. */
  input?: unknown

  // The nodes.
  /** `any`: one node performs the run. `every`: each suitable node gets a run of its own. Default: any. */
  nodes?: 'any' | 'every' | undefined
  /** Tag that a node must have to run the job. */
  tag?: string | undefined
  /** Lock that a run holds. */
  lock?: string | undefined

  // Rules for runs that cannot begin or end as planned.
  /**
   * Rule for a run that is due while another run of the job has not ended. With `queue`, one run waits.
   * With `replace`, the other run is ended first. Default: `skip`, or `allow` for a job with `after`.
   */
  overlap?: 'skip' | 'allow' | 'queue' | 'replace' | undefined
  /**
   * Rule for times at which the group could not run the job. `once`: one run makes up for all times of an outage.
   * `all`: each time gets its run, one after the other. `skip`: they get no run. A time is not missed if its run is at
   * most a minute late, and begins before the next time. Default: once.
   */
  missed?: 'once' | 'skip' | 'all' | undefined
  /** Missed times that are longer ago than this get no run. Minimum: 1m. Default: 1d. */
  missedFor?: string | undefined
  /** Number of retries after a failure. Default: 0, or 10 if `on` is not `success`. */
  retries?: number | undefined
  /** Time before the first retry. It doubles with each further retry, up to an hour. Default: 10s. */
  retryAfter?: string | undefined
  /** Longest time of an attempt. Default: 1d, or 5m for a request. */
  timeout?: string | undefined
  /**
   * Rule for a run whose node dies. `retry`: the run begins again, on another node if possible.
   * `fail`: the run ends as lost. After five lost nodes, the run ends as lost even with `retry`. Default: retry.
   */
  whenLost?: 'retry' | 'fail' | undefined
  /** Maximum of a random delay before each run, unless a person starts it. Default: 0s. */
  delay?: string | undefined
  /** No run begins after this time. */
  expires?: string | undefined
  /** The job is overdue if no run has succeeded for this long. Minimum: 1m. */
  overdueAfter?: string | undefined

  // The history.
  /** Number of ended runs to keep, for each node if the job runs on every node. Default: 20. */
  keepRuns?: number | undefined
  /** How long to keep ended runs. Default: 30d. */
  keepFor?: string | undefined
}

/** An HTTP request. It succeeds with a status from 200 to 299. */
export interface JobRequest {
  /** A request has exactly one of `url` and `urlFile`. */
  url?: string | undefined
  /** Path of a file on the node that contains a secret URL. The job's `user` must be able to read it. */
  urlFile?: string | undefined
  /** Default: POST. */
  method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | undefined
  headers?: Record<string, string> | undefined
  /** Secret headers. Each value is the path of a file on the node, as for `urlFile`. */
  headerFiles?: Record<string, string> | undefined
  body?: string | undefined
}

/** Limits of each process of a command. */
export interface JobLimits {
  /** Processor time. The operating system counts whole seconds. */
  cpu?: string | undefined
  /** Address space of each process, in MiB. */
  memoryMb?: number | undefined
  /** Niceness, from 0 to 19. */
  nice?: number | undefined
}

/** Events of a job after which other jobs can run. */
export type JobEvent =
  | 'success'
  | 'failure'
  /** The first failure of the job, or the first since its last success. */
  | 'broken'
  /** The first success after a failure, or after the job was overdue. */
  | 'recovered'
  | 'overdue'
