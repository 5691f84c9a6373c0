// The forms that create, edit and delete a key.
//
// Every write is conditional, either on the revision that the user saw or on the key being absent, so it
// cannot overwrite somebody else's change unnoticed.

import type { KeyValue } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { allowedPrefixes, explainDenial, mayUse, now, toWallClock } from '../../group/group.ts'
import { useCommand } from '../../group/hooks.ts'
import { linkToSubject, navigate } from '../../shared/address.ts'
import {
  EditConflict,
  EditorForm,
  ErrorMessage,
  RoleButton,
  TwoClickButton,
} from '../../shared/components.tsx'
import { type CreatedItem, chooseCondition, useDraft } from '../../shared/drafts.tsx'
import { formatBytes, secondMs } from '../../shared/format.ts'
import { RelativeTime } from '../../shared/times.tsx'
import { ValueField } from '../../shared/value-field.tsx'
import { formatHexDump, toBytes } from './binary.ts'
import { TtlField, toMs, toTtlOption } from './ttl-field.tsx'

interface EntryProps {
  readonly entry: KeyValue
  onSaved(): void
}

interface KeyEdits {
  readonly text: string

  /** The TTL that the user typed. */
  readonly seconds: string

  /** The key's remaining TTL when the user started to edit its text, in case the key disappears meanwhile. */
  readonly secondsAtEdit: string
}

/**
 * Stands in for a key that does not exist. If it expired or was deleted during an edit, the user can recreate it
 * with the edited value and its TTL.
 */
export function MissingKey({ name, onSaved }: { readonly name: string; onSaved(): void }): JSX.Element {
  const draft = useDraft<KeyEdits>(linkToSubject('keys', name), `key ${name}`)
  const { run, error, isRunning } = useCommand()
  const { text, secondsAtEdit = '', seconds = secondsAtEdit } = draft.edits
  if (text === undefined) return <p>There is no such key at present.</p>

  const create = async (): Promise<void> => {
    const input = { key: name, value: text, condition: 'absent', ...toTtlOption(seconds) } as const
    const onSuccess = ({ revision }: Pick<KeyValue, 'revision'>): string => {
      draft.finish({ revision })
      return `Created ${name}.`
    }

    await run(({ store }) => store.submit.put(input), onSuccess)
    onSaved()
  }

  return (
    <EditorForm onSave={create}>
      <p>The key expired or was deleted before you saved this value.</p>
      <ValueField
        label="Value"
        isJson={looksLikeJson(name, text)}
        value={text}
        onInput={(typed) => draft.edit({ text: typed })}
      />
      <ErrorMessage error={error} />
      <footer>
        <RoleButton needs="client" type="submit" class="primary" disabled={isRunning}>
          Create
        </RoleButton>
        <button type="button" onClick={draft.discard}>
          Discard
        </button>
        <TtlField seconds={seconds} onInput={(typed) => draft.edit({ seconds: typed })} />
      </footer>
    </EditorForm>
  )
}

const dumpedBytesMax = 16_384

/** In a narrower window, the hex dump has shorter lines. */
const wideWindowPx = 1_300

/** Shows a value as a read-only hex dump, because a <textarea> would corrupt it. */
export function BinaryValue({ entry, onSaved }: EntryProps): JSX.Element {
  const { key, revision } = entry
  const value = toBytes(entry)
  const bytesPerLine = innerWidth < wideWindowPx ? 8 : 16
  const { run, error, isRunning } = useCommand()

  const remove = async (): Promise<void> => {
    const target = { key, condition: revision }
    const succeeded = await run(({ store }) => store.submit.delete(target), `Deleted ${key}.`)
    if (succeeded) onSaved()
  }

  return (
    <div class="editor">
      <pre class="hex">{formatHexDump(value.subarray(0, dumpedBytesMax), bytesPerLine)}</pre>
      <p>
        The value is not text. Read it with <code>quorate kv get</code>, and change it with{' '}
        <code>quorate kv put</code>.
      </p>
      <p class="hint">
        Revision {revision}, {formatBytes(value.length)}
        {value.length > dumpedBytesMax && `, of which the first ${formatBytes(dumpedBytesMax)} are shown`}
      </p>
      <ErrorMessage error={error} />
      <footer>
        <TwoClickButton
          action="Delete"
          subject={key}
          class="danger last"
          disabled={isRunning}
          onConfirm={remove}
        />
      </footer>
    </div>
  )
}

