// Tells the group what only this process knows: the failure detection time of its transport, its limit for
// the state, and whether it is stopping. The group forgets a report when the process leaves, so the reporter
// compares after each change.

import type { ProcessReport } from '../../machine/state/nodes.ts'
import type { StateMemory } from '../../machine/state/replicated-state.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'

interface ReporterOptions {
  readonly clock: Clock
  /** Returns what is true now. */
  present(): ProcessReport
  /** Returns what the replicated state knows. */
  known(): ProcessReport
  submit(command: '$report', report: ProcessReport): Promise<unknown>
}

/** Pause before a report is submitted again after an error, such as the end of this process's session. */
const pauseMs = 1000

/** Returns the report of a process. While the state is tiny, the limit alone is not worth a log entry. */
export function makeReport(
  facts: ProcessReport & { readonly stateBytesMax: number },
  { bytes, idempotencyBytes, bytesMax }: StateMemory,
): ProcessReport {
  const isTiny = bytes + idempotencyBytes < facts.stateBytesMax / 100
  const isNeeded = !isTiny || Number.isFinite(bytesMax) || facts.failureDetectionMs > 0
  return isNeeded ? facts : { ...facts, stateBytesMax: null }
}

export class Reporter {
  readonly #options: ReporterOptions
  /** The report that was submitted last, until it completes. */
  #inFlight: ProcessReport | null = null
  #cancelPause: CancelTimer = () => {}
  #ended = false

  constructor(options: ReporterOptions) {
    this.#options = options
  }

  /** Submits a report if the last one is outdated. */
  update(): void {
    const { clock, present, known, submit } = this.#options
    if (this.#ended) return
    const report = present()
    const last = this.#inFlight ?? known()
    if (
      report.failureDetectionMs === last.failureDetectionMs &&
      report.isStopping === last.isStopping &&
      report.stateBytesMax === last.stateBytesMax
    ) {
      return
    }
    this.#cancelPause()
    this.#inFlight = report
    const onResponse = (): void => {
      if (this.#inFlight !== report) return
      this.#inFlight = null
      this.update()
    }
    submit('$report', report).then(onResponse, () => {
      if (!this.#ended && this.#inFlight === report) this.#cancelPause = clock.setTimer(pauseMs, onResponse)
    })
  }

  end(): void {
    this.#ended = true
    this.#cancelPause()
  }
}
