// The Settings tab. A setting's scope is either the whole group or a single node, and the tab lists the node
// settings of whichever node the page talks to.

import type { Setting } from '@quorate/client'
import { findUnitOfName } from '@quorate/client/internal'
import { describeSource } from '@quorate/client/internal/shared'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { nodes, notice, now, playgroundUrls } from '../../group/group.ts'
import { useCommand, useLastData, useQuery } from '../../group/hooks.ts'
import type { Call } from '../../group/requests.ts'
import { linkTo, navigate, route } from '../../shared/address.ts'
import { Dialog, EditorForm, ErrorMessage, RoleButton, SearchField } from '../../shared/components.tsx'
import { useDraft, useRetainedState } from '../../shared/drafts.tsx'
import { formatDuration } from '../../shared/format.ts'
import { RelativeTime } from '../../shared/times.tsx'

/** The settings are polled, because no stream reports their changes. */
const pollIntervalMs = 2_000

const sections = [
  { scope: 'group', isAdvanced: false },
  { scope: 'node', isAdvanced: false },
  { scope: 'group', isAdvanced: true },
  { scope: 'node', isAdvanced: true },
] as const

export function Settings(): JSX.Element {
  const [search, setSearch] = useRetainedState('setting search', '')
  const [isChangedOnly, setIsChangedOnly] = useRetainedState('changed only', false)
  const [editedSetting, setEditedSetting] = useState<Setting | null>(null)
  const [editCount, setEditCount] = useState(0)

  const refreshKey = `${editCount} ${Math.floor(now.value / pollIntervalMs)}`
  const { data, error } = useLastData(useQuery(({ admin }) => admin.query.settings, {}, refreshKey))

  // A link to a single setting is turned into a search for its name. The link of a draft also has the scope,
  // and reopens the editor.
  const [, linkedName, linkedScope] = route.value
  const hasData = data !== undefined

  useEffect(() => {
    if (linkedName === undefined || !hasData) return

    setSearch(linkedName)
    setIsChangedOnly(false)
    navigate('#/settings', { replace: true })
    if (linkedScope === undefined) return

    const setting = data.find(({ name, node }) => name === linkedName && `${node ?? 'group'}` === linkedScope)
    setEditedSetting(setting ?? null)
    if (setting === undefined) notice.value = `Choose node ${linkedScope} at the top to continue this edit.`
  }, [linkedName, linkedScope, hasData])

  const matchesFilter = (setting: Setting): boolean => {
    if (isChangedOnly && !isChanged(setting)) return false
    return `${setting.name} ${setting.description}`.toLowerCase().includes(search.trim().toLowerCase())
  }

  const matches = data?.filter(matchesFilter) ?? []

  return (
    <div class="settings">
      <div class="tools">
        <SearchField label="Search in names and meanings" text={search} onInput={setSearch} />
        <label>
          <input type="checkbox" checked={isChangedOnly} onChange={() => setIsChangedOnly(!isChangedOnly)} />{' '}
          Changed only
        </label>
      </div>
      <ErrorMessage error={error} />
      {data !== undefined && matches.length === 0 && (
        <p class="empty">
          {search === '' ? 'All settings have their defaults.' : 'No setting matches the search.'}
        </p>
      )}
      {sections.map(({ scope, isAdvanced }) => (
        <Section
          key={`${scope} ${isAdvanced}`}
          settings={matches.filter((setting) => setting.scope === scope && setting.isAdvanced === isAdvanced)}
          onEdit={setEditedSetting}
        />
      ))}
      {editedSetting !== null && (
        <Editor
          setting={editedSetting}
          onClose={() => {
            setEditedSetting(null)
            setEditCount(editCount + 1)
          }}
        />
      )}
    </div>
  )
}

/** Returns whether somebody has set a value, even one that the node rejects. */
function isChanged({ source, rejection }: Setting): boolean {
  return source !== 'default' || rejection !== null
}

function describeScope({ node }: Setting): string {
  if (node === null) return 'A change applies to all nodes immediately, and survives restarts.'

  const scope = `A change applies to node ${node} only, until its Corosync restarts.`
  return playgroundUrls.length > 0 ? scope : `${scope} To keep it, put it into corosync.conf.`
}

interface SectionProps {
  readonly settings: readonly Setting[]
  onEdit(setting: Setting): void
}

/** A section's settings share a scope and are equally advanced, so the first determines the heading. */
function Section({ settings, onEdit }: SectionProps): JSX.Element | null {
  const [first] = settings
  if (first === undefined) return null

  return (
    <section class="panel">
      <h2>
        {first.isAdvanced ? 'Advanced settings' : 'Settings'} of{' '}
        {first.node === null ? 'the group' : `node ${first.node}`}
      </h2>
      <p class="hint">{describeScope(first)}</p>
      <ul>
        {settings.map((setting) => (
          <li key={setting.name} class={setting.source === 'default' ? undefined : 'is-set'}>
            <div class="meaning">
              <code>{setting.name}</code>
              <span class="hint">{setting.description}</span>
            </div>
            <div class="in-force">
              <span title={`${setting.value ?? ''}`}>{formatValue(setting, setting.value)}</span>
              <Source setting={setting} />
            </div>
            <RoleButton
              needs="operator"
              aria-label={`Change ${setting.name}`}
              onClick={() => onEdit(setting)}
            >
              {isPattern(setting) ? 'Add' : 'Change'}
            </RoleButton>
            {setting.rejection !== null && (
              <p class="problem">This node rejects a value in its map. {setting.rejection}</p>
            )}
          </li>
        ))}
      </ul>
    </section>
  )
}

