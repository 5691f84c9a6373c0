// The client for the job service. A job defines what to run and when, and a run is one execution of a job.

import { Lease } from '@quorate/lease'
import type { SignalOptions } from '../base/abort.ts'
import { type InputOf, ServiceCalls } from '../base/calls.ts'
import { emitWarning } from '../base/channels/node.ts'
import { type ChangeOptions, nullIfNotFound } from '../base/conditions.ts'
import { checkExactJson, encodeJson } from '../base/encode.ts'
import { ServiceError } from '../base/errors.ts'
import { type ClientOptions, Nodes } from '../base/nodes.ts'
import { checkNoOptions, checkOptions } from '../base/options.ts'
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

/** Selects runs. `text` matches the runs whose output or message contains that string. */
export type RunFilter = Omit<InputOf<JobsOperations['queries']['runs']>, 'cursor' | 'limit'>

/** By default, the period is one hour before and after now, with at most 500 past runs and 500 due times. */
export type ScheduleOptions = Omit<InputOf<JobsOperations['queries']['schedule']>, 'text'>

/**
 * An event from `JobClient.follow`: either the next part of a run's output, or the end of the run.
 *
 * The service keeps only the tail of a long output. `missed` is the number of characters that were lost just
 * before `text`.
 */
export type RunEvent =
  | { readonly type: 'output'; readonly text: string; readonly missed: number }
  | { readonly type: 'end'; readonly run: RunInfo }

const jobsPerPage = 1_000
const relatedNamesPerRequestMax = 100

/**
 * A client of the job service. All its methods can throw a `ServiceError`. If a node fails, the client sends
 * a change to the next one, and the group applies it only once.
 *
 * ```ts
 * await using client = new JobClient({ urls: ['https://10.0.0.1:8090', 'https://10.0.0.2:8090'] })
 * await client.put('backup', { cron: '0 2 * * *', command: 'pg_dump -f /backup/db.sql' })
 * const [run] = await client.run('backup')
 * for await (const event of client.follow(run)) console.log(event)
 * ```
 */
export class JobClient implements AsyncDisposable {
  readonly #calls: JobCalls
  readonly #options: ClientOptions

  /** Ends when the client is closed, which stops all calls to `work`. */
  readonly #openLease = new Lease({})

  /** @throws {TypeError} if an entry of `urls` is not a URL */
  constructor(options: ClientOptions) {
    this.#calls = openCalls(options)
    this.#options = options
  }

  /** Yields the jobs whose names start with `prefix`, ordered by name. */
  list(prefix = '', ...extra: []): AsyncGenerator<JobInfo> {
    checkNoOptions(extra)
    return this.#calls.list('list', { prefix, limit: jobsPerPage })
  }

  /**
   * Yields the named jobs that exist, the chains of jobs that they run after, and the jobs that run directly
   * after one of the names. Each job appears once. A node of 0.2.0 cannot select them, and returns all jobs.
   */
  listRelated(names: readonly string[], ...extra: []): AsyncGenerator<JobInfo> {
    checkNoOptions(extra)
    if (!Array.isArray(names) || names.some((name) => typeof name !== 'string')) {
      throw new TypeError("`names` must be an array of strings, as in ['backup']")
    }

    return withoutDuplicates(this.#queryRelated(names))
  }

  async *#queryRelated(names: readonly string[]): AsyncGenerator<JobInfo> {
    try {
      for (let first = 0; first < names.length; first += relatedNamesPerRequestMax) {
        const relatedTo = names.slice(first, first + relatedNamesPerRequestMax)
        yield* this.#calls.list('list', { relatedTo, limit: jobsPerPage })
      }
    } catch (error) {
      if (!(error instanceof ServiceError) || error.code !== 'bad-request') throw error
      yield* this.list()
    }
  }

