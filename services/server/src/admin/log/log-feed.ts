// Streams newly applied log entries to the clients that watch the log.
//
// All watches on a node share one subscription to the replica's history, so that each entry is converted only
// once. The feed is lossy: it keeps only its latest update, and a watch that falls behind is told how many
// entries it missed.

import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { LogRecord } from '@quorate/client'
import type { History, HistoryBatch, HistoryEntry } from '@quorate/core'
import type { z } from 'zod'
import type { WatchCall } from '../../service/call.ts'
import type { Feed } from '../../service/operation.ts'
import { toLogRecords } from './records.ts'
import type { logUpdate } from './schemas.ts'

const batchIntervalMs = 250

/** An update is filled from the newest entry backwards, and is complete once it has this many records. */
const recordsPerUpdate = 50

type Update = z.input<typeof logUpdate>

/** Tracks how far one watch has read, by the feed's counters at the time of its last update. */
interface Cursor {
  isFirst: boolean
  entryCount: number
  restartCount: number
}

const emptyUpdate: Update = { isFirst: false, missed: 0, restarted: false, records: [] }

export class LogFeed {
  readonly #getHistory: () => History<unknown>
  readonly #subscribers = new Set<() => void>()

  /** Cancels the subscription to the history; `null` while there are no watches. */
  #stopFollowing: (() => void) | null = null

  /** Number of entries so far, including those that were missed or skipped. */
  #entryCount = 0

  /** Number of times that the history has started over. */
  #restartCount = 0

  #latestUpdate: Update = emptyUpdate
  #entriesBeforeLatestUpdate = 0

  constructor(getHistory: () => History<unknown>) {
    this.#getHistory = getHistory
  }

  /** Opens a watch on entries applied from now on. Its first update is sent immediately, even if empty. */
  follow(call: Pick<WatchCall, 'wake' | 'defer'>): Feed<Update> {
    const cursor: Cursor = { isFirst: true, entryCount: this.#entryCount, restartCount: this.#restartCount }

    this.#subscribers.add(call.wake)
    this.#stopFollowing ??= this.#getHistory().follow((batch) => this.#publish(batch))
    call.defer(() => this.#unsubscribe(call.wake))

    return () => this.#advance(cursor)
  }

  #unsubscribe(wake: () => void): void {
    this.#subscribers.delete(wake)
    if (this.#subscribers.size > 0) return

    this.#stopFollowing?.()
    this.#stopFollowing = null
  }

  /** Moves a cursor to the end of the feed, and returns the update that its watch should send, if any. */
  #advance(cursor: Cursor): Update[] {
    const hasNewEntries = cursor.entryCount < this.#entryCount
    if (!hasNewEntries && !cursor.isFirst) return []

    const sharedUpdate = hasNewEntries ? this.#latestUpdate : emptyUpdate
    const update = {
      isFirst: cursor.isFirst,
      missed: hasNewEntries ? this.#entriesBeforeLatestUpdate - cursor.entryCount : 0,
      restarted: cursor.restartCount < this.#restartCount,
      records: sharedUpdate.records,
    }

    cursor.isFirst = false
    cursor.entryCount = this.#entryCount
    cursor.restartCount = this.#restartCount

    // All watches that have kept up send the very same object.
    return [isDeepStrictEqual(update, sharedUpdate) ? sharedUpdate : update]
  }

  #publish({ entries, missed, restarted }: HistoryBatch): Promise<void> {
    const { records, skipped } = convertNewest(entries)

    this.#entriesBeforeLatestUpdate = this.#entryCount + missed + skipped
    this.#entryCount += missed + entries.length
    if (restarted) this.#restartCount += 1

    this.#latestUpdate = Object.freeze({ isFirst: false, missed: missed + skipped, restarted, records })
    for (const wake of this.#subscribers) wake()

    // The history holds back its next batch until this promise settles.
    return sleep(batchIntervalMs)
  }
}

/** Returns the records for one update, newest first, and the number of older entries that did not fit. */
function convertNewest(entries: readonly HistoryEntry[]): { records: LogRecord[]; skipped: number } {
  const records: LogRecord[] = []
  let remaining = entries.length

  while (remaining > 0 && records.length < recordsPerUpdate) {
    remaining -= 1
    const entry = entries[remaining] as HistoryEntry
    for (const record of toLogRecords(entry).reverse()) records.push(record)
  }

  return { records, skipped: remaining }
}
