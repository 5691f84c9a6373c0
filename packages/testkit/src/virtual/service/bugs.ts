// Notices bugs in the user's functions. A node survives them on purpose, and only logs them. So without these
// checks, a run would pass although a timer throws each time.

import { AssertionError } from 'node:assert'
import { inspect } from 'node:util'
import { describeWarning, type Machine, QuorateError, type Warning } from '@quorate/core'
import type { OpenNode } from '@quorate/server'
import { RunFailure } from '../../report/report.ts'

/** How long a command's caller has to report the failure, with its stack, in milliseconds. */
const callerMs = 100

const programmingErrors = [TypeError, ReferenceError, RangeError, SyntaxError, AssertionError]

/**
 * A handler may throw to fail its attempt. So only these errors count as its bugs, also as the cause of
 * another.
 */
function isProgrammingError(error: unknown, causesLeft = 8): boolean {
  if (error instanceof QuorateError) {
    return ['BadOption', 'InvalidInput', 'Unserializable'].includes(error.code)
  }
  // `fetch` reports a network failure as a TypeError.
  if (!(error instanceof Error) || error.message === 'fetch failed') return false
  if (programmingErrors.some((kind) => error instanceof kind)) return true
  return causesLeft > 0 && isProgrammingError(error.cause, causesLeft - 1)
}

export class Bugs {
  readonly #expected: readonly RegExp[]
  readonly #fail: (failure: RunFailure) => void

  constructor(expected: readonly RegExp[], fail: (failure: RunFailure) => void) {
    this.#expected = expected
    this.#fail = fail
  }

  /** Call this in the node's process, after each of its starts. */
  follow({ replica }: OpenNode<Machine>): void {
    replica.on('warning', (warning) => this.#takeWarning(warning))
    replica.on('stopped', ({ error }) => this.report('A replica has stopped', inspect(error)))
    replica.on('effect-failed', ({ name, cause }) => {
      if (isProgrammingError(cause)) {
        this.report(`The handler of the effect '${name}' has a bug`, inspect(cause))
      }
    })
  }

  /** For a reducer that has thrown. The code that has submitted the command may swallow the error. */
  reportCommand(name: string, error: string): void {
    setTimeout(() => this.report(`The reducer '${name}' has thrown an error`, error), callerMs)
  }

  /** Call this at the end of a run. */
  checkProblems({ timeline }: OpenNode<Machine>): void {
    for (const { facts, message } of timeline.since(0)) {
      if (facts['code'] === 'check-failed') {
        this.report('A function given to addProblems has thrown an error', message)
      }
    }
  }

  /** Fails the run, unless the test expects the error. */
  report(headline: string, details: string): void {
    if (!this.#expected.some((pattern) => `${headline}\n${details}`.search(pattern) >= 0)) {
      this.#fail(new RunFailure(headline, details))
    }
  }

  #takeWarning(warning: Warning): void {
    switch (warning.notice) {
      case 'machine-failed': {
        const { phase, name, error } = warning
        const kind = { timers: 'The timer', effects: 'done of the effect' }[phase as string] ?? 'The function'
        this.report(`${kind} '${name}' has thrown an error`, inspect(error))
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
    }
  }
}