  /** Returns a job with its next due times and its recent runs, or `null` if it does not exist. */
  async get(job: string, ...extra: []): Promise<JobDetails | null> {
    checkNoOptions(extra)
    return nullIfNotFound(() => this.#calls.query('get', { job }))
  }

  /**
   * Creates or replaces a job.
   *
   * @throws {ServiceError} `revision-mismatch` if the condition does not hold, or `identity-needed` if the
   * job has a command or request and the client is not authenticated
   */
  async put(job: string, spec: JobSpec, options: PutJobOptions = {}): Promise<JobChange> {
    checkOptions(options, { condition: true, paused: true })
    const { condition, paused } = options

    return await this.#calls.submit('put', { job, spec: normalizeSpec(spec), condition, paused })
  }

  /**
   * Runs the checks of `put` that do not depend on other jobs, without changing anything. Omit `spec` to
   * check a deletion. Returns the change's effect on each quota, so the caller can add up several changes.
   *
   * @throws {ServiceError} in the same cases as `put`
   */
  async checkChange(job: string, spec?: JobSpec, ...extra: []): Promise<readonly QuotaUse[]> {
    checkNoOptions(extra)
    return await this.#calls.query('checkChange', { job, spec: spec && normalizeSpec(spec) })
  }

  /**
   * Deletes a job with its history, and stops its runs. Returns false if it did not exist.
   *
   * @throws {ServiceError} `revision-mismatch` if the condition does not hold
   */
  async delete(job: string, options: ChangeOptions = {}): Promise<boolean> {
    checkOptions(options, { condition: true })
    const { condition } = options

    const result = await nullIfNotFound(() => this.#calls.submit('delete', { job, condition }))
    return result !== null
  }

  /**
   * Pauses a job, so that it can only be started manually until it is resumed.
   *
   * @throws {ServiceError} `not-found`
   */
  async pause(job: string, ...extra: []): Promise<void> {
    checkNoOptions(extra)
    await this.#calls.submit('pause', { job, paused: true })
  }

  /**
   * Resumes a paused job.
   *
   * @throws {ServiceError} `not-found`
   */
  async resume(job: string, ...extra: []): Promise<void> {
    checkNoOptions(extra)
    await this.#calls.submit('pause', { job, paused: false })
  }

  /** Lets a group that was restored from a backup run jobs. Returns false if they were not on hold. */
  async resumeRestored(...extra: []): Promise<boolean> {
    checkNoOptions(extra)
    const { resumed } = await this.#calls.submit('resumeRestored', undefined)
    return resumed
  }

  /**
   * Starts a job now. Returns the ids of its runs: several if it runs on every node.
   *
   * @throws {ServiceError} `not-found`, or `not-startable` with the reason in its message
   */
  async run(job: string, ...extra: []): Promise<readonly number[]> {
    checkNoOptions(extra)
    const { runs } = await this.#calls.submit('run', { job })
    return runs
  }

  /**
   * Stops a run. Has no effect if the run has already finished.
   *
   * @throws {ServiceError} `not-found`
   */
  async stop(run: number, ...extra: []): Promise<void> {
    checkNoOptions(extra)
    await this.#calls.submit('stop', { run })
  }

  /** Yields runs, the newest first. */
  runs(filter: RunFilter = {}): AsyncGenerator<RunInfo> {
    checkOptions(filter, { job: true, status: true, text: true })
    return this.#calls.list('runs', filter)
  }

  /** Returns a run with its attempts, or `null` if it does not exist or is no longer kept. */
  async getRun(run: number, ...extra: []): Promise<RunDetails | null> {
    checkNoOptions(extra)
    return nullIfNotFound(() => this.#calls.query('getRun', { run }))
  }

  /**
   * Returns a run's output so far. Only the tail of a long output is kept.
   *
   * @throws {ServiceError} `not-found`
   */
  async output(run: number, ...extra: []): Promise<string> {
    checkNoOptions(extra)
    return this.#calls.query('output', { run })
  }

  /**
   * Yields the output so far, then each new part, and finally the end of the run. If the node fails, the
   * client continues on another one, or waits until a node responds again.
   *
   * @throws {ServiceError} `not-found`, also if the group loses the run in the meantime
   * @throws the signal's reason, when the signal fires
   */
  async *follow(run: number, options: SignalOptions = {}): AsyncGenerator<RunEvent> {
    checkOptions(options, { signal: true })

    // A group that has lost data uses ids again, so each stream checks that it still finds the same run.
    const { dueMs } = await this.#calls.query('getRun', { run }, options)

    // Offset of the next expected character, from which a new stream resumes.
    let from = 0

    for await (const { value } of this.#calls.stream('output', () => ({ run, from, dueMs }), options)) {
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
  async schedule(options: ScheduleOptions = {}): Promise<Schedule> {
    checkOptions(options, { fromMs: true, untilMs: true, limit: true })
    return this.#calls.query('schedule', options)
  }

  /**
   * Yields the names of jobs that have changed, or whose runs have changed. An empty list means that any job
   * may have changed.
   *
   * @throws the signal's reason, when the signal fires
   */
  async *changes(options: SignalOptions = {}): AsyncGenerator<readonly string[]> {
    checkOptions(options, { signal: true })

    for await (const { value } of this.#calls.stream('changes', () => undefined, options)) {
      yield value ?? []
    }
  }

  /**
   * Runs jobs with handlers in this process, until the signal fires or the client is closed. Then waits
   * until the last run has finished.
   *
   * ```ts
   * await client.work({ 'send-mail': ({ input, signal }) => sendMail(input.to, { signal }) }, { signal })
   * ```
   *
   * The group gives each run to one of the applications that have its handler. If no node responds, the
   * client retries indefinitely.
   */
  async work(handlers: Readonly<Record<string, Handler>>, options: SignalOptions = {}): Promise<void> {
    checkHandlers(handlers)
    checkOptions(options, { signal: true })

    // Separate connections, because `performWork` may have to switch to a node that permits handlers.
    const calls = openCalls(this.#options)
    const working = new Lease({ within: [this.#openLease], signal: options.signal })

    try {
      await performWork(calls, handlers, working.signal, this.#options.warn ?? emitWarning)
    } finally {
      working.dispose()
      calls.nodes.close()
    }
  }

  async close(): Promise<void> {
    this.#openLease.end()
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

async function* withoutDuplicates(jobs: AsyncIterable<JobInfo>): AsyncGenerator<JobInfo> {
  const seenNames = new Set<string>()

  for await (const job of jobs) {
    if (seenNames.has(job.name)) continue
    seenNames.add(job.name)
    yield job
  }
}

function openCalls(options: ClientOptions): JobCalls {
  return new ServiceCalls(new Nodes(options.urls, options), 'jobs')
}

/** Specs are stored as JSON. A Date is fine as a job's time, but the handler must get its `input` unchanged. */
function normalizeSpec(spec: JobSpec): JobSpec {
  checkExactJson({ input: spec?.input })
  return JSON.parse(encodeJson(spec) ?? 'null')
}
