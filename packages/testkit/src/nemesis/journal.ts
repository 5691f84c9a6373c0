// The log of a nemesis run, and its violations.

import { NotJudged } from './wait-budget.ts'

/** `undecided` if there is no violation, but a check was impossible. */
export type Verdict = 'ok' | 'violation' | 'undecided'

/**
 * If the log has more lines, its older half is dropped. So a run of hours needs no more memory than a short
 * one.
 */
const linesMax = 200_000

export class Journal {
  /** The log, or its end if it is very long. Some lines of it are also printed. */
  readonly lines: string[] = []
  readonly violations: string[] = []
  /** Messages about checks that were impossible, for example because the host was busy. */
  readonly notJudged: string[] = []
  /** Number of errors of the test cluster itself, such as a daemon that did not start. */
  troubles = 0
  /** Instant to which the times of the lines are relative. */
  readonly beginMs: number = instantMs()
  readonly #log: (line: string) => void

  /** @param log prints a line */
  constructor(log: (line: string) => void) {
    this.#log = log
  }

  get nowMs(): number {
    return instantMs() - this.beginMs
  }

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
    } else if (this.isFine) this.addViolation(error.message)
    else this.note(error.message)
  }

  /** Counts and prints an error of the cluster, such as a daemon that does not start. */
  addTrouble({ message }: Error): void {
    this.troubles += 1
    this.print(`trouble: ${message}`)
  }

  /** Adds a line and prints it. */
  print(text: string): void {
    this.#log(this.note(text))
  }

  /** Adds a line without printing it. */
  note(text: string): string {
    const line = `${(this.nowMs / 1000).toFixed(3).padStart(9)} s  ${text}`
    if (this.lines.push(line) > linesMax) this.lines.splice(0, linesMax / 2)
    return line
  }
}

/**
 * Returns the host's monotonic clock in ms. On Linux, all processes share this clock, except in time
 * namespaces.
 */
export function instantMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
