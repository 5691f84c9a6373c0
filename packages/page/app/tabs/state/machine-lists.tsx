// The tables, values, timers and effects of a user's machine.

import type { EffectInfo, MachineField, MachineList, TableRow, TimerInfo } from '@quorate/client'
import type { ComponentChild, ComponentChildren, JSX } from 'preact'
import { now, useLast, useQuery } from '../../group/group.ts'
import type { Query } from '../../group/requests.ts'
import { linkTo, route, show } from '../../shared/address.ts'
import { At, Changes, Empty, Moment, Problem, Search, Split } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { brief, full, number } from '../../shared/format.ts'
import { untag } from '../../shared/plain-values.ts'
import { Rows } from '../../shared/rows.tsx'
import { Select } from '../jobs/job-tools.tsx'

interface ViewProps {
  readonly service: string
  /** Path of the service's state in the state of the whole machine. */
  readonly root: readonly string[]
  /** Names in the address of this view. A further name is the key of the selected item. */
  readonly names: readonly string[]
  /** Grows when something may have changed. */
  readonly news: number
}

interface Column<Item> {
  readonly title: string
  show(item: Item): ComponentChild
}

interface ListProps<Input, Item> extends ViewProps {
  readonly query: Query<Input, MachineList<Item>>
  /** The list adds `service`, `search` and `limit`. */
  readonly input: NoInfer<Input>
  /** Says what the search finds. */
  readonly searchLabel: string
  readonly tools?: ComponentChildren
  /** Shown if there is no item, and no search. */
  readonly empty: ComponentChildren
  /** A narrow list shows only the first two columns after the key. */
  columns(items: readonly Item[]): readonly Column<Item>[]
  /** @param item `undefined` if the list does not contain it */
  details(key: string, item: Item | undefined): ComponentChildren
}

function SearchedList<Input, Item extends { readonly key: string }>(
  props: ListProps<Input, Item>,
): JSX.Element {
  const { service, names, news, query, searchLabel } = props
  const [search, setSearch] = useKept(`search ${linkTo(...names)}`, '')
  const { data, error } = useLast(useQuery(query, { ...props.input, service, search, limit: 200 }, news))
  const items = data?.items ?? []
  const columns = props.columns(items)
  const selected = route.value[names.length] ?? null
  const row = (key: string, cells: readonly ComponentChild[]): JSX.Element => (
    <span class="cells">
      {[key, ...cells].map((cell, place) => (
        <span key={place} class="name">
          {cell}
        </span>
      ))}
    </span>
  )
  return (
    <Split
      back={linkTo(...names)}
      list={
        <>
          <div class="tools">
            {props.tools}
            <Search label={searchLabel} hint={`${searchLabel} …`} text={search} onInput={setSearch} />
          </div>
          <Problem error={error} />
          {data && (
            <Rows
              label={`${names.at(-1)}`}
              head={row(
                'Key',
                columns.map(({ title }) => title),
              )}
              empty={search === '' ? props.empty : `Nothing matches “${search}”.`}
              items={items}
              keyOf={({ key }) => key}
              selected={selected}
              onSelect={({ key }, byKey) => show(linkTo(...names, key), byKey)}
            >
              {(item) =>
                row(
                  item.key,
                  columns.map((column) => column.show(item)),
                )
              }
            </Rows>
          )}
          {data?.isCut && (
            <p class="hint">
              The list ends after {number(items.length)}. There may be more: search for them.
            </p>
          )}
        </>
      }
      details={
        selected === null || data === undefined ? null : (
          <>
            <header>
              <h2>{selected}</h2>
            </header>
            {props.details(
              selected,
              items.find(({ key }) => key === selected),
            )}
          </>
        )
      }
    />
  )
}

