// The newest entries of the log, for all its watches. Each entry is converted only once for all of them.

import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { LogRecord } from '@quorate/client'
import type { History, HistoryBatch } from '@quorate/core'
import type { z } from 'zod'
import type { WatchCall } from '../../service/call.ts'
import type { Feed } from '../../service/operation.ts'
import { recordsOf } from './records.ts'
import type { logUpdate } from './schemas.ts'

/** Pause between two batches. */
const pauseMs = 250

/**
 * An update starts with the newest entries of a batch. Once it has this many records, the older entries of
 * the batch are left out.
 */
const recordsMax = 50

type Update = z.input<typeof logUpdate>

const noNews: Update = { isFirst: false, missed: 0, restarted: false, records: [] }

export class LogFeed {
  readonly #history: () => History<unknown>
  readonly #subscribers = new Set<() => void>()
  #stop: (() => void) | null = null
  /** Number of entries so far, including missed ones. */
  #count = 0
  /** Number of entries before those in `#update`. */
  #start = 0
  /** How often the history has started over. */
  #restarts = 0
  /** The last update. The watches that have had the one before it share it. */
  #update: Update = noNews

  /** @param history returns the history of the replica */
  constructor(history: () => History<unknown>) {
    this.#history = history
  }

  /** Returns the feed of one watch: the entries applied from now on. The first update comes immediately. */
  follow(call: Pick<WatchCall, 'wake' | 'defer'>): Feed<Update> {
    let isFirst = true
    let seen = this.#count
    let restarts = this.#restarts
    this.#subscribers.add(call.wake)
    this.#stop ??= this.#history().follow((batch) => this.#take(batch))
    call.defer(() => {
      this.#subscribers.delete(call.wake)
      if (this.#subscribers.size > 0) return
      this.#stop?.()
      this.#stop = null
    })
    return () => {
      const hasNews = seen < this.#count
      if (!hasNews && !isFirst) return []
      const last = hasNews ? this.#update : noNews
      const own = {
        isFirst,
        missed: hasNews ? this.#start - seen : 0,
        restarted: restarts < this.#restarts,
        records: last.records,
      }
      isFirst = false
      seen = this.#count
      restarts = this.#restarts
      return [isDeepStrictEqual(own, last) ? last : own]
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
    this.#update = Object.freeze({ isFirst: false, missed: missed + left, restarted, records })
    for (const wake of this.#subscribers) wake()
    return sleep(pauseMs)
  }
}
