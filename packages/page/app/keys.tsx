// The keys of the configuration store: a tree of names, an editor for values, and the history of each key.

import type { KeyChange, KeyValue } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { linkToSubject, route, show, subject } from './address.ts'
import {
  Conflict,
  EditorForm,
  Empty,
  Moment,
  Problem,
  RoleButton,
  Search,
  Split,
  SureButton,
  useConflict,
} from './components.tsx'
import { bytes, number } from './format.ts'
import {
  isRestricted,
  leaseNews,
  mayUse,
  now,
  prefixesOf,
  refusalOf,
  timeOfDay,
  useAnswer,
  useCommand,
  useEvents,
} from './group.ts'
import { countBytes, History } from './key-history.tsx'
import { foldersOf, type KeyRow, rowsOf } from './key-tree.ts'
import { store } from './operations.ts'
import { Rows } from './rows.tsx'
import { ValueField } from './value-field.tsx'

export function Keys(): JSX.Element {
  const name = subject.value
  const [text, setText] = useState('')
  const listing = useKeys(text)
  const details =
    route.value[0] === 'new-key' ? (
      <NewKey key={name} folder={name} />
    ) : name === '' ? null : (
      <KeyView key={name} name={name} version={listing.known?.get(name)?.version} />
    )
  return (
    <Split back="#/keys" list={<KeyTree {...listing} text={text} onSearch={setText} />} details={details} />
  )
}

interface Known {
  readonly version: number
  /** The beginning of the value. */
  readonly preview: string
}

interface Listing {
  /** `null` until the keys have arrived. */
  readonly known: ReadonlyMap<string, Known> | null
  /** True if the store is too large for the page. The search then selects keys by their beginning. */
  readonly isLarge: boolean
  /** True if `known` has only the first keys, and does not follow their changes. */
  readonly isCut: boolean
}

const previewLength = 100
const updateMs = 500

/** The page reads no further key after this many, or after this many characters of their values. */
const listed = { keysMax: 10_000, lengthMax: 32_000_000 }

/** Returns all keys, and follows their changes. In a large store, returns only keys that begin with `text`. */
function useKeys(text: string): Listing {
  const [known, setKnown] = useState<Listing['known']>(null)
  const [isLarge, setIsLarge] = useState(false)
  const [cutPrefix, setCutPrefix] = useState<string | null>(null)
  const prefix = isLarge ? text : ''
  const isCut = cutPrefix === prefix
  const arriving = useRef({ keys: new Map<string, Known>(), length: 0, isCurrent: false })
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  const update = (): void => {
    timer.current = undefined
    setKnown(new Map(arriving.current.keys))
  }
  const apply = (change: KeyChange): void => {
    const stream = arriving.current
    const isFull = (): boolean => stream.keys.size > listed.keysMax || stream.length > listed.lengthMax
    if (isFull()) return
    if (change.type === 'put') {
      const { key, value, encoding, version } = change
      stream.keys.set(key, { version, preview: encoding ? 'binary' : value.slice(0, previewLength) })
      if (!stream.isCurrent) stream.length += value.length
    }
    if (change.type === 'delete') stream.keys.delete(change.key)
    // `current` means that the node has sent all changes so far.
    if (change.type === 'current') {
      stream.isCurrent = true
      timer.current ??= setTimeout(update, updateMs)
    }
    if (!isFull()) return
    update()
    setIsLarge(true)
    setCutPrefix(prefix)
  }
  useEvents(isCut ? null : store.watch('changes', { prefix }), {
    open() {
      // The page continues to show the old list until this stream has sent all keys.
      clearTimeout(timer.current)
      timer.current = undefined
      arriving.current = { keys: new Map(), length: 0, isCurrent: false }
      setCutPrefix(null)
    },
    event(name, changes: readonly KeyChange[]) {
      if (name === 'item') for (const change of changes) apply(change)
    },
  })
  return { known, isLarge, isCut }
}