export function TableView({ table, ...view }: ViewProps & { readonly table: MachineField }): JSX.Element {
  const [index, setIndex] = useKept(`index ${linkTo(...view.names)}`, '')
  const titles = Object.fromEntries([['', 'By key'], ...table.indexes.map((name) => [name, `By ${name}`])])
  return (
    <SearchedList
      {...view}
      query={({ admin }) => admin.query.rows}
      input={{ table: table.name, ...(index !== '' && { index }) }}
      searchLabel={`${index || 'Key'} starts with`}
      tools={
        table.indexes.length > 0 && <Select label="Index" titles={titles} value={index} onChange={setIndex} />
      }
      empty={
        table.rows === 0 ? (
          <Empty title={`The table ${table.name} is empty`}>Submit one of the commands to add a row.</Empty>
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

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** If all rows are objects, each of their first fields gets a column, unless it only repeats the key. */
function findColumns(rows: readonly TableRow[]): Column<TableRow>[] {
  const values = rows.map(({ value }) => untag(value))
  const whole = [{ title: 'Value', show: ({ value }: TableRow) => brief(untag(value)) }]
  if (!values.every(isRecord)) return whole
  const names = [...new Set(values.flatMap(Object.keys))]
    .filter((name) => values.some((value, place) => value[name] !== rows[place]?.key))
    .slice(0, columnsMax)
  return names.length === 0
    ? whole
    : names.map((name) => ({ title: name, show: ({ value }) => showCell(value, name) }))
}

function showCell(row: unknown, name: string): ComponentChild {
  const time = (row as Readonly<Record<string, { readonly $date?: unknown } | null>>)[name]?.$date
  return typeof time === 'string' ? (
    <At ms={Date.parse(time)} />
  ) : (
    brief((untag(row) as Record<string, unknown>)[name])
  )
}

/** A field of the state that is not a table, or the whole state. */
export const FieldValue = (view: ViewProps): JSX.Element => (
  <section class="panel">
    <h2>{view.names[3] ?? 'State'}</h2>
    <Value {...view} path={view.names.slice(3)} />
  </section>
)

function Value({ service, root, news, path }: ViewProps & { readonly path: readonly string[] }): JSX.Element {
  const [field, key] = path
  const { data, error } = useQuery(({ admin }) => admin.query.value, { service, field, key }, news)
  const text = error?.code === 'not-found' ? null : full(untag(data?.value))
  return (
    <>
      {text === null ? <p>There is no such row at present.</p> : <Problem error={error} />}
      {text !== null && data && <pre class="whole">{text}</pre>}
      <h3>Changed by</h3>
      <Changes path={[...root, ...path]} revision={text} />
    </>
  )
}

const showDue = ({ dueMs }: TimerInfo): ComponentChild =>
  dueMs === null ? 'not known yet' : <Moment ms={dueMs} />

export const TimerList = (view: ViewProps): JSX.Element => (
  <SearchedList
    {...view}
    query={({ admin }) => admin.query.timers}
    input={{}}
    searchLabel="Key contains"
    empty={
      <Empty title="No timer is waiting">
        A reducer sets one with <code>ctx.schedule</code>.
      </Empty>
    }
    columns={() => [
      { title: 'Function', show: ({ name }) => name },
      { title: 'Fires', show: showDue },
      { title: 'Input', show: ({ input }) => brief(untag(input)) },
    ]}
    details={(_, timer) =>
      timer === undefined ? (
        <p>This timer is not in the list. It may have fired.</p>
      ) : (
        <Facts
          input={timer.input}
          facts={{ Function: timer.name, Fires: showDue(timer), Repeats: timer.cron }}
        />
      )
    }
  />
)

/** The list can be this old. An effect that was due within this time may have started since. */
const listAgeMs = 4_000

function showProgress({ node, dueMs, attempt }: EffectInfo): ComponentChild {
  if (node !== null) return `runs on node ${node}`
  if (attempt === 0 || dueMs === null || dueMs < now.value - listAgeMs) return 'waits for a node'
  return (
    <>
      retries <Moment ms={Math.max(dueMs, now.value)} />
    </>
  )
}

export const EffectList = (view: ViewProps): JSX.Element => (
  <SearchedList
    {...view}
    query={({ admin }) => admin.query.effects}
    input={{}}
    searchLabel="Key contains"
    empty={
      <Empty title="No effect is in progress">
        A reducer starts one with <code>ctx.start</code>. The <a href="#/log">log</a> shows those that have
        finished.
      </Empty>
    }
    columns={() => [
      { title: 'Effect', show: ({ name }) => name },
      { title: 'State', show: showProgress },
      { title: 'Attempts', show: ({ attempt }) => attempt },
      { title: 'Last error', show: ({ lastError }) => <span class="says failed">{lastError}</span> },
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
            State: showProgress(effect),
            Attempts: effect.attempt,
            'Last error': effect.lastError && <span class="says failed">{effect.lastError}</span>,
            'Needs labels': effect.labels.join(', ') || null,
          }}
        />
      )
    }
  />
)

/** Facts that are `null` are left out. */
const Facts = ({
  facts,
  input,
}: {
  readonly facts: Readonly<Record<string, ComponentChild>>
  readonly input: unknown
}): JSX.Element => (
  <>
    <dl class="facts">
      {Object.entries(facts).flatMap(([name, fact]) =>
        fact === null ? [] : [<dt key={name}>{name}</dt>, <dd key={`${name}=`}>{fact}</dd>],
      )}
    </dl>
    <h3>Input</h3>
    <pre class="whole">{full(untag(input))}</pre>
  </>
)
