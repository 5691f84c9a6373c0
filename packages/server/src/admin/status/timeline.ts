// The events that a node has seen. Each becomes a line in its log, and the last ones are kept.

import type { GroupEvent, Identity } from '@quorate/client'
import type { Log } from '../../overload/log-limits.ts'
import type { WatchCall } from '../../service/call.ts'
import type { Feed } from '../../service/operation.ts'
import type { NewEvent } from '../../service/reports.ts'

/**
 * Events of one kind that are kept. So a job that keeps failing does not push the changes of the ring out.
 */
const keptMax = 100

/**
 * Events of one kind beyond this rate are only counted. Otherwise, they could fill the journal and the disk.
 */
const rate = { eventsMax: 100, perMs: 10_000 }

const messageLengthMax = 1_000

/**
 * These kinds quote errors of the service's code, which may contain secrets. Only operators see them, like
 * the log's records.
 */
const operatorKinds = ['effect', 'warning']

export class Timeline {
  readonly #log: Log | null
  readonly #byKind = new Map<string, GroupEvent[]>()
  /** Number of events in the current period of `rate`, by kind. */
  readonly #counts = new Map<string, number>()
  readonly #subscribers = new Set<() => void>()
  readonly #timer = setInterval(() => this.#endPeriod(), rate.perMs).unref()
  #lastId = 0

  constructor(log: Log | null) {
    this.#log = log
  }

  record(event: NewEvent): void {
    const count = (this.#counts.get(event.kind) ?? 0) + 1
    this.#counts.set(event.kind, count)
    if (count <= rate.eventsMax) this.#add(event)
  }

  /** Returns the kept events after the one with this id, oldest first. */
  since(id: number, role: Identity['role'] = 'operator'): GroupEvent[] {
    return [...this.#byKind]
      .filter(([kind]) => role === 'operator' || !operatorKinds.includes(kind))
      .flatMap(([, events]) => events.filter((each) => each.id > id))
      .sort((a, b) => a.id - b.id)
  }

  /**
   * Returns the feed of one watch: the kept events immediately, even if there are none, and then new ones.
   */
  follow(call: WatchCall): Feed<{ readonly isFirst: boolean; readonly events: GroupEvent[] }> {
    let seen: number | undefined
    this.#subscribers.add(call.wake)
    call.defer(() => this.#subscribers.delete(call.wake))
    return () => {
      if (seen === this.#lastId) return []
      const update = { isFirst: seen === undefined, events: this.since(seen ?? 0, call.identity.role) }
      seen = this.#lastId
      return [update]
    }
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #add({ kind, level, message: whole, facts = {}, error }: NewEvent): void {
    const message = shorten(whole)
    // pino writes the stack of an error only if the field is named `err`.
    this.#log?.[level]({ event: { kind, ...facts }, err: error }, message)
    const kept = this.#byKind.get(kind) ?? []
    kept.push({ id: ++this.#lastId, timeMs: Date.now(), kind, level, message, facts })
    this.#byKind.set(kind, kept.slice(-keptMax))
    for (const wake of this.#subscribers) wake()
  }

  #endPeriod(): void {
    for (const [kind, count] of this.#counts) {
      const omitted = count - rate.eventsMax
      const message = `${omitted} more events of the kind ${kind} in the last ${rate.perMs / 1000} s are left out`
      if (omitted > 0) this.#add({ kind, level: 'warn', message, facts: { omitted } })
    }
    this.#counts.clear()
  }
}

/** Bounds a message that may come from a client or a job. */
export const shorten = (text: string): string =>
  text.length <= messageLengthMax ? text : `${text.slice(0, messageLengthMax)}…`
