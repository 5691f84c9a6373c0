// The keys of the configuration store: a tree of names, an editor for values, and the history of each key.

import type { KeyValue } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import {
  denialOf,
  leaseNews,
  mayUse,
  now,
  prefixesOf,
  timeOfDay,
  useCommand,
  useQuery,
} from '../../group/group.ts'
import { linkToSubject, route, show, subject } from '../../shared/address.ts'
import {
  Conflict,
  EditorForm,
  Moment,
  Problem,
  RoleButton,
  Split,
  SureButton,
} from '../../shared/components.tsx'
import { useDraft } from '../../shared/drafts.tsx'
import { bytes } from '../../shared/format.ts'
import { ValueField } from '../../shared/value-field.tsx'
import { formatHexDump, isBinary, toBytes } from './binary.ts'
import { History } from './key-history.tsx'
import { KeyList, useKeyTree } from './key-list.tsx'

export function Keys(): JSX.Element {
  const name = subject.value
  const tree = useKeyTree()
  const row = tree.rows?.find(({ type, key }) => type === 'key' && key === name)
  const details =
    route.value[0] === 'new-key' ? (
      <NewKey key={name} folder={name} />
    ) : name === '' ? null : (
      <KeyView key={name} name={name} revision={row?.type === 'key' ? row.revision : undefined} />
    )
  return <Split back="#/keys" list={<KeyList tree={tree} />} details={details} />
}

function KeyView({
  name,
  revision,
}: {
  readonly name: string
  readonly revision: number | undefined
}): JSX.Element {
  const [saves, setSaves] = useState(0)
  const { data: entry, error } = useQuery(
    ({ store }) => store.query.get,
    { key: name },
    `${revision} ${saves} ${leaseNews.value}`,
  )
  const isMissing = entry === null
  const onSaved = (): void => setSaves((count) => count + 1)
  const Value = entry && isBinary(entry) ? BinaryValue : Editor
  return (
    <>
      <header>
        <h2>{name}</h2>
      </header>
      <Problem error={error} />
      {isMissing && <MissingKey name={name} onSaved={onSaved} />}
      {entry && <Value key={name} entry={entry} onSaved={onSaved} />}
      <h3>History</h3>
      <History name={name} revision={`${entry?.revision} ${isMissing} ${saves}`} onReverted={onSaved} />
    </>
  )
}

/** If somebody has deleted the key during an edit, the user can still create it with the edited value. */
function MissingKey({ name, onSaved }: { readonly name: string; onSaved(): void }): JSX.Element {
  const draft = useDraft<{ text: string }>(linkToSubject('keys', name), `key ${name}`)
  const { run, error, isRunning } = useCommand()
  const { text } = draft.edits
  if (text === undefined) return <p>There is no such key at present.</p>
  const create = async (): Promise<void> => {
    const input = { key: name, value: text, condition: 'absent' } as const
    if (await run(({ store }) => store.submit.put(input), `Created ${name}.`)) draft.discard()
    onSaved()
  }
  return (
    <EditorForm onSave={create}>
      <p>The key was deleted before you saved this value.</p>
      <ValueField
        label="Value"
        isJson={looksLikeJson(name, text)}
        value={text}
        onInput={(typed) => draft.edit({ text: typed })}
      />
      <Problem error={error} />
      <footer>
        <RoleButton needs="client" type="submit" class="primary" disabled={isRunning}>
          Create
        </RoleButton>
        <button type="button" onClick={draft.discard}>
          Discard
        </button>
      </footer>
    </EditorForm>
  )
}

const dumpedBytesMax = 16_384

