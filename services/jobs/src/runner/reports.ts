// Tells the group when attempts start and what they print. Reports are batched, so that a busy node does not
// flood the log: while one report is in flight, new items accumulate for the next.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Output, OutputPart } from '@quorate/client/internal/shared'
import { QuorateError, type QuorateErrorCode } from '@quorate/core'
import type { StartedAttempt } from '../machine/attempts.ts'
import type { JobsReplica, ReportInput } from '../machine/machine.ts'
import { AttemptOutput } from './output.ts'

/** Minimum time between two output reports. */
const outputIntervalMs = 500

/** Maximum number of characters of output per report, which limits a node to about 32,000 per second. */
const outputPerReportMax = 16 * 1024

/** Maximum time that a finished attempt waits for an output report that is still in flight. */
const closeTimeoutMs = 1_000

const retryDelayMs = 500

/** After any other error, such as that of a closed replica, a retry would fail as well. */
const retryableCodes: readonly QuorateErrorCode[] = ['SessionExpired', 'Overloaded', 'StatesDiffer']

type AttemptId = Pick<StartedAttempt, 'run' | 'token'>

/** Sends one report at a time, at least `intervalMs` apart. All requests in between share the next report. */
class ReportScheduler<Result> {
  /** The response to the most recently sent report. */
  lastResponse: Promise<unknown> = Promise.resolve()

  readonly #send: () => Promise<Result>
  readonly #intervalMs: number

  /** The response to the report that was requested but not sent yet; `null` if there is no such report. */
  #nextResponse: Promise<Result> | null = null

  #readyToSend: Promise<unknown> = Promise.resolve()

  constructor(send: () => Promise<Result>, intervalMs: number) {
    this.#send = send
    this.#intervalMs = intervalMs
  }

  /** Schedules a report unless one is already scheduled, and returns its response. */
  request(): Promise<Result> {
    this.#nextResponse ??= this.#readyToSend.then(() => this.#sendNow())
    return this.#nextResponse
  }

  #sendNow(): Promise<Result> {
    this.#nextResponse = null

    const response = this.#send()
    this.lastResponse = response
    this.#readyToSend = Promise.all([response, sleep(this.#intervalMs)])
    return response
  }
}

/** Sends a node's reports. Starts and output are scheduled separately, and only output is rate-limited. */
export class Reports {
  readonly #replica: JobsReplica

  #unreportedStarts: StartedAttempt[] = []
  readonly #startReports = new ReportScheduler(() => this.#sendStarts(), 0)

  readonly #openOutputs = new Map<Output, AttemptId>()
  readonly #outputReports = new ReportScheduler(() => this.#sendOutput(), outputIntervalMs)

  constructor(replica: JobsReplica) {
    this.#replica = replica
  }

  /**
   * Reports that an attempt is about to start, and waits for the group's consent.
   *
   * @throws {Error} if the attempt must not start
   */
  async reportStart(attempt: StartedAttempt): Promise<void> {
    this.#unreportedStarts.push(attempt)

    const acceptedRuns = await this.#startReports.request()
    if (!acceptedRuns.includes(attempt.run)) throw new Error('The run was stopped before it started')
  }

  /**
   * Creates an attempt's output. Everything written to it is reported, until `close` or `flush` detaches it.
   */
  open(attempt: AttemptId): AttemptOutput {
    const output = new AttemptOutput(() => void this.#outputReports.request())
    this.#openOutputs.set(output, attempt)
    return output
  }

  /** Stops reporting an output, and returns the part that has not been reported. */
  async close(output: Output): Promise<OutputPart> {
    this.#openOutputs.delete(output)

    // Wait for a report that is in flight, so that the output is complete when the run ends. The wait must be
    // brief, or an outage would cost the attempt its lease and make it count as lost.
    await Promise.race([this.#outputReports.lastResponse, sleep(closeTimeoutMs, null, { ref: false })])
    return output.take(Number.POSITIVE_INFINITY)
  }

  /** Reports all that is left of an output, and then stops reporting it. */
  async flush(output: Output): Promise<void> {
    while (output.length > 0) await this.#outputReports.request()
    this.#openOutputs.delete(output)
  }

  #sendStarts(): Promise<readonly number[]> {
    const begun = this.#unreportedStarts
    this.#unreportedStarts = []
    return this.#submit({ begun, output: [] })
  }

  async #sendOutput(): Promise<unknown> {
    // There may be nothing to send if an output was closed after it requested this report.
    const pending = [...this.#openOutputs].filter(([output]) => output.length > 0)
    if (pending.length === 0) return

    const lengthPerOutput = Math.ceil(outputPerReportMax / pending.length)
    const parts = pending.map(([output, attempt]) => ({ ...attempt, ...output.take(lengthPerOutput) }))

    return this.#submit({ begun: [], output: parts }).finally(() => {
      const hasMore = [...this.#openOutputs.keys()].some((output) => output.length > 0)
      if (hasMore) void this.#outputReports.request()
    })
  }

  /**
   * Submits a report and returns the ids of the runs that may start, or none after a permanent error.
   * Temporary errors are retried, because duplicate output is better than missing output.
   */
  async #submit(report: ReportInput): Promise<readonly number[]> {
    for (;;) {
      try {
        const { begun } = await this.#replica.submit.report(report)
        return begun
      } catch (error) {
        const isRetryable = error instanceof QuorateError && retryableCodes.includes(error.code)
        if (!isRetryable) return []

        await sleep(retryDelayMs)
      }
    }
  }
}
