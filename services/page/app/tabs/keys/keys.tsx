// The Keys tab, which browses the configuration store. It shows the keys as a tree, with the selected key's
// value and history beside it.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { leaseRefreshKey, useQuery } from '../../group/hooks.ts'
import { route, subject } from '../../shared/address.ts'
import { ErrorMessage, SplitView } from '../../shared/components.tsx'
import { isBinary } from './binary.ts'
import { BinaryValue, MissingKey, NewKey, ValueEditor } from './key-forms.tsx'
import { KeyHistory } from './key-history.tsx'
import { KeyList, useKeyTree } from './key-list.tsx'
import type { KeyRow } from './key-tree.ts'

export function Keys(): JSX.Element {
  const tree = useKeyTree()
  return <SplitView back="#/keys" list={<KeyList tree={tree} />} details={renderDetails(tree.rows)} />
}

function renderDetails(rows: readonly KeyRow[] | undefined): JSX.Element | null {
  const name = subject.value
  if (route.value[0] === 'new-key') return <NewKey key={name} folder={name} />
  if (name === '') return null

  const row = rows?.find(({ type, key }) => type === 'key' && key === name)
  const listedRevision = row?.type === 'key' ? row.revision : undefined
  return <KeyView key={name} name={name} listedRevision={listedRevision} />
}

interface KeyViewProps {
  readonly name: string

  /** The key's revision according to the tree; `undefined` if the tree does not list the key. */
  readonly listedRevision: number | undefined
}

function KeyView({ name, listedRevision }: KeyViewProps): JSX.Element {
  const [saveCount, setSaveCount] = useState(0)
  const onSaved = (): void => setSaveCount((count) => count + 1)

  // Fetch the entry again when the tree sees a change, when the user saves, and periodically for its lease.
  const refreshKey = `${listedRevision} ${saveCount} ${leaseRefreshKey.value}`
  const { data: entry, error } = useQuery(({ store }) => store.query.get, { key: name }, refreshKey)

  const isMissing = entry === null
  const Value = entry && isBinary(entry) ? BinaryValue : ValueEditor

  return (
    <>
      <header>
        <h2>{name}</h2>
      </header>
      <ErrorMessage error={error} />
      {isMissing && <MissingKey name={name} onSaved={onSaved} />}
      {entry && <Value key={name} entry={entry} onSaved={onSaved} />}
      <h3>History</h3>
      <KeyHistory
        name={name}
        refreshKey={`${entry?.revision} ${isMissing} ${saveCount}`}
        onReverted={onSaved}
      />
    </>
  )
}
