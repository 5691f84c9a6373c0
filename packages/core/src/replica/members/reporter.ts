// Tells the group what only this process can know: how long its transport takes to detect a failure, its
// limit on the size of the state, and whether it is stopping.
//
// Sending this report once is not enough, because the group forgets it whenever the process drops out. The
// reporter therefore compares it with the replicated state after every change.

import type { ProcessReport } from '../../machine/state/nodes.ts'
import type { StateMemory } from '../../machine/state/replicated-state.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'

interface ReporterOptions {
  readonly clock: Clock
  submit(command: '$report', report: ProcessReport): Promise<unknown>

  /** Returns the report that the group should have. */
  currentReport(): ProcessReport

  /** Returns the report that the replicated state has. */
  replicatedReport(): ProcessReport
}

/** Delay before a report is resubmitted after an error, such as the expiry of this process's session. */
const retryDelayMs = 1000

/** A state counts as tiny if it would fit into its limit more than this many times. */
const tinyStateRatio = 100

/**
 * Builds the report of a process. While the state is tiny, the size limit alone is not worth a log entry, so
 * it is left out unless the group already has a limit or there is a failure detection time to report anyway.
 */
export function createReport(
  facts: ProcessReport & { readonly stateBytesMax: number },
  memory: StateMemory,
): ProcessReport {
  const isStateTiny = memory.bytes + memory.idempotencyBytes < facts.stateBytesMax / tinyStateRatio
  const groupHasLimit = Number.isFinite(memory.bytesMax)
  const includesLimit = !isStateTiny || groupHasLimit || facts.failureDetectionMs > 0

  return includesLimit ? facts : { ...facts, stateBytesMax: null }
}

export class Reporter {
  readonly #options: ReporterOptions
  #cancelRetry: CancelTimer = () => {}
  #isClosed = false

  /** The latest report that was submitted, until it is applied or its retry delay is over. */
  #inFlight: ProcessReport | null = null

  constructor(options: ReporterOptions) {
    this.#options = options
  }

  /** Submits a new report if the last one is out of date. */
  update(): void {
    if (this.#isClosed) return

    const report = this.#options.currentReport()
    const lastReport = this.#inFlight ?? this.#options.replicatedReport()
    if (!isSameReport(report, lastReport)) this.#submit(report)
  }

  close(): void {
    this.#isClosed = true
    this.#cancelRetry()
  }

  #submit(report: ProcessReport): void {
    this.#cancelRetry()
    this.#inFlight = report

    // Both callbacks do nothing if a newer report has replaced this one in the meantime.
    const finish = (): void => {
      if (this.#inFlight !== report) return

      this.#inFlight = null
      this.update()
    }

    const finishAfterDelay = (): void => {
      if (this.#isClosed || this.#inFlight !== report) return
      this.#cancelRetry = this.#options.clock.setTimer(retryDelayMs, finish)
    }

    this.#options.submit('$report', report).then(finish, finishAfterDelay)
  }
}

function isSameReport(a: ProcessReport, b: ProcessReport): boolean {
  return (
    a.failureDetectionMs === b.failureDetectionMs &&
    a.isStopping === b.isStopping &&
    a.stateBytesMax === b.stateBytesMax
  )
}