/** Shows a value in hex. A <textarea> would destroy it. */
function BinaryValue({ entry, onSaved }: { readonly entry: KeyValue; onSaved(): void }): JSX.Element {
  const { key, revision } = entry
  const value = toBytes(entry)
  const { run, error, isRunning } = useCommand()
  const remove = async (): Promise<void> => {
    const target = { key, condition: revision }
    if (await run(({ store }) => store.submit.delete(target), `Deleted ${key}.`)) onSaved()
  }
  return (
    <div class="editor">
      <pre class="hex">{formatHexDump(value.subarray(0, dumpedBytesMax), innerWidth < 1_300 ? 8 : 16)}</pre>
      <p>
        The value is not text. Read it with <code>quorate kv get</code>, and change it with{' '}
        <code>quorate kv put</code>.
      </p>
      <p class="hint">
        Revision {revision}, {bytes(value.length)}
        {value.length > dumpedBytesMax && `, of which the first ${bytes(dumpedBytesMax)} are shown`}
      </p>
      <Problem error={error} />
      <footer>
        <SureButton action="Delete" subject={key} class="danger last" disabled={isRunning} onSure={remove} />
      </footer>
    </div>
  )
}

/** Edits a value. If somebody else changes it meanwhile, the user decides which text to keep. */
function Editor({ entry: fetched, onSaved }: { readonly entry: KeyValue; onSaved(): void }): JSX.Element {
  /** The entry that the user has saved. It replaces `fetched` until a newer entry is fetched. */
  const [saved, setSaved] = useState({ fetched, entry: fetched })
  const entry = saved.fetched === fetched ? saved.entry : fetched
  const { key } = entry
  const draft = useDraft<{ text: string; seconds: string }>(
    linkToSubject('keys', key),
    `key ${key}`,
    entry.revision,
  )
  const { text = entry.value, seconds } = draft.edits
  const { run, error, isRunning } = useCommand()
  const isEdited = text !== entry.value
  const conflicts = isEdited && draft.conflicts
  const target = { key, condition: isEdited ? draft.from : entry.revision }
  const expiresMs = entry.expiresAtMs && timeOfDay(entry.expiresAtMs)
  const secondsLeft = expiresMs === null ? '' : `${Math.max(1, Math.ceil((expiresMs - now.value) / 1000))}`
  const lease = seconds === undefined ? { keepLease: true } : leaseOf(seconds)
  const canSave = !isRunning && !conflicts && (isEdited || seconds !== undefined)

  const save = async (): Promise<void> => {
    const done = ({ revision }: Pick<KeyValue, 'revision'>): string => {
      setSaved({ fetched, entry: { ...entry, value: text, revision } })
      draft.markSaved(revision)
      return `Saved ${key}.`
    }
    await run(({ store }) => store.submit.put({ ...target, ...lease, value: text }), done)
    onSaved()
  }
  const renew = async (): Promise<void> => {
    const ttlMs = toMs(Number(seconds))
    if (!(await run(({ store }) => store.submit.renew({ ...target, ttlMs }), `Renewed ${key}.`))) return
    draft.edit({ seconds: undefined })
    onSaved()
  }
  const remove = async (): Promise<void> => {
    if (!(await run(({ store }) => store.submit.delete(target), `Deleted ${key}.`))) return
    draft.discard()
    onSaved()
  }
  return (
    <EditorForm onSave={save}>
      <ValueField
        label="Value"
        isJson={looksLikeJson(key, text)}
        value={text}
        readOnly={denialOf('client') !== null}
        onInput={(typed) => draft.edit({ text: typed === entry.value && !isRunning ? undefined : typed })}
      />
      <p class="hint">
        Revision {entry.revision}, {bytes(new Blob([text]).size)}
        {expiresMs !== null && (
          <>
            , expires <Moment ms={expiresMs} />
            {entry.lease !== undefined && ` unless its owner renews the lease ${entry.lease}`}
          </>
        )}
      </p>
      {conflicts && (
        <Conflict
          thing="key"
          before={entry.value}
          after={text}
          onKeep={draft.rebase}
          onDiscard={draft.discard}
        />
      )}
      {!conflicts && <Problem error={error} />}
      <footer>
        <RoleButton needs="client" type="submit" class="primary" disabled={!canSave}>
          Save
        </RoleButton>
        {isEdited && !conflicts && (
          <button type="button" onClick={draft.discard}>
            Discard
          </button>
        )}
        {entry.lease === undefined && (
          <LeaseField seconds={seconds ?? secondsLeft} onInput={(seconds) => draft.edit({ seconds })} />
        )}
        {entry.lease === undefined && expiresMs !== null && (
          <RoleButton needs="client" disabled={isRunning || !seconds} onClick={renew}>
            Renew
          </RoleButton>
        )}
        <SureButton action="Delete" subject={key} class="danger last" disabled={isRunning} onSure={remove} />
      </footer>
    </EditorForm>
  )
}

