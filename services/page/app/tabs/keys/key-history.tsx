// Lists the changes to a key, newest first, and lets the user restore the value from before any of them.

import type { KeyRevision } from '@quorate/client'
import { formatHex, isExpiry, needsTtl, planRevert, type Revert } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { useCommand, useLoader } from '../../group/hooks.ts'
import { Dialog, EditorForm, ErrorMessage, RoleButton, TwoClickButton } from '../../shared/components.tsx'
import { Diff } from '../../shared/diff.tsx'
import { formatBytes } from '../../shared/format.ts'
import { readPages } from '../../shared/paged-rows.tsx'
import { RelativeTime } from '../../shared/times.tsx'
import { isBinary, toBytes } from './binary.ts'
import { TtlField, toMs } from './ttl-field.tsx'

type Content = Revert['target']

type StoredContent = Content & { readonly value: string }

type ValueRevert = Revert & { readonly target: StoredContent }

/** The content of a key that does not exist. */
const absent: Content = { value: null }

const pageSize = 20

interface KeyHistoryProps {
  readonly name: string

  /** The history is fetched again whenever this value changes. */
  readonly refreshKey: string

  onReverted(): void
}

export function KeyHistory({ name, refreshKey, onReverted }: KeyHistoryProps): JSX.Element {
  const [visibleCount, setVisibleCount] = useState(pageSize)
  const [revertWithoutTtl, setRevertWithoutTtl] = useState<ValueRevert | null>(null)
  const { run, error: rejection, isRunning } = useCommand()

  // Load one extra change, so that the oldest visible change has something to be compared with.
  const { data, error } = useLoader(name, `${refreshKey} ${visibleCount}`, (key, signal) =>
    readPages(({ store }) => store.query.history, { key, limit: pageSize + 1 }, visibleCount + 1, signal),
  )
  if (data === undefined) return <ErrorMessage error={error} />

  const changes = data.items

  const restore = async (revert: ValueRevert, ttlMs?: number): Promise<void> => {
    const { value, encoding } = revert.target
    const input = { key: name, value, encoding, ...planRevert(revert, ttlMs) }
    await run(({ store }) => store.submit.put(input), `Reverted ${name}.`)

    onReverted()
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
              latest={changes[0] as KeyRevision}
              isBusy={isRunning}
              onRestore={restore}
              onAskForTtl={setRevertWithoutTtl}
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
      {revertWithoutTtl !== null && (
        <TtlDialog
          name={name}
          onConfirm={(ttlMs) => restore(revertWithoutTtl, ttlMs)}
          onClose={() => setRevertWithoutTtl(null)}
        />
      )}
    </>
  )
}

interface TtlDialogProps {
  readonly name: string
  onConfirm(ttlMs: number): void
  onClose(): void
}

function TtlDialog({ name, onConfirm, onClose }: TtlDialogProps): JSX.Element {
  const [seconds, setSeconds] = useState('')

  const confirm = (): void => {
    onConfirm(toMs(seconds))
    onClose()
  }

  return (
    <Dialog title={`Revert “${name}”?`} onClose={onClose}>
      <EditorForm onSave={confirm}>
        <p>This value had a TTL, whose length the history does not record. Give it a new one.</p>
        <TtlField required seconds={seconds} onInput={setSeconds} />
        <footer>
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" class="primary">
            Revert
          </button>
        </footer>
      </EditorForm>
    </Dialog>
  )
}

interface ChangeItemProps {
  readonly change: KeyRevision

  /** The content before the change; `undefined` if the store no longer has it. */
  readonly before: Content | undefined

  readonly latest: KeyRevision
  readonly isBusy: boolean
  onRestore(revert: ValueRevert): void
  onAskForTtl(revert: ValueRevert): void
}

function ChangeItem({
  change,
  before,
  latest,
  isBusy,
  onRestore,
  onAskForTtl,
}: ChangeItemProps): JSX.Element {
  const renderButton = (revert: ValueRevert): JSX.Element => {
    const subject = `to the state before revision ${change.revision}`
    if (!needsTtl(revert)) {
      return (
        <TwoClickButton
          action="Revert"
          subject={subject}
          disabled={isBusy}
          onConfirm={() => onRestore(revert)}
        />
      )
    }

    return (
      <RoleButton
        needs="client"
        aria-label={`Revert ${subject}`}
        disabled={isBusy}
        onClick={() => onAskForTtl(revert)}
      >
        Revert …
      </RoleButton>
    )
  }

  return (
    <li>
      <p>
        Revision {change.revision}: <strong>{describeChange(change)}</strong>
        {change.hasLease && ' with a TTL'}
        {change.by !== null && ` by ${change.by}`}{' '}
        {isStored(before) && !isSameContent(before, latest) && renderButton({ latest, target: before })}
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

function isSameContent(a: Content, b: Content): boolean {
  return a.value === b.value && a.encoding === b.encoding && a.hasLease === b.hasLease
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
