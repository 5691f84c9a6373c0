// The newest entries of the log, for all readers of /log/events. Each entry is converted only once for all of them.

import { setTimeout as sleep } from 'node:timers/promises'
import type { LogRecord } from '@quorate/client'
import type { History, HistoryBatch } from '@quorate/core'
import type { EventFeed } from '../../dispatch/event-streams.ts'
import { recordsOf } from './records.ts'

/** Pause between two batches. */
const pauseMs = 250

/**
 * An event starts with the newest entries of a batch. Once it has this many records, the older entries of the batch are
 * left out.
 */
const recordsMax = 50

export class LogFeed {
  readonly #history: () => History<unknown>
  readonly #subscribers = new Set<() => void>()
  #stop: (() => void) | null = null
  /** Number of entries so far, including missed ones. */
  #count = 0
  /** Number of entries before those in `#records`. */
  #start = 0
  /** How often the history has started over. */
  #restarts = 0
  /** Records of the last event as JSON. */
  #records = '[]'

  /** @param history returns the history of the replica */
  constructor(history: () => History<unknown>) {
    this.#history = history
  }

  /**
   * Returns the events of one stream: the entries applied from now on. The first event comes immediately, even without
   * records.
   */
  follow(wake: () => void): EventFeed {
    let isFirst = true
    let seen = this.#count
    let restarts = this.#restarts
    this.#subscribers.add(wake)
    this.#stop ??= this.#history().follow((batch) => this.#take(batch))
    return {
      next: () => {
        const hasNews = seen < this.#count
        if (!hasNews && !isFirst) return ''
        const missed = hasNews ? this.#start - seen : 0
        const restarted = restarts < this.#restarts
        isFirst = false
        seen = this.#count
        restarts = this.#restarts
        return `event: records\ndata: {"missed":${missed},"restarted":${restarted},"records":${hasNews ? this.#records : '[]'}}\n\n`
      },
      close: () => {
        this.#subscribers.delete(wake)
        if (this.#subscribers.size > 0) return
        this.#stop?.()
        this.#stop = null
      },
    }
  }

  #take({ entries, missed, restarted }: HistoryBatch): Promise<void> {
    const records: LogRecord[] = []
    let left = entries.length
    while (left > 0 && records.length < recordsMax) {
      left -= 1
      records.push(...recordsOf(entries[left] as HistoryBatch['entries'][number]).reverse())
    }
    this.#start = this.#count + missed + left
    this.#count += missed + entries.length
    if (restarted) this.#restarts += 1
    this.#records = JSON.stringify(records)
    for (const wake of this.#subscribers) wake()
    return sleep(pauseMs)
  }
}
