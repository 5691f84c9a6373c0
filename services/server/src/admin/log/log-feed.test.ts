// Tests which log entries a fast, slow or late reader receives.

import type { History, HistoryBatch, HistoryEntry, HistoryRecord } from '@quorate/core'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { LogFeed } from './log-feed.ts'

const record: HistoryRecord = {
  kind: 'command',
  part: null,
  name: 'add',
  input: 1,
  origin: null,
  outcome: { status: 'done', result: 2 },
}

const entry = (index: number, recordCount: number): HistoryEntry => ({
  index,
  timeMs: 0,
  timeOfDayMs: 0,
  state: {},
  events: [],
  records: Array.from({ length: recordCount }, () => record),
})

/** Creates a feed, with an `apply` function that delivers the next batch to it. */
function createFeed() {
  let listener: ((batch: HistoryBatch) => unknown) | null = null
  const followHistory = (newListener: typeof listener) => {
    listener = newListener
    return () => {
      listener = null
    }
  }

  const feed = new LogFeed(() => ({ follow: followHistory }) as unknown as History<unknown>)
  const apply = (entries: readonly HistoryEntry[], { missed = 0, restarted = false } = {}) =>
    void listener?.({ entries, missed, restarted })
  return { feed, apply, isFollowing: () => listener !== null }
}

/**
 * Returns the indexes of an event's records, the number of missed entries, and whether the history has
 * started over.
 */
function summarize([update]: ReturnType<ReturnType<typeof follow>['next']>): unknown {
  if (update === undefined) return null
  const { records, missed, restarted } = update
  return [[...new Set(records.map(({ index }) => index))], missed, restarted]
}

function follow(feed: LogFeed, wake: () => void) {
  const cleanups: (() => void)[] = []
  const next = feed.follow({ wake, defer: (cleanup) => cleanups.push(cleanup) })
  return { next: () => next(null, null) ?? [], close: () => cleanups.map((cleanup) => cleanup()) }
}

test('each reader receives the newest batch, and learns how many entries it has missed', () => {
  const { feed, apply, isFollowing } = createFeed()
  let woken = 0

  const fast = follow(feed, () => {
    woken += 1
  })
  equal(summarize(fast.next()), [[], 0, false])
  equal(fast.next(), [])

  apply([entry(1, 1), entry(2, 1)])
  const slow = follow(feed, () => {})
  equal(summarize(slow.next()), [[], 0, false])
  equal(summarize(fast.next()), [[2, 1], 0, false])
  equal(fast.next(), [])

  apply([entry(3, 1)])
  equal(summarize(fast.next()), [[3], 0, false])

  apply([entry(8, 1)], { missed: 4 })
  equal(summarize(fast.next()), [[8], 4, false])

  // The slow reader also missed entry 3, in addition to entries 4 to 7.
  equal(summarize(slow.next()), [[8], 5, false])

  apply([entry(1, 1)], { restarted: true })
  apply([entry(2, 1)])
  equal(summarize(slow.next()), [[2], 1, true])

  apply([entry(3, 1)])
  equal(summarize(slow.next()), [[3], 0, false])

  // The fast reader was woken once for each batch.
  is(woken, 6)

  // The feed follows the history until its last reader has left.
  fast.close()
  is(isFollowing(), true)

  slow.close()
  is(isFollowing(), false)
})

test('readers receive only the newest entries of a long batch, each with all its records', () => {
  const { feed, apply } = createFeed()
  const reader = follow(feed, () => {})

  apply([entry(1, 40), entry(2, 40), entry(3, 40)])

  // An update takes no further entry once it has 50 records, so entry 1 counts as missed.
  equal(summarize(reader.next()), [[3, 2], 1, false])
})

test.run()
