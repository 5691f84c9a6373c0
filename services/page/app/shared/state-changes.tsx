// The history of one part of the replicated state, as far back as the log reaches.

import type { LogRecord, StateChange } from '@quorate/client'
import { findAuthor, untag } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { explainDenial } from '../group/group.ts'
import { useQuery } from '../group/hooks.ts'
import { linkTo } from './address.ts'
import { ErrorMessage } from './components.tsx'
import { Diff } from './diff.tsx'
import { formatNumber } from './format.ts'
import { RelativeTime } from './times.tsx'

const changesMax = 20

interface StateChangesProps {
  readonly path: readonly string[]

  /** If set, only entries before this index are listed. */
  readonly before?: number

  /** The list is fetched again whenever this value changes. */
  readonly refreshKey: unknown
}

/** Lists the log entries that changed a part of the state, and shows each change. */
export function StateChanges({ path, refreshKey, before }: StateChangesProps): JSX.Element {
  const denial = explainDenial('operator')
  const input = denial === null ? { path, limit: changesMax, before } : null
  const { data, error } = useQuery(({ admin }) => admin.query.logChanges, input, refreshKey)

  if (denial !== null) return <p class="hint">{denial}</p>
  if (data === undefined) return <ErrorMessage error={error} />

  return (
    <>
      <ol class="changes">
        {data.changes.map((change) => (
          <li key={change.index}>
            <ChangeTitle change={change} path={path} />
            <Diff before={untag(change.before)} after={untag(change.after)} />
          </li>
        ))}
      </ol>
      <p class="hint">
        {data.before !== null
          ? 'For earlier changes, select the last entry above.'
          : describeHistoryEnd(data.changes, data.first)}
      </p>
    </>
  )
}

function describeHistoryEnd(changes: readonly StateChange[], oldestIndex: number): string {
  const summary = changes.length === 0 ? 'No change' : 'No earlier change'
  if (oldestIndex === 0) return `${summary}.`
  return `${summary} since entry ${formatNumber(oldestIndex)}, the oldest that the nodes still have.`
}

interface ChangeTitleProps {
  readonly change: StateChange
  readonly path: readonly string[]
}

function ChangeTitle({ change: { index, timeMs, records }, path }: ChangeTitleProps): JSX.Element {
  const [record] = records

  return (
    <p>
      <a href={linkTo('log', index, ...path)}>{formatNumber(index)}</a> <strong>{record?.name}</strong>
      {describeAuthor(record)}
      {records.length > 1 && ` and ${records.length - 1} more`}
      <span class="time">
        <RelativeTime ms={timeMs} />
      </span>
    </p>
  )
}

/** Returns who submitted a command, such as ` by ann at node 1`. */
function describeAuthor(record: LogRecord | undefined): string {
  if (record?.node == null) return ''

  const author = findAuthor(record)
  return author === null ? ` at node ${record.node}` : ` by ${author} at node ${record.node}`
}
