// Keeps clients from filling the service's log. The journal would make room by deleting the audit.

import { inspect } from 'node:util'
import { reasonOf } from '@quorate/client/base'
import {
  type BaseLogger,
  type Bindings,
  type ChildLoggerOptions,
  type DestinationStream,
  destination,
  type Logger,
  type LoggerOptions,
  pino,
} from 'pino'

/** A logger such as that of pino. */
export interface Log extends Omit<BaseLogger, 'msgPrefix'> {
  child(bindings: Bindings, options?: ChildLoggerOptions): Log
}

/** Sums by key. All return to 0 a minute after the first addition. */
export class MinuteSums {
  readonly #sums = new Map<string, number>()

  /** Returns the new sum. */
  add(key: string, amount: number): number {
    if (this.#sums.size === 0) setTimeout(() => this.#sums.clear(), 60_000).unref()
    const sum = (this.#sums.get(key) ?? 0) + amount
    this.#sums.set(key, sum)
    return sum
  }
}

/** Maximum number of errors, and of warnings, that requests add to the log in a minute. */
export const errorsMax = 30

/**
 * Returns the logger for requests. Once a client has found a bug in a route, it can trigger it again and
 * again.
 */
export function limitErrors(log: Log): Log {
  const counts = new MinuteSums()
  const limit =
    (level: 'warn' | 'error') =>
    (first: unknown, ...rest: [message?: string]): void => {
      const count = counts.add(level, 1)
      if (count === errorsMax + 1) {
        log[level](`Further ${level} lines of requests are omitted for up to a minute`)
      }
      if (count > errorsMax) return
      // An error may quote a whole request.
      if (first instanceof Error) {
        log[level](
          { err: { stack: cut(inspect(first)) } },
          cut(rest[0] ?? (first.message || reasonOf(first))),
        )
      } else {
        log[level](first, ...rest)
      }
    }
  return Object.assign(Object.create(log), { warn: limit('warn'), error: limit('error') })
}

/** Keeps both ends of a long string, because a stack trace follows its message. */
const cut = (text: string): string =>
  text.length <= 3_000 ? text : `${text.slice(0, 1_000)}…${text.slice(-2_000)}`

/**
 * Returns the standard output for a logger. pino's default would leave a listener for the process's exit, and
 * has no file descriptor in a worker thread.
 */
export const openOutput = (): DestinationStream => destination({ dest: 1, sync: true })

export const createLog = (options: LoggerOptions = {}): Logger => pino(options, openOutput())