function KeyTree({
  known,
  isLarge,
  isCut,
  text,
  onSearch,
}: Listing & { readonly text: string; onSearch(text: string): void }): JSX.Element {
  const key = route.value[0] === 'keys' ? subject.value : ''
  const [open, setOpen] = useState<ReadonlySet<string>>(new Set())
  const [cursor, setCursor] = useState<string | null>(null)
  useEffect(() => {
    setOpen((before) => new Set([...before, ...foldersOf(key)]))
    if (key !== '') setCursor(`key ${key}`)
  }, [key])
  const keys = useMemo(() => [...(known?.keys() ?? [])].sort(), [known])
  const rows = useMemo(() => {
    const found = text === '' ? keys : keys.filter((each) => each.toLowerCase().includes(text.toLowerCase()))
    return rowsOf(found, (folder) => text !== '' || open.has(folder))
  }, [keys, text, open])
  const toggle = ({ path }: KeyRow): void =>
    setOpen(
      (before) => new Set(before.has(path) ? [...before].filter((each) => each !== path) : [...before, path]),
    )
  const folder = /^\w+ (.*\/)?/.exec(cursor ?? '')?.[1] ?? ''
  const select = (row: KeyRow, byKey: boolean): void => {
    setCursor(idOf(row))
    if (row.folder === null) show(linkToSubject('keys', row.path), byKey)
  }
  return (
    <>
      <div class="tools">
        <Search
          label={`Keys whose names ${isLarge ? 'begin with' : 'contain'}`}
          hint={isLarge ? 'Begins with' : 'Search'}
          text={text}
          onInput={onSearch}
        />
        <RoleButton needs="client" onClick={() => show(linkToSubject('new-key', folder))}>
          New key
        </RoleButton>
      </div>
      {isCut && (
        <p class="hint">
          These are only the first keys, and the list is not updated. Search for the beginning of a key.
        </p>
      )}
      {known && (
        <Rows
          label="Keys"
          empty={
            text === '' ? (
              <Empty
                title={isRestricted.value ? 'No key has one of your prefixes' : 'The store is empty'}
                command={`quorate kv put ${prefixesOf('keys')[0] || 'app/'}size 10`}
              >
                <a href="#/new-key">Create the first key</a> here, or in a shell:
              </Empty>
            ) : (
              `No key ${isLarge ? 'begins with' : 'contains'} “${text}”.`
            )
          }
          items={rows}
          keyOf={idOf}
          selected={cursor}
          onSelect={select}
          onToggle={toggle}
          branchOf={({ level, folder }) => ({ level, isOpen: folder?.isOpen ?? null })}
        >
          {({ path, name, folder }) => (
            <>
              <span class="name" title={path}>
                {name}
              </span>
              <span class="value">{folder === null ? known.get(path)?.preview : number(folder.keys)}</span>
            </>
          )}
        </Rows>
      )}
    </>
  )
}

/** Distinguishes a key from a folder with the same path. */
const idOf = ({ path, folder }: KeyRow): string => `${folder === null ? 'key' : 'folder'} ${path}`

const pathOf = (key: string): string => `keys/${encodeURIComponent(key)}`

function KeyView({
  name,
  version,
}: {
  readonly name: string
  readonly version: number | undefined
}): JSX.Element {
  const [saves, setSaves] = useState(0)
  const { data: entry, error } = useAnswer<KeyValue>(pathOf(name), `${version} ${saves} ${leaseNews.value}`)
  const isMissing = error?.code === 'not-found'
  const onSaved = (): void => setSaves((count) => count + 1)
  const Value = entry?.encoding === undefined ? Editor : BinaryValue
  return (
    <>
      <header>
        <h2>{name}</h2>
      </header>
      {isMissing ? <p>There is no such key at present.</p> : <Problem error={error} />}
      {entry && !isMissing && <Value key={name} entry={entry} onSaved={onSaved} />}
      <h3>History</h3>
      <History name={name} revision={`${entry?.version} ${isMissing} ${saves}`} onReverted={onSaved} />
    </>
  )
}