/** Holds the state and the actions of `ValueEditor`. */
function useValueEditor({ entry: fetched, onSaved }: EntryProps) {
  // After a save, the saved entry stands in for the fetched one until the next fetch delivers a new object.
  const [saved, setSaved] = useState({ replaces: fetched, entry: fetched })
  const entry = saved.replaces === fetched ? saved.entry : fetched
  const { key } = entry

  const draft = useDraft<KeyEdits>(linkToSubject('keys', key), `key ${key}`, entry.revision)
  const expiresMs = entry.expiresAtMs && toWallClock(entry.expiresAtMs)
  const { text = entry.value, seconds, secondsAtEdit = formatSecondsLeft(expiresMs) } = draft.edits
  const { run, error, isRunning } = useCommand()

  const isEdited = text !== entry.value

  // Renew and Delete act on the value that the page shows, even during a conflict.
  const target = { key, condition: entry.revision }

  const editText = (typed: string): void => {
    // While a command is in flight, `entry.value` may be about to change, so even the same text is an edit.
    const isUnchanged = typed === entry.value && !isRunning
    draft.edit(isUnchanged ? { text: undefined, secondsAtEdit: undefined } : { text: typed, secondsAtEdit })
  }

  const save = async (): Promise<void> => {
    const onSuccess = ({ revision }: Pick<KeyValue, 'revision'>): string => {
      setSaved({ replaces: fetched, entry: { ...entry, value: text, revision } })
      draft.markSaved({ revision })
      return `Saved ${key}.`
    }

    const lease = seconds === undefined ? { keepLease: true } : toTtlOption(seconds)
    const condition = isEdited ? draft.baseRevision : entry.revision
    await run(({ store }) => store.submit.put({ key, condition, ...lease, value: text }), onSuccess)
    onSaved()
  }

  const renew = async (): Promise<void> => {
    const ttlMs = toMs(seconds ?? '')
    const succeeded = await run(({ store }) => store.submit.renew({ ...target, ttlMs }), `Renewed ${key}.`)
    if (!succeeded) return

    draft.markSaved({ field: 'seconds' })
    onSaved()
  }

  const remove = async (): Promise<void> => {
    const succeeded = await run(({ store }) => store.submit.delete(target), `Deleted ${key}.`)
    if (!succeeded) return

    draft.finish()
    onSaved()
  }

  const actions = { editText, save, renew, remove }
  return { entry, draft, text, isEdited, expiresMs, error, isRunning, actions }
}

/**
 * Edits a key's value and TTL. If somebody else changes the value meanwhile, the user decides which text to
 * keep.
 */
