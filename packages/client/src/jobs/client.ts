// The client of the job service. It uses the service only through HTTP.

import type { ChangeOptions } from '../base/conditions.ts'
import { headersOf, orNull } from '../base/conditions.ts'
import { encodeName, encodeQuery } from '../base/encode.ts'
import { resultOf } from '../base/errors.ts'
import { follow } from '../base/event-stream.ts'
import { askOnce } from '../base/exactly-once.ts'
import type { ClientOptions } from '../base/nodes.ts'
import { Nodes, type Request } from '../base/nodes.ts'
import type {
  JobChange,
  JobDetails,
  JobInfo,
  JobPage,
  RunDetails,
  RunInfo,
  RunPage,
  RunStatus,
  Schedule,
} from './answers.ts'
import type { JobSpec } from './job-spec.ts'
import { type Handler, performWork } from './work.ts'

export interface RunFilter {
  readonly job?: string | undefined
  readonly status?: RunStatus | undefined
  /** Text that the output or the message must contain. */
  readonly text?: string | undefined
}

export interface ScheduleOptions {
  /** Default: an hour ago. */
  readonly fromMs?: number | undefined
  /** Default: an hour from now. */
  readonly untilMs?: number | undefined
  /** Highest number of past runs, and of next due times. Default: 500. */
  readonly limit?: number | undefined
}

/**
 * `output`: the next part of the output. `end`: the run has ended.
 *
 * The service keeps only the end of a long output. `missed` is the number of characters that are lost just before
 * `text`.
 */
export type RunEvent =
  | { readonly type: 'output'; readonly text: string; readonly missed: number }
  | { readonly type: 'end'; readonly run: RunInfo }

/**
 * A client of the job service. All its methods can throw a `ServiceError`. If a node fails, the client sends a change
 * to the next one, and the group applies it only once.
 *
 * ```ts
 * await using client = new JobClient({ urls: ['http://10.0.0.1:8090', 'http://10.0.0.2:8090'] })
 * await client.put('backup', { cron: '0 2 * * *', command: 'pg_dump -f /backup/db.sql' })
 * const [run] = await client.run('backup')
 * for await (const event of client.follow(run)) console.log(event)
 * ```
 */
export class JobClient implements AsyncDisposable {
  readonly #nodes: Nodes
  readonly #options: ClientOptions

  /** @throws {TypeError} an entry of `urls` is not a URL */
  constructor(options: ClientOptions) {
    this.#nodes = new Nodes(options.urls, options)
    this.#options = options
  }

  /** Yields the jobs whose names begin with `prefix`, ordered by name. */
  async *list(prefix = ''): AsyncGenerator<JobInfo> {
    for (let after: string | null | undefined; after !== null; ) {
      const page: JobPage = await this.#get('/jobs', { prefix, after, limit: 1_000 })
      yield* page.jobs
      after = page.after
    }
  }