/** A text field would destroy a value that is not UTF-8. */
function BinaryValue({ entry, onSaved }: { readonly entry: KeyValue; onSaved(): void }): JSX.Element {
  const { key, value, version } = entry
  const { run, error, isRunning } = useCommand()
  const remove = async (): Promise<void> => {
    const headers = { 'if-match': `"${version}"` }
    if (await run(pathOf(key), { method: 'DELETE', headers }, `Deleted ${key}.`)) onSaved()
  }
  return (
    <div class="editor">
      <p>
        The value is not text. Read it with <code>quorate kv get</code>, and change it with{' '}
        <code>quorate kv put</code>.
      </p>
      <p class="hint">
        Version {version}, {bytes(countBytes(value))}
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
  const [draft, setDraft] = useState<string | null>(null)
  const [seconds, setSeconds] = useState<string | null>(null)
  const { run, error, isRunning } = useCommand()
  const isEdited = draft !== null && draft !== entry.value
  const { from, setFrom, conflicts } = useConflict(entry.version, isEdited)
  const text = draft ?? entry.value
  const headers = { 'if-match': `"${from}"` }
  const expiresMs = entry.expiresAtMs && timeOfDay(entry.expiresAtMs)
  const secondsLeft = expiresMs === null ? '' : `${Math.max(1, Math.ceil((expiresMs - now.value) / 1000))}`
  const lease = seconds === null ? '?keepLease=true' : leaseOf(seconds)
  const canSave = !isRunning && !conflicts && (isEdited || seconds !== null)

  const save = async (): Promise<void> => {
    const done = ({ version }: Pick<KeyValue, 'version'>): string => {
      setSaved({ fetched, entry: { ...entry, value: text, version } })
      setFrom(version)
      // The user may have continued to type.
      setDraft((now) => (now === text ? null : now))
      setSeconds(null)
      return `Saved ${key}.`
    }
    await run(pathOf(key) + lease, { method: 'PUT', headers, body: text }, done)
    onSaved()
  }
  const renew = async (): Promise<void> => {
    if (!(await run(pathOf(key) + lease, { method: 'PATCH', headers }, `Renewed ${key}.`))) return
    setSeconds(null)
    onSaved()
  }
  const remove = async (): Promise<void> => {
    if (await run(pathOf(key), { method: 'DELETE', headers }, `Deleted ${key}.`)) onSaved()
  }
  return (
    <EditorForm onSave={save}>
      <ValueField
        label="Value"
        isJson={looksLikeJson(key, text)}
        value={text}
        readOnly={refusalOf('client') !== null}
        onInput={setDraft}
      />
      <p class="hint">
        Version {entry.version}, {bytes(new Blob([text]).size)}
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
          onKeep={() => setFrom(entry.version)}
          onDiscard={() => setDraft(null)}
        />
      )}
      {!conflicts && <Problem error={error} />}
      <footer>
        <RoleButton needs="client" type="submit" class="primary" disabled={!canSave}>
          Save
        </RoleButton>
        {isEdited && !conflicts && (
          <button type="button" onClick={() => setDraft(null)}>
            Discard
          </button>
        )}
        {entry.lease === undefined && <LeaseField seconds={seconds ?? secondsLeft} onInput={setSeconds} />}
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

/** A value can be any text. So invalid JSON causes a warning, but can be saved. `[section]` does not count as JSON. */
const looksLikeJson = (key: string, value: string): boolean =>
  key.endsWith('.json') || /^\s*(\{\s*["}]|\[\s*[[{"\]])/.test(value)

/** Returns the query parameter that lets a key expire. If `seconds` is empty, the key never expires. */
const leaseOf = (seconds: string): string =>
  seconds === '' ? '' : `?ttlMs=${Math.round(Number(seconds) * 1000)}`

function LeaseField({
  seconds,
  onInput,
}: {
  readonly seconds: string
  onInput(seconds: string): void
}): JSX.Element {
  // The countdown stops while the field has the focus. Each tick would clear the selection that the user types over.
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
  const [name, setName] = useState(mayUse('keys', folder) ? folder : (prefixesOf('keys')[0] ?? ''))
  /** The name that was sent last. The answer is about this name. */
  const [sent, setSent] = useState('')
  const [value, setValue] = useState('')
  const [seconds, setSeconds] = useState('')
  const { run, error, isRunning } = useCommand()
  const field = useRef<HTMLInputElement>(null)
  useEffect(() => field.current?.focus(), [])
  const create = async (): Promise<void> => {
    setSent(name)
    const options = { method: 'PUT', headers: { 'if-none-match': '*' }, body: value } as const
    if (await run(pathOf(name) + leaseOf(seconds), options, `Created ${name}.`))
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
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      <ValueField label="Value" isJson={looksLikeJson(name, value)} value={value} onInput={setValue} />
      {error?.code === 'version-mismatch' ? (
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
        <LeaseField seconds={seconds} onInput={setSeconds} />
      </footer>
    </EditorForm>
  )
}
