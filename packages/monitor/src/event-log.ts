// Writes notable events, such as membership changes and warnings, to a log.
//
// The rate limit applies to each kind of event separately, so that a timer that keeps failing cannot crowd out
// a membership change.

import { formatDuration } from '@quorate/util'

/** The methods of pino that the monitor calls. */
export interface Logger {
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

export interface LogEvent {
  readonly kind: string
  readonly level: 'info' | 'warn'
  readonly message: string

  /** The values in the message, as JSON. */
  readonly facts?: Readonly<Record<string, unknown>>

  /** The underlying error, whose stack trace the log shows. */
  readonly error?: unknown
}

/** Events beyond this rate are only counted, because they could otherwise fill the journal and the disk. */
const rateLimit = { eventsMax: 100, windowMs: 10_000 }

const messageLengthMax = 1_000

export class EventLog {
  readonly #log: Logger | null
  readonly #onWrite: (event: LogEvent) => void

  /** Number of events of each kind in the current rate limit window, including those that were dropped. */
  readonly #windowCounts = new Map<string, number>()

  /** @param onWrite receives each event that passes the rate limit, with its message as it was logged */
  constructor(log: Logger | null, onWrite: (event: LogEvent) => void = () => {}) {
    this.#log = log
    this.#onWrite = onWrite
  }

  /** Writes an event, unless its kind has exceeded the rate limit. */
  record(event: LogEvent): void {
    if (this.#windowCounts.size === 0) setTimeout(() => this.#finishWindow(), rateLimit.windowMs).unref()

    const count = (this.#windowCounts.get(event.kind) ?? 0) + 1
    this.#windowCounts.set(event.kind, count)

    if (count <= rateLimit.eventsMax) this.#write(event)
  }

  #write(event: LogEvent): void {
    const { kind, level, facts, error } = event
    const message = truncateMessage(event.message)

    // pino only prints an error's stack trace if the field is named `err`.
    this.#log?.[level]({ event: { kind, ...facts }, err: error }, message)
    this.#onWrite({ ...event, message })
  }

  /** Reports how many events the rate limit dropped, and starts a new window. */
  #finishWindow(): void {
    for (const [kind, count] of this.#windowCounts) {
      const omitted = count - rateLimit.eventsMax
      if (omitted <= 0) continue

      const message = `${omitted} more events of the kind ${kind} in the last ${formatDuration(rateLimit.windowMs)} are left out`
      this.#write({ kind, level: 'warn', message, facts: { omitted } })
    }

    this.#windowCounts.clear()
  }
}

/** Limits the length of a message, which may come from a client or a job. */
export function truncateMessage(message: string): string {
  if (message.length <= messageLengthMax) return message
  return `${message.slice(0, messageLengthMax)}…`
}
