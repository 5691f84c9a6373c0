// The client of the job service. It uses the service only through HTTP.

import { Lease } from '@quorate/lease'
import { checkSignalOption, type SignalOptions } from '../base/abort.ts'
import { type InputOf, ServiceCalls } from '../base/calls.ts'
import { warnProcess } from '../base/channels/node.ts'
import { type ChangeOptions, orNull } from '../base/conditions.ts'
import { encodeJson } from '../base/encode.ts'
import { type ClientOptions, Nodes } from '../base/nodes.ts'
import type {
  JobChange,
  JobDetails,
  JobInfo,
  JobSpec,
  JobsOperations,
  QuotaUse,
  RunDetails,
  RunInfo,
  Schedule,
} from '../types.ts'
import { checkHandlers, type Handler, type JobCalls, performWork } from './work.ts'

export interface PutJobOptions extends ChangeOptions {
  /** Also pauses or resumes the job. Default: a new job is not paused, and an existing one stays as it is. */
  readonly paused?: boolean | undefined
}

/** `text` is a string that the output or the message must contain. */
export type RunFilter = Omit<InputOf<JobsOperations['queries']['runs']>, 'cursor' | 'limit'>

/**
 * By default, the period is from an hour ago to an hour from now, with at most 500 past runs and 500 due
 * times.
 */
export type ScheduleOptions = Omit<InputOf<JobsOperations['queries']['schedule']>, 'text'>

/**
 * `output`: the next part of the output. `end`: the run has ended.
 *
 * The service keeps only the end of a long output. `missed` is the number of characters that are lost just
 * before `text`.
 */
export type RunEvent =
  | { readonly type: 'output'; readonly text: string; readonly missed: number }
  | { readonly type: 'end'; readonly run: RunInfo }

/** A spec is stored as JSON. So a Date in its `input` becomes a string, and NaN is rejected. */
const toStored = (spec: JobSpec): JobSpec => JSON.parse(encodeJson(spec) ?? 'null')

/**
 * A client of the job service. All its methods can throw a `ServiceError`. If a node fails, the client sends
 * a change to the next one, and the group applies it only once.
 *
 * ```ts
 * await using client = new JobClient({ urls: ['http://10.0.0.1:8090', 'http://10.0.0.2:8090'] })
 * await client.put('backup', { cron: '0 2 * * *', command: 'pg_dump -f /backup/db.sql' })
 * const [run] = await client.run('backup')
 * for await (const event of client.follow(run)) console.log(event)
 * ```
 */
export class JobClient implements AsyncDisposable {
  readonly #calls: JobCalls
  readonly #options: ClientOptions
  /** Ends when the client is closed. */
  readonly #open = new Lease({})

  /** @throws {TypeError} an entry of `urls` is not a URL */
  constructor(options: ClientOptions) {
    this.#calls = openCalls(options)
    this.#options = options
  }

  /** Yields the jobs whose names start with `prefix`, ordered by name. */
  list(prefix = ''): AsyncGenerator<JobInfo> {
    return this.#calls.list('list', { prefix, limit: 1_000 })
  }