  /** Returns a job with its next times and its last runs, or `null` if it does not exist. */
  get(job: string): Promise<JobDetails | null> {
    return orNull(() => this.#get(pathOf(job)))
  }

  /**
   * Creates or replaces a job.
   *
   * @throws {ServiceError} `revision-mismatch`: the condition does not hold; `identity-needed`: the job has a command
   *   or request, and the client has not proven who it is
   */
  put(job: string, spec: JobSpec, options: ChangeOptions = {}): Promise<JobChange> {
    return this.#change('PUT', pathOf(job), spec, options)
  }

  /**
   * Deletes a job with its history, and ends its runs. Returns false if it did not exist.
   *
   * @throws {ServiceError} `revision-mismatch`: the condition does not hold
   */
  async delete(job: string, options: ChangeOptions = {}): Promise<boolean> {
    const deleted = await orNull(async () => {
      await this.#change('DELETE', pathOf(job), undefined, options)
      return true
    })
    return deleted ?? false
  }

  /** Pauses a job. Until `resume`, it starts only by hand. @throws {ServiceError} `not-found` */
  async pause(job: string): Promise<void> {
    await this.#change('PUT', `${pathOf(job)}/paused`, { paused: true })
  }

  /** Ends a pause. @throws {ServiceError} `not-found` */
  async resume(job: string): Promise<void> {
    await this.#change('PUT', `${pathOf(job)}/paused`, { paused: false })
  }

  /**
   * Starts a job now. Returns the ids of its runs: several if it runs on every node.
   *
   * @throws {ServiceError} `not-found`; `not-startable`: the message says why
   */
  async run(job: string): Promise<readonly number[]> {
    return (await this.#change<{ runs: number[] }>('POST', `${pathOf(job)}/runs`)).runs
  }

  /** Ends a run. Has no effect if it has ended already. @throws {ServiceError} `not-found` */
  async stop(run: number): Promise<void> {
    await this.#change('POST', `/runs/${run}/stop`)
  }

  /** Yields runs, the newest first. */
  async *runs(filter: RunFilter = {}): AsyncGenerator<RunInfo> {
    for (let before: number | null | undefined; before !== null; ) {
      const page: RunPage = await this.#get('/runs', { ...filter, before })
      yield* page.runs
      before = page.before
    }
  }

  /** Returns a run with its attempts, or `null` if it does not exist or is no longer kept. */
  getRun(run: number): Promise<RunDetails | null> {
    return orNull(() => this.#get(`/runs/${run}`))
  }

  /** Returns the output so far. Only the end of a long output is kept. @throws {ServiceError} `not-found` */
  output(run: number): Promise<string> {
    return this.#get(`/runs/${run}/output`)
  }

  /**
   * Yields the output so far, then each new part, and finally the end of the run. If the node fails, the client
   * continues on another one, or waits until a node answers again.
   *
   * @throws {ServiceError} `not-found`
   * @throws the signal's reason, when the signal fires
   */
  async *follow(run: number, signal: AbortSignal = new AbortController().signal): AsyncGenerator<RunEvent> {
    let from = 0
    const request = (): Request => ({ method: 'GET', path: `/runs/${run}/output/events?from=${from}` })
    for await (const { event, data } of follow(this.#nodes, request, signal)) {
      if (event === 'output') {
        const { text, end } = data as { text: string; end: number }
        const missed = end - text.length - from
        from = end
        yield { type: 'output', text, missed }
      }
      if (event !== 'end') continue
      yield { type: 'end', run: data as unknown as RunInfo }
      return
    }
  }

  /** Returns what ran, what comes next, and what each node can run. */
  schedule(options: ScheduleOptions = {}): Promise<Schedule> {
    return this.#get('/schedule', { ...options })
  }

  /**
   * Yields the names of jobs that have changed, or whose runs have changed. An empty list means that any job
   * may have changed.
   *
   * @throws the signal's reason, when the signal fires
   */
  async *changes(signal: AbortSignal): AsyncGenerator<readonly string[]> {
    for await (const { event, data } of follow(this.#nodes, '/schedule/events', signal))
      yield event === 'change' ? (data['jobs'] as string[]) : []
  }

  /**
   * Performs jobs with handlers in this process, until the signal fires. Then waits until the last run has ended.
   *
   * ```ts
   * await client.work({ 'send-mail': ({ input, signal }) => sendMail(input.to, { signal }) }, signal)
   * ```
   *
   * The group gives each run to one of the applications that have its handler. If no node answers, the client tries
   * again without a time limit.
   */
  work(handlers: Readonly<Record<string, Handler>>, signal: AbortSignal): Promise<void> {
    // Separate connections, because `performWork` may have to switch to a node that permits handlers.
    const nodes = new Nodes(this.#options.urls, this.#options)
    return performWork(nodes, handlers, signal).finally(() => nodes.close())
  }

  async close(): Promise<void> {
    this.#nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #get<T>(path: string, query: Readonly<Record<string, unknown>> = {}): Promise<T> {
    const search = encodeQuery(query)
    return resultOf(await this.#nodes.ask(() => ({ method: 'GET', path: `${path}?${search}` })))
  }

  async #change<T>(
    method: 'PUT' | 'POST' | 'DELETE',
    path: string,
    body?: object,
    { condition = 'any' }: ChangeOptions = {},
  ): Promise<T> {
    const request = { method, path, headers: headersOf(condition), body }
    return resultOf(await askOnce(this.#nodes, request))
  }
}

const pathOf = (job: string): string => `/jobs/${encodeName('job', job)}`
