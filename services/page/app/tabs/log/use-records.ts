// Maintains the list of records in the Log tab, newest first.
//
// The list is merged from three sources. A query fetches the newest page, a stream adds records at the top as
// they are applied, and further queries add older pages at the bottom as the user scrolls. The node filters
// the queries, whereas the stream is filtered here.

import type { LogPage, LogRecord, ServiceError } from '@quorate/client'
import { isRenewal, matchesText } from '@quorate/client/internal'
import { useEffect, useRef, useState } from 'preact/hooks'
import { nodes } from '../../group/group.ts'
import { useQuery, useWatch } from '../../group/hooks.ts'
import { clearStateCache } from './state-tree.tsx'

/** Number of records to keep when new ones arrive, so that the page can stay open for days. */
const recordsMax = 5_000
const pageSize = 200

export interface LogFilter {
  readonly text: string

  /** Empty for all services. */
  readonly service: string

  /** Whether to include records that only keep a session or lease alive. */
  readonly renewals: boolean
}

interface LiveRecords {
  /** `undefined` until the first response arrives. */
  readonly records: readonly LogRecord[] | undefined

  /** Number of entries that the stream left out. */
  readonly missed: number

  /** The node's log starts after this entry. */
  readonly first: number

  /** True once the list reaches back to the start of the log. */
  readonly isComplete: boolean

  readonly error: ServiceError | undefined
  loadOlder(): void
}

/**
 * The point from which older records are loaded. Reloading or trimming the list replaces the cursor with a
 * new object, which is how a request in flight can tell that its response no longer fits.
 */
interface Cursor {
  /** The `before` of the next request; `null` while a request is in flight, or if no older records exist. */
  before: number | null
}

export function useRecords(filter: LogFilter, { isPaused }: { readonly isPaused: boolean }): LiveRecords {
  const [reloadCount, setReloadCount] = useState(0)
  const [missed, setMissed] = useState(0)
  const { data: newestPage, error } = useQuery(({ admin }) => admin.query.log, toInput(filter), reloadCount)
  const [records, setRecords] = useState<readonly LogRecord[]>()
  const [isComplete, setIsComplete] = useState(false)
  const [first, setFirst] = useState(0)
  const [olderError, setOlderError] = useState<ServiceError>()
  const cursorRef = useRef<Cursor>({ before: null })

  // Only the current stream's records are kept, because those of earlier streams may no longer be in the log.
  const streamed = useRef<readonly LogRecord[]>([])

  const reload = (): void => {
    streamed.current = []
    clearStateCache()
    setReloadCount((count) => count + 1)
  }

  /** Drops the oldest entries from a long list, and moves the cursor so that they can be loaded again. */
  const trimAndMoveCursor = (list: readonly LogRecord[]): readonly LogRecord[] => {
    const oldestIndex = list[recordsMax]?.index
    if (oldestIndex === undefined) return list

    cursorRef.current = { before: oldestIndex }
    setIsComplete(false)
    return list.filter(({ index }) => index >= oldestIndex)
  }

  const recordReach = (page: LogPage): void => {
    setFirst(page.first)
    setIsComplete(page.before === null)
    setOlderError(undefined)
  }

  const loadOlder = async (): Promise<void> => {
    const cursor = cursorRef.current

    // A node may interrupt a long search before it finds anything, so continue until a page has records.
    while (cursor.before !== null) {
      const before: number = cursor.before
      cursor.before = null

      const input = { ...toInput(filter), before }
      const page = await nodes
        .query(({ admin }) => admin.query.log, input)
        .catch((failure: ServiceError) => failure)
      if (cursorRef.current !== cursor) return
      if (page instanceof Error) {
        // Restore the cursor so that a later call can retry.
        cursor.before = before
        setOlderError(page)
        return
      }

      cursor.before = page.before
      recordReach(page)
      setRecords((previous = []) => [...previous, ...page.records])
      if (page.records.length > 0) return
    }
  }

  useEffect(() => {
    if (newestPage === undefined) return

    cursorRef.current = { before: newestPage.before }
    recordReach(newestPage)

    // The stream may already have delivered records that are newer than this page.
    setRecords(prependNewer(applyFilter(filter, streamed.current), newestPage.records))
    setMissed(0)
    if (newestPage.records.length === 0) void loadOlder()
  }, [newestPage])

  useWatch(
    ({ admin }) => admin.live.log,
    isPaused ? null : undefined,
    (batch) => {
      if (batch.restarted) setRecords(undefined)

      // A stream only delivers records that are added after it opens, so a query has to fill the gap.
      if (batch.isFirst || batch.restarted) reload()

      // Only the node can search the part of a record that it has omitted.
      if (filter.text !== '' && batch.records.some(omitsItems)) setReloadCount((count) => count + 1)

      streamed.current = prependNewer(batch.records, streamed.current).slice(0, recordsMax)
      setMissed((count) => count + batch.missed)
      setRecords((previous) => {
        if (previous === undefined) return undefined
        return trimAndMoveCursor(prependNewer(applyFilter(filter, batch.records), previous))
      })
    },
  )

  return { records, missed, first, isComplete, error: error ?? olderError, loadOlder }
}

function toInput({ text, service, renewals }: LogFilter) {
  return {
    limit: pageSize,
    renewals: renewals ? 'shown' : 'hidden',
    text: text || undefined,
    service: service || undefined,
  } as const
}

function omitsItems({ input }: LogRecord): boolean {
  return JSON.stringify(input).includes('"$more"')
}

function applyFilter({ text, service, renewals }: LogFilter, records: readonly LogRecord[]): LogRecord[] {
  return records.filter((record) => {
    if (!renewals && isRenewal(record)) return false
    if (service !== '' && record.service !== service) return false
    return text === '' || matchesText(record, text)
  })
}

/** Returns `list`, preceded by the candidates that are newer than its first record. */
function prependNewer(candidates: readonly LogRecord[], list: readonly LogRecord[]): readonly LogRecord[] {
  const newest = list[0]
  const added = candidates.filter((record) => newest === undefined || compareNewestFirst(record, newest) < 0)
  if (added.length === 0) return list
  return [...added.sort(compareNewestFirst), ...list]
}

/** Orders records by their entry's index, and then by their place within the entry. */
function compareNewestFirst(a: LogRecord, b: LogRecord): number {
  return b.index - a.index || b.place - a.place
}