  /** Returns a job with its next times and its last runs, or `null` if it does not exist. */
  get(job: string): Promise<JobDetails | null> {
    return orNull(() => this.#calls.query('get', { job }))
  }

  /**
   * Creates or replaces a job.
   *
   * @throws {ServiceError} `revision-mismatch`: the condition does not hold; `identity-needed`: the job has a
   *   command or request, and the client has not proven who it is
   */
  async put(job: string, spec: JobSpec, { condition, paused }: PutJobOptions = {}): Promise<JobChange> {
    return await this.#calls.submit('put', { job, spec: toStored(spec), condition, paused })
  }

  /**
   * Makes those checks of `put` that do not depend on other jobs, and changes nothing. Without `spec`, it
   * checks a deletion. Returns what the change means for each quota, so that the caller can add up several
   * changes.
   *
   * @throws {ServiceError} as `put`
   */
  async checkChange(job: string, spec?: JobSpec): Promise<readonly QuotaUse[]> {
    return await this.#calls.query('checkChange', { job, spec: spec && toStored(spec) })
  }

  /**
   * Deletes a job with its history, and stops its runs. Returns false if it did not exist.
   *
   * @throws {ServiceError} `revision-mismatch`: the condition does not hold
   */
  async delete(job: string, { condition }: ChangeOptions = {}): Promise<boolean> {
    return (await orNull(() => this.#calls.submit('delete', { job, condition }))) !== null
  }

  /** Pauses a job. Until `resume`, it starts only by hand. @throws {ServiceError} `not-found` */
  async pause(job: string): Promise<void> {
    await this.#calls.submit('pause', { job, paused: true })
  }

  /** Resumes a paused job. @throws {ServiceError} `not-found` */
  async resume(job: string): Promise<void> {
    await this.#calls.submit('pause', { job, paused: false })
  }

  /** Lets a group that was restored from a backup run jobs. Returns false if they were not on hold. */
  async resumeRestored(): Promise<boolean> {
    return (await this.#calls.submit('resumeRestored', undefined)).resumed
  }

  /**
   * Starts a job now. Returns the ids of its runs: several if it runs on every node.
   *
   * @throws {ServiceError} `not-found`; `not-startable`: the message says why
   */
  async run(job: string): Promise<readonly number[]> {
    return (await this.#calls.submit('run', { job })).runs
  }

  /** Stops a run. Has no effect if it has ended already. @throws {ServiceError} `not-found` */
  async stop(run: number): Promise<void> {
    await this.#calls.submit('stop', { run })
  }

  /** Yields runs, the newest first. */
  runs(filter: RunFilter = {}): AsyncGenerator<RunInfo> {
    return this.#calls.list('runs', filter)
  }

  /** Returns a run with its attempts, or `null` if it does not exist or is no longer kept. */
  getRun(run: number): Promise<RunDetails | null> {
    return orNull(() => this.#calls.query('getRun', { run }))
  }

  /** Returns the output so far. Only the end of a long output is kept. @throws {ServiceError} `not-found` */
  output(run: number): Promise<string> {
    return this.#calls.query('output', { run })
  }

  /**
   * Yields the output so far, then each new part, and finally the end of the run. If the node fails, the
   * client continues on another one, or waits until a node responds again.
   *
   * @throws {ServiceError} `not-found`
   * @throws the signal's reason, when the signal fires
   */
  async *follow(run: number, options: SignalOptions = {}): AsyncGenerator<RunEvent> {
    let from = 0
    for await (const { value } of this.#calls.stream('output', () => ({ run, from }), options)) {
      if (value === null) continue
      if (value.type === 'end') {
        yield value
        return
      }
      const { text, end } = value
      const missed = end - text.length - from
      from = end
      yield { type: 'output', text, missed }
    }
  }

  /** Returns what ran, what comes next, and what each node can run. */
  schedule(options: ScheduleOptions = {}): Promise<Schedule> {
    return this.#calls.query('schedule', options)
  }

  /**
   * Yields the names of jobs that have changed, or whose runs have changed. An empty list means that any job
   * may have changed.
   *
   * @throws the signal's reason, when the signal fires
   */
  async *changes(options: SignalOptions = {}): AsyncGenerator<readonly string[]> {
    for await (const { value } of this.#calls.stream('changes', () => undefined, options)) yield value ?? []
  }

  /**
   * Performs jobs with handlers in this process, until the signal fires or the client is closed. Then waits
   * until the last run has finished.
   *
   * ```ts
   * await client.work({ 'send-mail': ({ input, signal }) => sendMail(input.to, { signal }) }, { signal })
   * ```
   *
   * The group gives each run to one of the applications that have its handler. If no node responds, the
   * client tries again without a timeout.
   */
  async work(handlers: Readonly<Record<string, Handler>>, options: SignalOptions = {}): Promise<void> {
    checkHandlers(handlers)
    checkSignalOption(options)
    // Separate connections, because `performWork` may have to switch to a node that permits handlers.
    const calls = openCalls(this.#options)
    const working = new Lease({ within: [this.#open], signal: options.signal })
    try {
      await performWork(calls, handlers, working.signal, this.#options.warn ?? warnProcess)
    } finally {
      working.dispose()
      calls.nodes.close()
    }
  }

  async close(): Promise<void> {
    this.#open.end()
    this.#calls.nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'JobClient'
  }
}

const openCalls = (options: ClientOptions): JobCalls =>
  new ServiceCalls(new Nodes(options.urls, options), 'jobs')
