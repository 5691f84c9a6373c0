// Detects bugs in the user's functions. A node is designed to survive such bugs and merely logs them, so
// without these checks a run would pass even if, say, a timer threw every time it fired.

import { inspect } from 'node:util'
import { describeWarning, type Machine, type Warning } from '@quorate/core'
import type { OpenNode } from '@quorate/server'
import { RunFailure } from '../../report/report.ts'
import { isProgrammingError } from '../../simulate/effect-results.ts'

/** How long a command's caller gets to report a failure first, since its report includes the stack. */
const callerGraceMs = 100

export class BugDetector {
  readonly #expectedErrors: readonly RegExp[]
  readonly #fail: (failure: RunFailure) => void

  constructor(expectedErrors: readonly RegExp[], fail: (failure: RunFailure) => void) {
    this.#expectedErrors = expectedErrors
    this.#fail = fail
  }

  /** Listens for a node's errors. Must be called in the node's process, each time the node starts. */
  follow({ replica }: OpenNode<Machine>): void {
    replica.on('warning', (warning) => this.#checkWarning(warning))
    replica.on('stopped', ({ error }) => this.report('A replica has stopped', inspect(error)))
    replica.on('effect-failed', ({ name, cause }) => {
      if (isProgrammingError(cause)) {
        this.report(`The handler of the effect '${name}' has a bug`, inspect(cause))
      }
    })
  }

  /** Reports a reducer that threw, in case the code that submitted the command swallows the error. */
  reportFailedCommand(name: string, error: string): void {
    setTimeout(() => this.report(`The reducer '${name}' has thrown an error`, error), callerGraceMs)
  }

  /** Searches a node's timeline for health checks that threw. Meant for the end of a run. */
  checkTimeline({ timeline }: OpenNode<Machine>): void {
    for (const { facts, message } of timeline.since(0)) {
      if (facts['code'] === 'check-failed') {
        this.report('A function given to addProblems has thrown an error', message)
      }
    }
  }

  /** Fails the run, unless the test expects the error. */
  report(headline: string, details: string): void {
    // Unlike `test`, `search` ignores the `lastIndex` of a global pattern.
    const description = `${headline}\n${details}`
    const isExpected = this.#expectedErrors.some((pattern) => description.search(pattern) >= 0)

    if (!isExpected) this.#fail(new RunFailure(headline, details))
  }

  #checkWarning(warning: Warning): void {
    switch (warning.notice) {
      case 'machine-failed': {
        const { phase, name, error } = warning
        this.report(`${describeFunctionKind(phase)} '${name}' has thrown an error`, inspect(error))
        break
      }

      case 'leading-failed':
        if (isProgrammingError(warning.error)) {
          this.report('A function given to whileLeading has a bug', inspect(warning.error))
        }
        break

      case 'diverged':
      case 'states-differ':
        this.#fail(RunFailure.diverged([describeWarning(warning)]))
        break

      default:
        break
    }
  }
}

function describeFunctionKind(phase: string): string {
  if (phase === 'timers') return 'The timer'
  if (phase === 'effects') return 'done of the effect'
  return 'The function'
}
