// The log as it grows, and the state after any of its entries.

import type { LogRecord, ServiceError } from '@quorate/client'
import { isRenewal } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { denialOf, nodes, status, useQuery, useWatch } from '../../group/group.ts'
import { linkTo, route, show } from '../../shared/address.ts'
import { Empty, Problem, Search, Split } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { clock, exactTime, full, number } from '../../shared/format.ts'
import { untag } from '../../shared/plain-values.ts'
import { Rows } from '../../shared/rows.tsx'
import { formatEntryLine } from './entry-line.ts'
import { forgetStates, StateAt } from './state-tree.tsx'

export function Log(): JSX.Element {
  const denial = denialOf('operator')
  if (denial !== null) return <p class="empty">{denial}</p>
  const index = Number(route.value[1] ?? '')
  return <Split back="#/log" list={<Records />} details={index > 0 ? <Entry index={index} /> : null} />
}

/** Number of records to keep when new ones arrive, so that the page can stay open for days. */
const recordsMax = 5_000
const pageSize = 200

interface Filter {
  readonly text: string
  readonly service: string
  readonly renewals: boolean
}

function Records(): JSX.Element {
  const [filter, setFilter] = useKept<Filter>('log filter', { text: '', service: '', renewals: false })
  const [isPaused, setIsPaused] = useState(false)
  const [chosen, setChosen] = useState<LogRecord>()
  const { records, missed, error, more } = useRecords(filter, isPaused)
  const services = status.value?.services ?? []
  return (
    <>
      <div class="tools">
        <Search
          label="Entries that contain"
          hint="Filter"
          text={filter.text}
          onInput={(text) => setFilter({ ...filter, text })}
        />
        {services.length > 1 && (
          <select
            aria-label="Service"
            value={filter.service}
            onChange={({ currentTarget }) => setFilter({ ...filter, service: currentTarget.value })}
          >
            <option value="">all services</option>
            {services.map((service) => (
              <option key={service}>{service}</option>
            ))}
          </select>
        )}
        <label class="check" title="Commands and timers that only keep a session or lease alive">
          <input
            type="checkbox"
            checked={filter.renewals}
            onChange={({ currentTarget }) => setFilter({ ...filter, renewals: currentTarget.checked })}
          />
          Renewals
        </label>
        <button type="button" data-key="p" aria-pressed={isPaused} onClick={() => setIsPaused(!isPaused)}>
          {isPaused ? 'Resume' : 'Pause'}
        </button>
      </div>
      <Problem error={error} />
      {missed > 0 && (
        <p class="hint">
          The log grows faster than this page can show: {number(missed)} entries were left out.
        </p>
      )}
      {records && (
        <Rows
          label="Entries of the log, the newest first"
          head={
            <span class="log-row">
              <span class="index">Entry</span>
              <span>Time</span>
              <span class="who">Node</span>
              <span>Command</span>
              <span class="service">Service</span>
            </span>
          }
          empty={
            filter.text === '' && filter.service === '' ? (
              <Empty title="The log is empty">
                Each command appears here as soon as the group applies it. Submit one in another tab.
              </Empty>
            ) : (
              'No entry in the log matches the filter.'
            )
          }
          items={records}
          keyOf={keyOf}
          selected={selectedOf(records, chosen)}
          onSelect={(record, byKey) => {
            setChosen(record)
            show(linkTo('log', record.index), byKey)
          }}
          onEnd={more}
          isSteady={route.value[1] !== undefined}
        >
          {(record) => <RecordRow record={record} />}
        </Rows>
      )}
    </>
  )
}

const keyOf = ({ index, place }: LogRecord): string => `${index}.${place}`

/**
 * Returns the key of the selected record. The address names only an entry, which can have several records.
 * The user may have chosen one of them. Otherwise, the first is selected.
 */
function selectedOf(records: readonly LogRecord[], chosen: LogRecord | undefined): string | null {
  const index = Number(route.value[1] ?? '')
  const record = chosen?.index === index ? chosen : records.find((each) => each.index === index)
  return record === undefined ? null : keyOf(record)
}

const Line = ({ record }: { readonly record: LogRecord }): JSX.Element => (
  <>
    <b>{record.name}</b>
    {formatEntryLine(record).slice(record.name.length)}
  </>
)

function RecordRow({ record }: { readonly record: LogRecord }): JSX.Element {
  const { index, timeMs, node, service, outcome } = record
  return (
    <span class={`log-row ${outcome}`}>
      <span class="index">{number(index)}</span>
      <time dateTime={new Date(timeMs).toISOString()} title={exactTime(timeMs)}>
        {clock(timeMs)}
      </time>
      <span class="who" title={node === null ? 'Done by the service itself' : `Submitted at node ${node}`}>
        {node ?? '–'}
      </span>
      <span class="name">
        <Line record={record} />
      </span>
      <span class="service">{outcome === 'done' ? service : outcome}</span>
    </span>
  )
}

interface Records {
  /** The newest record comes first. `undefined` until the first response has arrived. */
  readonly records: readonly LogRecord[] | undefined
  /** Number of entries that the stream left out. */
  readonly missed: number
  readonly error: ServiceError | undefined
  /** Asks for older records. */
  more(): void
}