/**
 * A value can be any text. So invalid JSON causes a warning, but can be saved. `[section]` does not count as
 * JSON.
 */
const looksLikeJson = (key: string, value: string): boolean =>
  key.endsWith('.json') || /^\s*(\{\s*["}]|\[\s*[[{"\]])/.test(value)

const toMs = (seconds: number): number => Math.round(seconds * 1000)

/** If `seconds` is empty, the key never expires. */
const leaseOf = (seconds: string) => (seconds === '' ? {} : { ttlMs: toMs(Number(seconds)) })

function LeaseField({
  seconds,
  onInput,
}: {
  readonly seconds: string
  onInput(seconds: string): void
}): JSX.Element {
  // The countdown stops while the field has the focus. Each tick would clear the selection that the user
  // types over.
  const [held, setHeld] = useState<string | null>(null)
  return (
    <label>
      expires after{' '}
      <input
        type="number"
        min="1"
        max="86400"
        placeholder="never"
        value={held ?? seconds}
        onFocus={() => setHeld(seconds)}
        onBlur={() => setHeld(null)}
        onInput={({ currentTarget }) => {
          setHeld(null)
          onInput(currentTarget.value)
        }}
      />{' '}
      s
    </label>
  )
}

function NewKey({ folder }: { readonly folder: string }): JSX.Element {
  const draft = useDraft<{ name: string; value: string; seconds: string }>(
    linkToSubject('new-key', folder),
    'new key',
  )
  const start = mayUse('keys', folder) ? folder : (prefixesOf('keys')[0] ?? '')
  const { name = start, value = '', seconds = '' } = draft.edits
  /** The name that was sent last. The response is about this name. */
  const [sent, setSent] = useState('')
  const { run, error, isRunning } = useCommand()
  const field = useRef<HTMLInputElement>(null)
  useEffect(() => field.current?.focus(), [])
  const create = async (): Promise<void> => {
    setSent(name)
    const input = { key: name, value, condition: 'absent', ...leaseOf(seconds) } as const
    if (!(await run(({ store }) => store.submit.put(input), `Created ${name}.`))) return
    draft.discard()
    show(linkToSubject('keys', name), true)
  }
  return (
    <EditorForm onSave={create}>
      <header>
        <h2>New key</h2>
      </header>
      <label class="wide">
        Name
        <input
          ref={field}
          required
          spellcheck={false}
          autocomplete="off"
          value={name}
          onInput={({ currentTarget }) => draft.edit({ name: currentTarget.value })}
        />
      </label>
      <ValueField
        label="Value"
        isJson={looksLikeJson(name, value)}
        value={value}
        onInput={(value) => draft.edit({ value })}
      />
      {error?.code === 'revision-mismatch' ? (
        <p class="problem" role="alert">
          The key {sent} exists already. <a href={linkToSubject('keys', sent)}>Edit {sent}</a>
        </p>
      ) : (
        <Problem error={error} />
      )}
      <footer>
        <button type="submit" class="primary" disabled={isRunning || name === ''}>
          Create
        </button>
        <LeaseField seconds={seconds} onInput={(seconds) => draft.edit({ seconds })} />
      </footer>
    </EditorForm>
  )
}
