// A node's timeline of notable events, such as membership changes and failed jobs. Events are written to the
// node's log, and the most recent ones are kept in memory for clients to query or watch.
//
// Like the rate limit, the retention limit applies to each kind of event separately.

import type { GroupEvent, Identity } from '@quorate/client'
import { EventLog, type LogEvent } from '@quorate/monitor/internal'
import type { Log } from '../../overload/log-limits.ts'
import type { WatchCall } from '../../service/call.ts'
import type { Feed } from '../../service/operation.ts'
import type { NewEvent } from '../../service/reports.ts'

const retainedPerKindMax = 100

/** Events of these kinds quote errors from a service's code, which may contain secrets. */
const operatorOnlyKinds = ['effect', 'warning']

export class Timeline {
  readonly #log: EventLog
  readonly #eventsByKind = new Map<string, GroupEvent[]>()
  readonly #subscribers = new Set<() => void>()

  /** Id of the newest event. Ids start at 1. */
  #lastId = 0

  constructor(log: Log | null) {
    this.#log = new EventLog(log, (event) => this.#append(event))
  }

  /** Adds an event, unless its kind has exceeded the rate limit. */
  record(event: NewEvent): void {
    this.#log.record(event)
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

  #append({ kind, level, message, facts = {} }: LogEvent): void {
    this.#lastId += 1
    const events = this.#eventsByKind.get(kind) ?? []
    events.push({ id: this.#lastId, timeMs: Date.now(), kind, level, message, facts })
    this.#eventsByKind.set(kind, events.slice(-retainedPerKindMax))

    for (const wake of this.#subscribers) wake()
  }
}