function Source({ setting }: { readonly setting: Setting }): JSX.Element {
  if (setting.source === 'default') return <span class="hint">default</span>

  return (
    <span class="hint">
      {describeSource(setting)}
      {setting.change !== null && (
        <>
          , <RelativeTime ms={setting.change.atMs} />
        </>
      )}
      {setting.default !== null && `; default: ${formatValue(setting, setting.default)}`}
    </span>
  )
}

/** A pattern stands for a family of settings. The user adds one by supplying a suffix in place of the `*`. */
const isPattern = ({ name }: Setting): boolean => name.endsWith('.*')

/** Formats a value exactly, in the unit that the setting's name implies, and in a form that the nodes accept. */
function formatValue({ name }: Setting, value: Setting['value']): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (typeof value !== 'number') return value ?? '–'
  if (!Number.isSafeInteger(value) || value <= 0) return `${value}`

  const unit = findUnitOfName(name.slice(name.lastIndexOf('.') + 1))
  if (unit === 'ms') return formatDuration(value)
  return unit === 'bytes' ? formatExactSize(value) : `${value}`
}

const bytesByUnit = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 }

function formatExactSize(bytes: number): string {
  for (const [unit, unitBytes] of Object.entries(bytesByUnit)) {
    if (bytes % unitBytes === 0) return `${bytes / unitBytes} ${unit}`
  }
  return bytes === 1 ? '1 B' : `${bytes} bytes`
}

/** The text with which the editor starts. */
function formatInitialValue(setting: Setting): string {
  return typeof setting.value === 'number' ? formatValue(setting, setting.value) : `${setting.value ?? ''}`
}

function describeDraft({ name, node }: Setting): string {
  return node === null ? `setting ${name}` : `setting ${name} of node ${node}`
}

function describeSaved(name: string, saved: Setting): string {
  const scope = saved.node === null ? 'all nodes' : `node ${saved.node}`
  return `${name} is ${formatValue(saved, saved.value)} on ${scope}.`
}

function Editor({ setting, onClose }: { readonly setting: Setting; onClose(): void }): JSX.Element {
  const address = linkTo('settings', setting.name, setting.node ?? 'group')
  const draft = useDraft<{ suffix: string; value: string }>(address, describeDraft(setting))
  const { suffix = '', value = formatInitialValue(setting) } = draft.edits
  const { run, error, isRunning } = useCommand()

  // A node setting must be sent to its own node, even if the page fails over while the dialog is open.
  const [initialUrl] = useState(nodes.url.peek())
  const pinnedUrl = setting.node === null ? undefined : initialUrl

  const name = isPattern(setting) ? setting.name.slice(0, -1) + suffix : setting.name
  const target = { name, node: setting.node ?? undefined }

  const discardAndClose = (): void => {
    draft.discard()
    onClose()
  }

  const send = async (command: Call<Setting>): Promise<void> => {
    const succeeded = await run(command, (saved) => describeSaved(name, saved), pinnedUrl)
    if (succeeded) draft.finish({ leave: onClose })
  }

  const save = (): unknown => send(({ admin }) => admin.submit.setSetting({ ...target, value }))
  const unset = (): unknown => send(({ admin }) => admin.submit.unsetSetting(target))

  return (
    <Dialog title={setting.name} onClose={onClose}>
      <EditorForm kind="setting" onSave={save}>
        <p>{setting.description}</p>
        {isPattern(setting) && (
          <label>
            Name
            <input
              required
              value={suffix}
              onInput={({ currentTarget }) => draft.edit({ suffix: currentTarget.value })}
            />
          </label>
        )}
        <ValueInput setting={setting} value={value} onInput={(typed) => draft.edit({ value: typed })} />
        <p class="hint">
          {setting.default !== null && `Default: ${formatValue(setting, setting.default)}. `}
          {describeScope(setting)} Key in Corosync: <code>{setting.key}</code>
        </p>
        {setting.source === 'file' && (
          <p class="hint">
            This value came from corosync.conf. Change it there, too, or the next reload undoes your change.
          </p>
        )}
        <ErrorMessage error={error} />
        <footer>
          {isChanged(setting) && (
            <button type="button" disabled={isRunning} onClick={unset}>
              {setting.default === null ? 'Delete' : 'Use the default'}
            </button>
          )}
          <button type="button" onClick={discardAndClose}>
            Cancel
          </button>
          <button type="submit" class="primary" disabled={isRunning}>
            Save
          </button>
        </footer>
      </EditorForm>
    </Dialog>
  )
}

interface ValueInputProps {
  readonly setting: Setting
  readonly value: string
  onInput(value: string): void
}

function ValueInput({ setting, value, onInput }: ValueInputProps): JSX.Element {
  return (
    <label for="setting-value">
      Value
      {setting.type === 'boolean' ? (
        <select
          id="setting-value"
          value={value}
          onChange={({ currentTarget }) => onInput(currentTarget.value)}
        >
          <option value="true">yes</option>
          <option value="false">no</option>
        </select>
      ) : (
        <input
          id="setting-value"
          value={value}
          onInput={({ currentTarget }) => onInput(currentTarget.value)}
        />
      )}
    </label>
  )
}
