// Reports the beginnings of attempts, and their output, to the group. While one report is in flight, the
// parts of the next one are collected. So a node that starts or performs many attempts does not fill the log
// with reports.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Output, OutputPart } from '@quorate/client/internal/shared'
import { QuorateError, type QuorateErrorCode } from '@quorate/core'
import type { JobsReplica, ReportInput } from '../machine/machine.ts'
import { AttemptOutput } from './output.ts'

/** Time between two reports of output, in milliseconds. */
const outputEveryMs = 500
/**
 * Maximum number of characters of output in one report. So a node reports about 32,000 characters a second at
 * most.
 */
const outputMax = 16 * 1024
/** Longest wait for the response to the last report of an attempt that has ended, in milliseconds. */
const lastResponseMsMax = 1_000
/** Time before a report is repeated after a temporary error, in milliseconds. */
const repeatAfterMs = 500

/** Errors after which a repeated report can succeed. */
const temporary: readonly QuorateErrorCode[] = ['SessionExpired', 'Overloaded']

type StartedAttempt = ReportInput['begun'][number]
type AttemptId = Pick<StartedAttempt, 'run' | 'token'>

/** Sends reports one after the other. Several calls of `next` can wait for the same report. */
class ReportQueue<Result> {
  readonly #report: () => Promise<Result>
  readonly #everyMs: number
  #next: Promise<Result> | null = null
  /** Fulfilled when the last report has its response. */
  responded: Promise<unknown> = Promise.resolve()
  /** Fulfilled when the next report may be sent. */
  #free: Promise<unknown> = Promise.resolve()

  constructor(report: () => Promise<Result>, everyMs: number) {
    this.#report = report
    this.#everyMs = everyMs
  }

  /** Returns the response to the next report. */
  next(): Promise<Result> {
    this.#next ??= this.#free.then(() => {
      this.#next = null
      const responded = this.#report()
      this.responded = responded
      this.#free = Promise.all([responded, sleep(this.#everyMs)])
      return responded
    })
    return this.#next
  }
}

export class Reports {
  readonly #replica: JobsReplica
  #begun: StartedAttempt[] = []
  readonly #startReports = new ReportQueue(() => this.#reportBegun(), 0)
  readonly #outputs = new Map<Output, AttemptId>()
  readonly #outputReports = new ReportQueue(() => this.#reportOutput(), outputEveryMs)

  constructor(replica: JobsReplica) {
    this.#replica = replica
  }

  /** @throws {Error} the attempt must not start */
  async begin(begun: StartedAttempt): Promise<void> {
    this.#begun.push(begun)
    if (!(await this.#startReports.next()).includes(begun.run)) {
      throw new Error('The run was stopped before it started')
    }
  }

  /** Returns the output of an attempt. Everything that is written to it is reported. */
  open(attempt: AttemptId): AttemptOutput {
    const output = new AttemptOutput(() => void this.#outputReports.next())
    this.#outputs.set(output, attempt)
    return output
  }

  /**
   * Stops reporting an output, and returns the part that was not reported. First waits for the response to
   * the last report, so that the output is complete when the run ends. Waits only briefly: in an outage, the
   * attempt would otherwise lose its lease, and count as lost.
   */
  async close(output: Output): Promise<OutputPart> {
    this.#outputs.delete(output)
    await Promise.race([this.#outputReports.responded, sleep(lastResponseMsMax, null, { ref: false })])
    return output.take(Number.POSITIVE_INFINITY)
  }

  /** Reports the whole output, and then stops reporting it. */
  async flush(output: Output): Promise<void> {
    while (output.length > 0) await this.#outputReports.next()
    this.#outputs.delete(output)
  }

  #reportBegun(): Promise<readonly number[]> {
    const begun = this.#begun
    this.#begun = []
    return this.#untilResponse({ begun, output: [] })
  }

  async #reportOutput(): Promise<unknown> {
    const waiting = [...this.#outputs].filter(([output]) => output.length > 0)
    // An output may have been closed since it asked for this report.
    if (waiting.length === 0) return
    const share = Math.ceil(outputMax / waiting.length)
    const output = waiting.map(([output, attempt]) => ({ ...attempt, ...output.take(share) }))
    return this.#untilResponse({ begun: [], output }).finally(() => {
      if ([...this.#outputs.keys()].some(({ length }) => length > 0)) void this.#outputReports.next()
    })
  }

  /** Repeats a report after temporary errors. It is better to have some output twice than not at all. */
  async #untilResponse(report: ReportInput): Promise<readonly number[]> {
    for (;;) {
      try {
        return (await this.#replica.submit.report(report)).begun
      } catch (error) {
        // After any other error, a repeated report would fail, too. For example, the replica may have ended.
        if (!(error instanceof QuorateError && temporary.includes(error.code))) return []
        await sleep(repeatAfterMs)
      }
    }
  }
}
