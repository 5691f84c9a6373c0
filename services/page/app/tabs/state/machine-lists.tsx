// The views of the State tab: the tables, plain values, timers and effects of a user-defined state machine.

import type { EffectInfo, MachineField, MachineList, TableRow, TimerInfo } from '@quorate/client'
import { untag } from '@quorate/client/internal'
import type { ComponentChild, ComponentChildren, JSX } from 'preact'
import { now } from '../../group/group.ts'
import { useLastData, useQuery } from '../../group/hooks.ts'
import type { Query } from '../../group/requests.ts'
import { linkTo, navigate, route } from '../../shared/address.ts'
import { EmptyState, ErrorMessage, SearchField, SplitView } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatBrief, formatFull, formatNumber } from '../../shared/format.ts'
import { Rows } from '../../shared/rows.tsx'
import { StateChanges } from '../../shared/state-changes.tsx'
import { AbsoluteTime, RelativeTime } from '../../shared/times.tsx'
import { Select } from '../jobs/job-tools.tsx'

const itemsMax = 200

interface ViewProps {
  readonly service: string

  /** Path of the service's state within the whole machine's state. */
  readonly root: readonly string[]

  /** The segments of this view's address. One more segment selects an item by its key. */
  readonly segments: readonly string[]

  /** The view's data is fetched again whenever this value changes. */
  readonly refreshKey: number
}

interface Column<Item> {
  readonly title: string
  render(item: Item): ComponentChild
}

interface ListProps<Input, Item> extends ViewProps {
  readonly query: Query<Input, MachineList<Item>>

  /** The query's input, to which `service`, `search` and `limit` are added. */
  readonly input: NoInfer<Input>

  /** Describes what the search finds. */
  readonly searchLabel: string

  readonly tools?: ComponentChildren

  /** Shown if the list is empty although the user is not searching. */
  readonly empty: ComponentChildren

  /** A narrow list shows only the first two columns after the key. */
  columns(items: readonly Item[]): readonly Column<Item>[]

  /** Renders the selected item, which is `undefined` if the list does not contain its key. */
  details(key: string, item: Item | undefined): ComponentChildren
}

function SearchableList<Input, Item extends { readonly key: string }>(
  props: ListProps<Input, Item>,
): JSX.Element {
  const { service, segments, refreshKey, query, searchLabel } = props
  const [search, setSearch] = useRetainedState(`search ${linkTo(...segments)}`, '')
  const { data, error } = useLastData(
    useQuery(query, { ...props.input, service, search, limit: itemsMax }, refreshKey),
  )

  const items = data?.items ?? []
  const columns = props.columns(items)
  const selected = route.value[segments.length] ?? null
  const selectedItem = items.find(({ key }) => key === selected)

  const list = (
    <>
      <div class="tools">
        {props.tools}
        <SearchField label={searchLabel} hint={`${searchLabel} …`} text={search} onInput={setSearch} />
      </div>
      <ErrorMessage error={error} />
      {data && (
        <Rows
          label={`${segments.at(-1)}`}
          head={renderCells(['Key', ...columns.map(({ title }) => title)])}
          empty={search === '' ? props.empty : `Nothing matches “${search}”.`}
          items={items}
          keyOf={({ key }) => key}
          selected={selected}
          onSelect={({ key }, { byKeyboard }) => navigate(linkTo(...segments, key), { replace: byKeyboard })}
        >
          {(item) => renderCells([item.key, ...columns.map((column) => column.render(item))])}
        </Rows>
      )}
      {data?.isCut && (
        <p class="hint">
          The list ends after {formatNumber(items.length)}. There may be more: search for them.
        </p>
      )}
    </>
  )

  const hasDetails = selected !== null && data !== undefined
  const details = hasDetails ? (
    <>
      <header>
        <h2>{selected}</h2>
      </header>
      {props.details(selected, selectedItem)}
    </>
  ) : null

  return <SplitView back={linkTo(...segments)} list={list} details={details} />
}

function renderCells(cells: readonly ComponentChild[]): JSX.Element {
  return (
    <span class="cells">
      {cells.map((cell, position) => (
        <span key={position} class="name">
          {cell}
        </span>
      ))}
    </span>
  )
}

export function TableView({ table, ...view }: ViewProps & { readonly table: MachineField }): JSX.Element {
  const [index, setIndex] = useRetainedState(`index ${linkTo(...view.segments)}`, '')
  const titles = Object.fromEntries([['', 'By key'], ...table.indexes.map((name) => [name, `By ${name}`])])

  return (
    <SearchableList
      {...view}
      query={({ admin }) => admin.query.rows}
      input={{ table: table.name, ...(index !== '' && { index }) }}
      searchLabel={`${index || 'Key'} starts with`}
      tools={
        table.indexes.length > 0 && <Select label="Index" titles={titles} value={index} onChange={setIndex} />
      }
      empty={
        table.rows === 0 ? (
          <EmptyState title={`The table ${table.name} is empty`}>
            Submit one of the commands to add a row.
          </EmptyState>
        ) : (
          'No row is in this index.'
        )
      }
      columns={findColumns}
      details={(key) => <Value key={key} {...view} path={[table.name, key]} />}
    />
  )
}

const columnsMax = 6

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/**
 * Gives the first few fields a column each if all rows are objects, skipping fields that only repeat the key.
 */
