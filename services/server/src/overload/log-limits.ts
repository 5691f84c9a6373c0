// Creates loggers, and keeps clients from flooding the log. The systemd journal would make room by deleting
// older lines, including the audit log.

import { inspect } from 'node:util'
import { stackOf, summaryOf } from '@quorate/util'
import {
  type BaseLogger,
  type Bindings,
  type ChildLoggerOptions,
  type DestinationStream,
  destination,
  type Logger,
  type LoggerOptions,
  pino,
  stdSerializers,
} from 'pino'

/** A pino-compatible logger. */
export interface Log extends Omit<BaseLogger, 'msgPrefix'> {
  child(bindings: Bindings, options?: ChildLoggerOptions): Log
}

const minuteMs = 60_000

/** Keeps a sum for each key, and resets all of them a minute after the first addition. */
export class MinuteSums {
  readonly #sums = new Map<string, number>()

  get(key: string): number {
    return this.#sums.get(key) ?? 0
  }

  /** Returns the new sum. */
  add(key: string, amount: number): number {
    if (this.#sums.size === 0) setTimeout(() => this.#sums.clear(), minuteMs).unref()

    const sum = this.get(key) + amount
    this.#sums.set(key, sum)
    return sum
  }
}

/** Maximum number of errors, and of warnings, that requests add to the log in a minute. */
export const errorsMax = 30

/**
 * Returns a logger for requests that rate-limits errors and warnings, because a client that finds a bug in a
 * route can trigger it over and over.
 */
export function limitErrors(log: Log): Log {
  const counts = new MinuteSums()

  const write = (level: 'warn' | 'error', subject: unknown, ...rest: [message?: string]): void => {
    const count = counts.add(level, 1)
    if (count === errorsMax + 1) {
      log[level](`Further ${level} lines of requests are omitted for up to a minute`)
    }
    if (count > errorsMax) return

    if (subject instanceof Error) {
      // An error may quote an entire request.
      const stack = truncate(inspect(subject))
      const message = rest[0] ?? summaryOf(subject)
      log[level]({ err: { stack } }, truncate(message))
    } else {
      log[level](subject, ...rest)
    }
  }

  // All other methods are inherited from the original logger.
  return Object.assign(Object.create(log), {
    warn: write.bind(null, 'warn'),
    error: write.bind(null, 'error'),
  })
}

const headLength = 1_000
const tailLength = 2_000

/** Cuts the middle out of a long string. The end is kept because a stack trace follows its message. */
function truncate(text: string): string {
  if (text.length <= headLength + tailLength) return text
  return `${text.slice(0, headLength)}…${text.slice(-tailLength)}`
}

const stdoutFd = 1

/**
 * Opens stdout for a logger. pino's default destination would leave an `exit` listener behind, and has no
 * file descriptor in a worker thread.
 */
export const openOutput = (): DestinationStream => destination({ dest: stdoutFd, sync: true })

/** pino's own serializer omits the errors inside a `SuppressedError`. */
export const serializers = {
  err(error: unknown): unknown {
    return error instanceof Error ? { ...stdSerializers.err(error), stack: stackOf(error) } : error
  },
}

export const createLog = (options: LoggerOptions = {}): Logger =>
  pino({ serializers, ...options }, openOutput())