export function ValueEditor(props: EntryProps): JSX.Element {
  const { entry, draft, text, isEdited, expiresMs, error, isRunning, actions } = useValueEditor(props)
  const { key } = entry
  const { seconds } = draft.edits

  const hasConflict = isEdited && draft.hasConflict
  const canSave = !isRunning && !hasConflict && (isEdited || seconds !== undefined)

  return (
    <EditorForm onSave={actions.save}>
      <ValueField
        label="Value"
        isJson={looksLikeJson(key, text)}
        value={text}
        readOnly={explainDenial('client') !== null}
        onInput={actions.editText}
      />
      <p class="hint">
        Revision {entry.revision}, {formatBytes(new Blob([text]).size)}
        {expiresMs !== null && (
          <>
            , expires <RelativeTime ms={expiresMs} />
            {entry.lease !== undefined && ` unless its owner renews the lease ${entry.lease}`}
          </>
        )}
      </p>
      {hasConflict && (
        <EditConflict
          noun="key"
          before={entry.value}
          after={text}
          onKeep={draft.rebase}
          onDiscard={draft.discard}
        />
      )}
      <ErrorMessage error={error} />
      <footer>
        <RoleButton needs="client" type="submit" class="primary" disabled={!canSave}>
          Save
        </RoleButton>
        {isEdited && !hasConflict && (
          <button type="button" onClick={draft.discard}>
            Discard
          </button>
        )}
        {entry.lease === undefined && (
          <TtlField
            seconds={seconds ?? formatSecondsLeft(expiresMs)}
            onInput={(typed) => draft.edit({ seconds: typed })}
          />
        )}
        {entry.lease === undefined && expiresMs !== null && (
          <RoleButton needs="client" disabled={isRunning || !seconds} onClick={actions.renew}>
            Renew
          </RoleButton>
        )}
        <TwoClickButton
          action="Delete"
          subject={key}
          class="danger last"
          disabled={isRunning}
          onConfirm={actions.remove}
        />
      </footer>
    </EditorForm>
  )
}

/**
 * Guesses whether a value is meant to be JSON, without mistaking `[section]` for it. Because a value can be
 * any text, invalid JSON only causes a warning and can still be saved.
 */
function looksLikeJson(key: string, value: string): boolean {
  return key.endsWith('.json') || /^\s*(\{\s*["}]|\[\s*[[{"\]])/.test(value)
}

function formatSecondsLeft(expiresMs: number | null): string {
  if (expiresMs === null) return ''
  return `${Math.max(1, Math.ceil((expiresMs - now.value) / secondMs))}`
}

function suggestName(folder: string): string {
  if (mayUse('keys', folder)) return folder
  return allowedPrefixes('keys')[0] ?? ''
}

interface NewKeyEdits {
  readonly name: string
  readonly value: string
  readonly seconds: string
  readonly created: CreatedItem
}

export function NewKey({ folder }: { readonly folder: string }): JSX.Element {
  const draft = useDraft<NewKeyEdits>(linkToSubject('new-key', folder), 'new key')

  const suggestedName = suggestName(folder)
  const { name = suggestedName, value = '', seconds = '', created } = draft.edits
  const condition = chooseCondition(name, created)
  const isNew = condition === 'absent'

  // An error refers to the name that was submitted, which the user may have edited since.
  const [submittedName, setSubmittedName] = useState('')
  const { run, error, isRunning } = useCommand()

  const nameInput = useRef<HTMLInputElement>(null)
  useEffect(() => nameInput.current?.focus(), [])

  const create = async (): Promise<void> => {
    const onSuccess = ({ revision }: Pick<KeyValue, 'revision'>): string => {
      const isFinished = draft.finish({
        leave: () => navigate(linkToSubject('keys', name), { replace: true }),
      })
      if (!isFinished) draft.edit({ created: { name, revision } })
      return isNew ? `Created ${name}.` : `Saved ${name}.`
    }

    setSubmittedName(name)
    const input = { key: name, value, condition, ...toTtlOption(seconds) }
    await run(({ store }) => store.submit.put(input), onSuccess)
  }

  return (
    <EditorForm onSave={create}>
      <header>
        <h2>New key</h2>
      </header>
      <label class="wide">
        Name
        <input
          ref={nameInput}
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
        onInput={(typed) => draft.edit({ value: typed })}
      />
      {error?.code === 'revision-mismatch' ? (
        <p class="problem" role="alert">
          The key {submittedName} {submittedName === created?.name ? 'was changed since' : 'exists already'}.{' '}
          <a href={linkToSubject('keys', submittedName)}>Edit {submittedName}</a>
        </p>
      ) : (
        <ErrorMessage error={error} />
      )}
      <footer>
        <button type="submit" class="primary" disabled={isRunning || name === ''}>
          {isNew ? 'Create' : 'Save'}
        </button>
        <TtlField seconds={seconds} onInput={(typed) => draft.edit({ seconds: typed })} />
      </footer>
    </EditorForm>
  )
}