function findColumns(rows: readonly TableRow[]): Column<TableRow>[] {
  const values = rows.map(({ value }) => untag(value))
  const valueColumn: Column<TableRow> = { title: 'Value', render: ({ value }) => formatBrief(untag(value)) }
  if (!values.every(isRecord)) return [valueColumn]

  const allFields = [...new Set(values.flatMap(Object.keys))]
  const fields = allFields
    .filter((field) => values.some((value, position) => value[field] !== rows[position]?.key))
    .slice(0, columnsMax)
  if (fields.length === 0) return [valueColumn]

  return fields.map((field) => ({ title: field, render: ({ value }) => renderField(value, field) }))
}

function renderField(taggedRow: unknown, field: string): ComponentChild {
  // Look for a date first, because `untag` would turn it into an ordinary string.
  const date = (taggedRow as Readonly<Record<string, { readonly $date?: unknown } | null>>)[field]?.$date
  if (typeof date === 'string') return <AbsoluteTime ms={Date.parse(date)} />

  const row = untag(taggedRow) as Record<string, unknown>
  return formatBrief(row[field])
}

/** Position of the field's name in the address `#/state/SERVICE/field/NAME`. */
const fieldSegment = 3

/** Shows a field that is not a table, or the whole state if the address names no field. */
export function FieldValue(view: ViewProps): JSX.Element {
  const path = view.segments.slice(fieldSegment)

  return (
    <section class="panel">
      <h2>{path[0] ?? 'State'}</h2>
      <Value {...view} path={path} />
    </section>
  )
}

function Value({
  service,
  root,
  refreshKey,
  path,
}: ViewProps & { readonly path: readonly string[] }): JSX.Element {
  const [field, key] = path
  const { data, error } = useQuery(({ admin }) => admin.query.value, { service, field, key }, refreshKey)
  const text = error?.code === 'not-found' ? null : formatFull(untag(data?.value))

  return (
    <>
      {text === null ? <p>There is no such row at present.</p> : <ErrorMessage error={error} />}
      {text !== null && data && <pre class="whole">{text}</pre>}
      <h3>Changed by</h3>
      <StateChanges path={[...root, ...path]} refreshKey={text} />
    </>
  )
}

function renderDueTime({ dueMs }: TimerInfo): ComponentChild {
  return dueMs === null ? 'not known yet' : <RelativeTime ms={dueMs} />
}

export function TimerList(view: ViewProps): JSX.Element {
  return (
    <SearchableList
      {...view}
      query={({ admin }) => admin.query.timers}
      input={{}}
      searchLabel="Key contains"
      empty={
        <EmptyState title="No timer is waiting">
          A reducer sets one with <code>ctx.schedule</code>.
        </EmptyState>
      }
      columns={() => [
        { title: 'Function', render: ({ name }) => name },
        { title: 'Fires', render: renderDueTime },
        { title: 'Input', render: ({ input }) => formatBrief(untag(input)) },
      ]}
      details={(_, timer) =>
        timer === undefined ? (
          <p>This timer is not in the list. It may have fired.</p>
        ) : (
          <Facts
            input={timer.input}
            facts={{ Function: timer.name, Fires: renderDueTime(timer), Repeats: timer.cron }}
          />
        )
      }
    />
  )
}

/** The list may be this far out of date, so an effect that fell due in this time may have started since. */
const listAgeMs = 4_000

function renderProgress({ node, dueMs, attempt }: EffectInfo): ComponentChild {
  if (node !== null) return `runs on node ${node}`
  if (attempt === 0 || dueMs === null || dueMs < now.value - listAgeMs) return 'waits for a node'

  return (
    <>
      retries <RelativeTime ms={Math.max(dueMs, now.value)} />
    </>
  )
}

export function EffectList(view: ViewProps): JSX.Element {
  return (
    <SearchableList
      {...view}
      query={({ admin }) => admin.query.effects}
      input={{}}
      searchLabel="Key contains"
      empty={
        <EmptyState title="No effect is in progress">
          A reducer starts one with <code>ctx.start</code>. The <a href="#/log">log</a> shows those that have
          finished.
        </EmptyState>
      }
      columns={() => [
        { title: 'Effect', render: ({ name }) => name },
        { title: 'State', render: renderProgress },
        { title: 'Attempts', render: ({ attempt }) => attempt },
        { title: 'Last error', render: ({ lastError }) => <span class="says failed">{lastError}</span> },
      ]}
      details={(_, effect) =>
        effect === undefined ? (
          <p>
            This effect is not in the list. If it has finished, the <a href="#/log">log</a> has its outcome.
          </p>
        ) : (
          <Facts
            input={effect.input}
            facts={{
              Effect: effect.name,
              State: renderProgress(effect),
              Attempts: effect.attempt,
              'Last error': effect.lastError && <span class="says failed">{effect.lastError}</span>,
              'Needs labels': effect.labels.join(', ') || null,
            }}
          />
        )
      }
    />
  )
}

interface FactsProps {
  readonly facts: Readonly<Record<string, ComponentChild>>
  readonly input: unknown
}

/** Facts that are `null` are left out. */
function Facts({ facts, input }: FactsProps): JSX.Element {
  return (
    <>
      <dl class="facts">
        {Object.entries(facts).flatMap(([name, fact]) =>
          fact === null ? [] : [<dt key={name}>{name}</dt>, <dd key={`${name}=`}>{fact}</dd>],
        )}
      </dl>
      <h3>Input</h3>
      <pre class="whole">{formatFull(untag(input))}</pre>
    </>
  )
}
