// A node's timeline of notable events, such as membership changes and failed jobs. Events are written to the
// node's log, and the most recent ones are kept in memory for clients to query or watch.
//
// Both the rate limit and the retention limit apply to each kind of event separately, so that a job that
// keeps failing cannot crowd out a membership change.

import type { GroupEvent, Identity } from '@quorate/client'
import { formatDuration } from '@quorate/client/base'
import type { Log } from '../../overload/log-limits.ts'
import type { WatchCall } from '../../service/call.ts'
import type { Feed } from '../../service/operation.ts'
import type { NewEvent } from '../../service/reports.ts'

const retainedPerKindMax = 100

/** Events beyond this rate are only counted, because they could otherwise fill the journal and the disk. */
const rateLimit = { eventsMax: 100, windowMs: 10_000 }

const messageLengthMax = 1_000

/** Events of these kinds quote errors from a service's code, which may contain secrets. */
const operatorOnlyKinds = ['effect', 'warning']

export class Timeline {
  readonly #log: Log | null
  readonly #eventsByKind = new Map<string, GroupEvent[]>()
  readonly #subscribers = new Set<() => void>()
  readonly #windowTimer = setInterval(() => this.#finishWindow(), rateLimit.windowMs).unref()

  /** Number of events of each kind in the current rate limit window, including those that were dropped. */
  readonly #windowCounts = new Map<string, number>()

  /** Id of the newest event. Ids start at 1. */
  #lastId = 0

  constructor(log: Log | null) {
    this.#log = log
  }

  /** Adds an event, unless its kind has exceeded the rate limit. */
  record(event: NewEvent): void {
    const count = (this.#windowCounts.get(event.kind) ?? 0) + 1
    this.#windowCounts.set(event.kind, count)

    if (count <= rateLimit.eventsMax) this.#append(event)
  }

  /** Returns the retained events after `afterId` that this role may see, oldest first. */
  since(afterId: number, role: Identity['role'] = 'operator'): GroupEvent[] {
    return [...this.#eventsByKind]
      .filter(([kind]) => role === 'operator' || !operatorOnlyKinds.includes(kind))
      .flatMap(([, events]) => events.filter(({ id }) => id > afterId))
      .sort((a, b) => a.id - b.id)
  }

  /** Opens a watch that immediately sends the retained events, even if there are none, and then new ones. */
  follow(call: WatchCall): Feed<{ readonly isFirst: boolean; readonly events: GroupEvent[] }> {
    this.#subscribers.add(call.wake)
    call.defer(() => this.#subscribers.delete(call.wake))

    let isFirst = true
    let lastSeenId = 0

    return () => {
      if (!isFirst && lastSeenId === this.#lastId) return []

      const update = { isFirst, events: this.since(lastSeenId, call.identity.role) }
      isFirst = false
      lastSeenId = this.#lastId
      return [update]
    }
  }

  close(): void {
    clearInterval(this.#windowTimer)
  }

  #append(event: NewEvent): void {
    const { kind, level, facts = {}, error } = event
    const message = truncateMessage(event.message)

    // pino only prints an error's stack trace if the field is named `err`.
    this.#log?.[level]({ event: { kind, ...facts }, err: error }, message)

    this.#lastId += 1
    const events = this.#eventsByKind.get(kind) ?? []
    events.push({ id: this.#lastId, timeMs: Date.now(), kind, level, message, facts })
    this.#eventsByKind.set(kind, events.slice(-retainedPerKindMax))

    for (const wake of this.#subscribers) wake()
  }

  /** Reports how many events the rate limit dropped, and starts a new window. */
  #finishWindow(): void {
    for (const [kind, count] of this.#windowCounts) {
      const omitted = count - rateLimit.eventsMax
      if (omitted <= 0) continue

      const message = `${omitted} more events of the kind ${kind} in the last ${formatDuration(rateLimit.windowMs)} are left out`
      this.#append({ kind, level: 'warn', message, facts: { omitted } })
    }

    this.#windowCounts.clear()
  }
}

/** Limits the length of a message, which may come from a client or a job. */
export function truncateMessage(message: string): string {
  if (message.length <= messageLengthMax) return message
  return `${message.slice(0, messageLengthMax)}…`
}
