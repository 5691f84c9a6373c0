// The Log tab: a live view of the replicated log, and of the state after any of its entries.
//
// An entry holds one or more records, such as commands. The list has one row per record, whereas the address
// and the details pane refer to a whole entry.

import type { LogRecord, ServiceError } from '@quorate/client'
import { formatEntryDetails, storePart, toReadable } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { explainDenial, status } from '../../group/group.ts'
import { useQuery } from '../../group/hooks.ts'
import { linkTo, navigate, route } from '../../shared/address.ts'
import { EmptyState, ErrorMessage, SearchField, SplitView } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatClock, formatExactTime, formatFull, formatNumber } from '../../shared/format.ts'
import { Rows } from '../../shared/rows.tsx'
import { EntrySlider, StateAt } from './state-tree.tsx'
import { type LogFilter, useRecords } from './use-records.ts'

export function Log(): JSX.Element {
  const denial = explainDenial('operator')
  if (denial !== null) return <p class="empty">{denial}</p>

  const index = Number(route.value[1] ?? '')
  return <SplitView back="#/log" list={<RecordList />} details={index > 0 ? <Entry index={index} /> : null} />
}

function RecordList(): JSX.Element {
  const [filter, setFilter] = useRetainedState<LogFilter>('log filter', {
    text: '',
    service: '',
    renewals: false,
  })
  const [isPaused, setIsPaused] = useState(false)
  const [pickedRecord, setPickedRecord] = useState<LogRecord>()
  const { records, missed, first, isComplete, error, loadOlder } = useRecords(filter, { isPaused })
  const services = status.value?.services ?? []

  return (
    <>
      <Toolbar
        filter={filter}
        services={services}
        isPaused={isPaused}
        setFilter={setFilter}
        setIsPaused={setIsPaused}
      />
      <ErrorMessage error={error} />
      {filter.text !== '' && services.includes(storePart) && (
        <p class="hint">
          Expiries and deletions by prefix do not name their keys. For all changes of a key, see its history
          in <a href="#/keys">Keys</a>.
        </p>
      )}
      {isComplete && first > 0 && (
        <p class="hint">
          The log of this node starts at entry {formatNumber(first)}. Earlier entries are no longer kept.
        </p>
      )}
      {missed > 0 && (
        <p class="hint">
          The log grows faster than this page can show: {formatNumber(missed)} entries were left out.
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
          empty={isComplete ? renderEmpty(filter, first) : describeSearch(error)}
          items={records}
          keyOf={keyOf}
          selected={findSelectedKey(records, pickedRecord)}
          onSelect={(record, { byKeyboard }) => {
            setPickedRecord(record)
            navigate(linkTo('log', record.index), { replace: byKeyboard })
          }}
          onEnd={loadOlder}
          isSteady={route.value[1] !== undefined}
        >
          {(record) => <RecordRow record={record} />}
        </Rows>
      )}
    </>
  )
}

function describeSearch(error: ServiceError | undefined): string {
  return error === undefined ? 'Searching older entries …' : 'The search could not be completed.'
}

function renderEmpty({ text, service }: LogFilter, first: number): JSX.Element | string {
  const scope = first > 0 ? `after ${formatNumber(first)}` : 'in the log'
  if (text !== '' || service !== '') return `No entry ${scope} matches the filter.`

  return (
    <EmptyState title={first > 0 ? `No command since entry ${formatNumber(first)}` : 'The log is empty'}>
      Each command appears here as soon as the group applies it. Submit one in another tab.
    </EmptyState>
  )
}

interface ToolbarProps {
  readonly filter: LogFilter
  readonly services: readonly string[]
  readonly isPaused: boolean
  setFilter(filter: LogFilter): void
  setIsPaused(isPaused: boolean): void
}

function Toolbar({ filter, services, isPaused, setFilter, setIsPaused }: ToolbarProps): JSX.Element {
  return (
    <div class="tools">
      <SearchField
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
  )
}

const keyOf = ({ index, place }: LogRecord): string => `${index}.${place}`

/**
 * Returns the key of the selected record. The address names only an entry, which can have several records, so
 * the first of them is selected unless the user picked another.
 */
function findSelectedKey(records: readonly LogRecord[], pickedRecord: LogRecord | undefined): string | null {
  const index = Number(route.value[1] ?? '')
  const record =
    pickedRecord?.index === index ? pickedRecord : records.find((candidate) => candidate.index === index)
  return record === undefined ? null : keyOf(record)
}

function RecordSummary({ record }: { readonly record: LogRecord }): JSX.Element {
  return (
    <>
      <b>{record.name}</b>
      {formatEntryDetails(record)}
    </>
  )
}

function RecordRow({ record }: { readonly record: LogRecord }): JSX.Element {
  const { index, timeMs, node, service, outcome } = record

  return (
    <span class={`log-row ${outcome}`}>
      <span class="index">{formatNumber(index)}</span>
      <time dateTime={new Date(timeMs).toISOString()} title={formatExactTime(timeMs)}>
        {formatClock(timeMs)}
      </time>
      <span class="who" title={node === null ? 'Done by the service itself' : `Submitted at node ${node}`}>
        {node ?? '–'}
      </span>
      <span class="name">
        <RecordSummary record={record} />
      </span>
      <span class="service">{outcome === 'done' ? service : outcome}</span>
    </span>
  )
}

/** Shows an entry's records and the state after it. */
function Entry({ index }: { readonly index: number }): JSX.Element {
  const { data } = useQuery(({ admin }) => admin.query.log, { before: index + 1, limit: 1 })
  const records = data?.records.filter((record) => record.index === index).reverse() ?? []
  const path = route.value.slice(2)

  return (
    <>
      <header>
        <h2>Entry {formatNumber(index)}</h2>
      </header>
      <EntrySlider index={index} path={path} />
      {records.map((record) => (
        <RecordDetails key={record.place} record={record} />
      ))}
      <StateAt index={index} path={path} />
    </>
  )
}

function RecordDetails({ record }: { readonly record: LogRecord }): JSX.Element {
  const { timeMs, kind, node, service, input, outcome, detail } = record

  return (
    <details class="record">
      <summary>
        <RecordSummary record={record} /> <span class={`tag ${outcome}`}>{outcome}</span>
      </summary>
      <p class="hint">
        {formatExactTime(timeMs)}, {kind}
        {service !== null && ` of ${service}`}
        {node !== null && `, submitted at node ${node}`}
      </p>
      <h4>Input</h4>
      <pre>{formatFull(toReadable(service, input))}</pre>
      <h4>{outcome === 'done' ? 'Result' : 'Reason'}</h4>
      <pre>{formatFull(toReadable(service, detail))}</pre>
    </details>
  )
}