const toInput = ({ text, service, renewals }: Filter) =>
  ({
    limit: pageSize,
    renewals: renewals ? 'shown' : 'hidden',
    text: text || undefined,
    service: service || undefined,
  }) as const

function matches({ text, service, renewals }: Filter, record: LogRecord): boolean {
  return (
    (renewals || !isRenewal(record)) &&
    (service === '' || record.service === service) &&
    (text === '' || JSON.stringify(record).includes(text))
  )
}

function useRecords(filter: Filter, isPaused: boolean): Records {
  const [reloads, setReloads] = useState(0)
  const [missed, setMissed] = useState(0)
  const { data, error } = useQuery(({ admin }) => admin.query.log, toInput(filter), reloads)
  const [records, setRecords] = useState<readonly LogRecord[]>()
  /**
   * Parameter `before` of the next request for older records. `null` while a request is in flight, and if
   * there are no older records. When the list is reloaded or shortened, a new object replaces `next.current`.
   * `more` then ignores responses for the old list.
   */
  const next = useRef<{ before: number | null }>({ before: null })
  /** Records that the current stream has sent. Those of earlier streams may no longer be part of the log. */
  const sent = useRef<readonly LogRecord[]>([])
  const wanted = (all: readonly LogRecord[]): LogRecord[] => all.filter((record) => matches(filter, record))

  useEffect(() => {
    if (data === undefined) return
    next.current = { before: data.before }
    // The stream may already have sent newer records than this response contains.
    setRecords(joined(wanted(sent.current), data.records))
    setMissed(0)
    if (data.records.length === 0) void more()
  }, [data])
  /** Requests the newest records again. A stream sends only those that are added after it opens. */
  const reload = (): void => {
    sent.current = []
    forgetStates()
    setReloads((count) => count + 1)
  }
  useWatch(
    ({ admin }) => admin.live.log,
    isPaused ? null : undefined,
    (news) => {
      if (news.restarted) setRecords(undefined)
      if (news.isFirst || news.restarted) reload()
      sent.current = joined(news.records, sent.current).slice(0, recordsMax)
      setMissed((count) => count + news.missed)
      setRecords((before) => before && withoutOldest(joined(wanted(news.records), before)))
    },
  )
  /** Removes the oldest entries from a long list. `more` requests them again. */
  const withoutOldest = (all: readonly LogRecord[]): readonly LogRecord[] => {
    const oldest = all[recordsMax]?.index
    if (oldest === undefined) return all
    next.current = { before: oldest }
    return all.filter(({ index }) => index >= oldest)
  }
  /**
   * Adds older records. A node may end a long search before it has found any, so `more` repeats the request.
   */
  const more = async (): Promise<void> => {
    const list = next.current
    let found = 0
    while (found === 0 && list.before !== null) {
      const { before } = list
      list.before = null
      const input = { ...toInput(filter), before }
      const older = await nodes.query(({ admin }) => admin.query.log, input).catch(() => null)
      // If the list has changed during the request, this response no longer fits.
      if (next.current !== list) return
      list.before = older === null ? before : older.before
      if (older === null) return
      found = older.records.length
      setRecords((known = []) => [...known, ...older.records])
    }
  }
  return { records, missed, error, more }
}

/** Returns the list `before`, preceded by all newer records of `news`. */
function joined(news: readonly LogRecord[], before: readonly LogRecord[]): readonly LogRecord[] {
  const newest = before[0]
  const added = news.filter(
    ({ index, place }) =>
      newest === undefined || index > newest.index || (index === newest.index && place > newest.place),
  )
  if (added.length === 0) return before
  return [...added.sort((a, b) => b.index - a.index || b.place - a.place), ...before]
}

/** An entry of the log, and the state after it. */
function Entry({ index }: { readonly index: number }): JSX.Element {
  const { data } = useQuery(({ admin }) => admin.query.log, { before: index + 1, limit: 1 })
  const records = data?.records.filter((record) => record.index === index).reverse() ?? []
  return (
    <>
      <header>
        <h2>Entry {number(index)}</h2>
      </header>
      {records.map((record) => (
        <RecordDetails key={record.place} record={record} />
      ))}
      <StateAt index={index} path={route.value.slice(2)} />
    </>
  )
}

function RecordDetails({ record }: { readonly record: LogRecord }): JSX.Element {
  const { timeMs, kind, node, service, input, outcome, detail } = record
  return (
    <details class="record">
      <summary>
        <Line record={record} /> <span class={`tag ${outcome}`}>{outcome}</span>
      </summary>
      <p class="hint">
        {exactTime(timeMs)}, {kind}
        {service !== null && ` of ${service}`}
        {node !== null && `, submitted at node ${node}`}
      </p>
      <h4>Input</h4>
      <pre>{full(untag(input))}</pre>
      <h4>{outcome === 'done' ? 'Result' : 'Reason'}</h4>
      <pre>{full(untag(detail))}</pre>
    </details>
  )
}
