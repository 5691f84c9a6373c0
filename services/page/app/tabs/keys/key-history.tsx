// Lists the changes to a key, newest first, and lets the user restore the value from before any of them.

import type { KeyRevision } from '@quorate/client'
import { formatHex } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { useCommand, useLoader } from '../../group/hooks.ts'
import { ErrorMessage, TwoClickButton } from '../../shared/components.tsx'
import { Diff } from '../../shared/diff.tsx'
import { formatBytes } from '../../shared/format.ts'
import { readPages } from '../../shared/paged-rows.tsx'
import { RelativeTime } from '../../shared/times.tsx'
import { isBinary, toBytes } from './binary.ts'

type Content = Pick<KeyRevision, 'value' | 'encoding'>

type StoredContent = Content & { readonly value: string }

/** The content of a key that does not exist. */
const absent: Content = { value: null }

const pageSize = 20

interface KeyHistoryProps {
  readonly name: string

  /** The history is fetched again whenever this value changes. */
  readonly refreshKey: string

  onReverted?(): void
}

export function KeyHistory({ name, refreshKey, onReverted }: KeyHistoryProps): JSX.Element {
  const [visibleCount, setVisibleCount] = useState(pageSize)
  const { run, error: rejection, isRunning } = useCommand()

  // Load one extra change, so that the oldest visible change has something to be compared with.
  const { data, error } = useLoader(name, `${refreshKey} ${visibleCount}`, (key, signal) =>
    readPages(({ store }) => store.query.history, { key, limit: pageSize + 1 }, visibleCount + 1, signal),
  )
  if (data === undefined) return <ErrorMessage error={error} />

  const changes = data.items

  const restore = async ({ value, encoding }: StoredContent): Promise<void> => {
    // The condition makes the write fail if the key has changed since the history was loaded.
    const [latest] = changes as readonly [KeyRevision]
    const target = { key: name, condition: latest.value === null ? 'absent' : latest.revision } as const
    await run(
      ({ store }) => store.submit.put({ ...target, value, encoding, keepLease: true }),
      `Reverted ${name}.`,
    )

    onReverted?.()
  }

  return (
    <>
      <ErrorMessage error={rejection} />
      <ol class="changes">
        {changes.slice(0, visibleCount).map((change, index) => {
          const before = change.created ? absent : changes[index + 1]
          return (
            <ChangeItem
              key={change.revision}
              change={change}
              before={before}
              current={changes[0]}
              isBusy={isRunning}
              onRestore={restore}
            />
          )
        })}
      </ol>
      {changes.length > visibleCount ? (
        <button type="button" onClick={() => setVisibleCount(visibleCount + pageSize)}>
          Show earlier changes
        </button>
      ) : (
        <p class="hint">The store keeps no {changes.length > 0 && 'earlier '}change of this key.</p>
      )}
    </>
  )
}

interface ChangeItemProps {
  readonly change: KeyRevision

  /** The content before the change; `undefined` if the store no longer has it. */
  readonly before: Content | undefined

  readonly current: KeyRevision | undefined
  readonly isBusy: boolean
  onRestore(content: StoredContent): void
}

function ChangeItem({ change, before, current, isBusy, onRestore }: ChangeItemProps): JSX.Element {
  const isAlreadyCurrent = before?.value === current?.value && before?.encoding === current?.encoding

  // The history has no TTLs, so a key that has expired would come back for ever.
  const canRevert = !isAlreadyCurrent && !isExpiry(current)

  return (
    <li>
      <p>
        Revision {change.revision}: <strong>{describeChange(change)}</strong>
        {change.by !== null && ` by ${change.by}`}{' '}
        {isStored(before) && canRevert && (
          <TwoClickButton
            action="Revert"
            subject={`to the state before revision ${change.revision}`}
            disabled={isBusy}
            onConfirm={() => onRestore(before)}
          />
        )}
        <span class="time">
          <RelativeTime ms={change.timeMs} />
        </span>
      </p>
      {isBinaryContent(before) && isBinaryContent(change) ? (
        <p class="hint">{formatContent(change)}</p>
      ) : (
        <Diff before={formatContent(before ?? absent)} after={formatContent(change)} />
      )}
    </li>
  )
}

/** Only a value can be restored. Going back to before a key's creation would delete it, which is what Delete does. */
function isStored(content: Content | undefined): content is StoredContent {
  return typeof content?.value === 'string'
}

function isExpiry(change: KeyRevision | undefined): boolean {
  return change?.value === null && change.by === null
}

function describeChange(change: KeyRevision): string {
  if (change.value === null) return isExpiry(change) ? 'expired' : 'deleted'
  return change.created ? 'created' : 'changed'
}

function isBinaryContent({ value, encoding }: Content = absent): boolean {
  return value !== null && isBinary({ value, encoding })
}

function formatContent({ value, encoding }: Content): string | undefined {
  if (value === null) return undefined
  if (!isBinary({ value, encoding })) return value

  const content = toBytes({ value, encoding })
  return `${formatHex(content)} (${formatBytes(content.length)})`
}
