// The journal keeps the timestamped log of a fault injection run, and collects the findings that decide its
// verdict. A violation is a guarantee that the system under test broke.

import { NotJudged } from './wait-budget.ts'

/** The outcome of a run. `undecided` means that no violation was found, but some check could not be made. */
export type Verdict = 'ok' | 'violation' | 'undecided'

/**
 * When the log exceeds this many lines, its older half is dropped, so that memory stays bounded even if a run
 * takes hours.
 */
const linesMax = 200_000

const timestampWidth = 9
const nsPerMs = 1e6

export class Journal {
  /** The most recent lines of the log, including those that were not printed. */
  readonly lines: string[] = []

  readonly violations: string[] = []

  /** Messages about checks that could not be made, for example because the host was busy. */
  readonly notJudged: string[] = []

  /** Number of errors in the test cluster itself, such as a daemon that did not start. */
  troubles = 0

  /** The `instantMs()` at which the run started. Timestamps in the log are relative to it. */
  readonly beginMs: number = instantMs()

  readonly #log: (line: string) => void

  /** @param log prints a line */
  constructor(log: (line: string) => void) {
    this.#log = log
  }

  /** Time since the start of the run. */
  get nowMs(): number {
    return instantMs() - this.beginMs
  }

  /** True until the first violation. */
  get isFine(): boolean {
    return this.violations.length === 0
  }

  get verdict(): Verdict {
    if (!this.isFine) return 'violation'
    return this.notJudged.length > 0 ? 'undecided' : 'ok'
  }

  /** Adds a violation. The CLI prints its message at the end of the run. */
  addViolation(violation: string): void {
    this.violations.push(violation)
    this.note(`VIOLATION: ${violation}`)
    this.print('A violation was found. The run ends.')
  }

  /** Records a failed wait as a violation, unless the host was busy, or there is an earlier violation. */
  giveUp(error: Error): void {
    if (error instanceof NotJudged) {
      this.notJudged.push(error.message)
      this.print(error.message)
    } else if (this.isFine) {
      this.addViolation(error.message)
    } else {
      this.note(error.message)
    }
  }

  /** Counts and prints an error in the test cluster, such as a daemon that does not start. */
  addTrouble({ message }: Error): void {
    this.troubles += 1
    this.print(`trouble: ${message}`)
  }

  /** Adds a line and prints it. */
  print(text: string): void {
    const line = this.note(text)
    this.#log(line)
  }

  /** Adds a line without printing it, and returns the line with its timestamp. */
  note(text: string): string {
    const seconds = (this.nowMs / 1000).toFixed(3)
    const line = `${seconds.padStart(timestampWidth)} s  ${text}`

    this.lines.push(line)
    if (this.lines.length > linesMax) this.lines.splice(0, linesMax / 2)
    return line
  }
}

/** Returns the host's monotonic clock in ms. On Linux, all processes share it, except in time namespaces. */
export function instantMs(): number {
  return Number(process.hrtime.bigint()) / nsPerMs
}
