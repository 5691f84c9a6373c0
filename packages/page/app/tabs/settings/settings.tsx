// The tab Settings: the settings of the group, and those of the node that responds.

import type { Setting } from '@quorate/client'
import { describeSource } from '@quorate/client/internal/shared'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { nodes, now, useCommand, useLast, useQuery } from '../../group/group.ts'
import type { Call } from '../../group/requests.ts'
import { linkTo, route, show } from '../../shared/address.ts'
import { Dialog, EditorForm, Moment, Problem, RoleButton, Search } from '../../shared/components.tsx'
import { useDraft, useKept } from '../../shared/drafts.tsx'
import { bytes, duration, number } from '../../shared/format.ts'

/** Settings have no stream of events. The tab asks again after this time, in milliseconds. */
const refreshMs = 2_000

export function Settings(): JSX.Element {
  const [search, setSearch] = useKept('setting search', '')
  const [isChangedOnly, setIsChangedOnly] = useKept('changed only', false)
  const [edited, setEdited] = useState<Setting | null>(null)
  const [saves, setSaves] = useState(0)
  // A link names one setting.
  const [, linked] = route.value
  useEffect(() => {
    if (linked === undefined) return
    setSearch(linked)
    setIsChangedOnly(false)
    show('#/settings', true)
  }, [linked])
  const revision = `${nodes.url.value} ${saves} ${Math.floor(now.value / refreshMs)}`
  const { data, error } = useLast(useQuery(({ admin }) => admin.query.settings, {}, revision))
  const shown = (data ?? []).filter(
    ({ name, description, source, rejection }) =>
      `${name} ${description}`.toLowerCase().includes(search.trim().toLowerCase()) &&
      (!isChangedOnly || source !== 'default' || rejection !== null),
  )
  return (
    <div class="settings">
      <div class="tools">
        <Search label="Search in names and meanings" text={search} onInput={setSearch} />
        <label>
          <input type="checkbox" checked={isChangedOnly} onChange={() => setIsChangedOnly(!isChangedOnly)} />{' '}
          Changed only
        </label>
      </div>
      <Problem error={error} />
      {data !== undefined && shown.length === 0 && (
        <p class="empty">
          {search === '' ? 'All settings have their defaults.' : 'No setting matches the search.'}
        </p>
      )}
      {[false, true].flatMap((isAdvanced) =>
        (['group', 'node'] as const).map((scope) => (
          <Scope
            key={`${scope} ${isAdvanced}`}
            settings={shown.filter((each) => each.scope === scope && each.isAdvanced === isAdvanced)}
            onEdit={setEdited}
          />
        )),
      )}
      {edited !== null && (
        <Editor
          setting={edited}
          onClose={() => {
            setEdited(null)
            setSaves(saves + 1)
          }}
        />
      )}
    </div>
  )
}

const describeScope = ({ node }: Setting): string =>
  node === null
    ? 'A change applies to all nodes immediately, and survives restarts.'
    : `A change applies to node ${node} only, until its Corosync restarts. To keep it, put it into corosync.conf.`

function Scope({
  settings,
  onEdit,
}: {
  readonly settings: readonly Setting[]
  onEdit(setting: Setting): void
}): JSX.Element | null {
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
          , <Moment ms={setting.change.atMs} />
        </>
      )}
      {setting.default !== null && `; default: ${formatValue(setting, setting.default)}`}
    </span>
  )
}

const isPattern = ({ name }: Setting): boolean => name.endsWith('.*')

/** The name of a setting contains its unit. */
function formatValue({ name }: Setting, value: Setting['value']): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (typeof value !== 'number') return value ?? '–'
  if (/Ms(Max|Min)?$/.test(name)) return value < 1_000 ? `${value} ms` : duration(value)
  return /(\bb|B)ytes/.test(name) ? bytes(value) : Number.isInteger(value) ? number(value) : `${value}`
}

function Editor({ setting, onClose }: { readonly setting: Setting; onClose(): void }): JSX.Element {
  const draft = useDraft<{ entry: string; value: string }>(
    linkTo('settings', setting.name, setting.node ?? 'group'),
    `setting ${setting.name}${setting.node === null ? '' : ` of node ${setting.node}`}`,
  )
  const { entry = '', value = `${setting.value ?? ''}` } = draft.edits
  const finish = (): void => {
    draft.discard()
    onClose()
  }
  const { run, error, isRunning } = useCommand()
  // The page may move to another node while the dialog is open.
  const [url] = useState(nodes.url.peek())
  const name = isPattern(setting) ? setting.name.slice(0, -1) + entry : setting.name
  const target = { name, node: setting.node ?? undefined }
  const send = async (command: Call<Setting>): Promise<void> => {
    const done = (saved: Setting): string =>
      `${name} is ${formatValue(saved, saved.value)} on ${saved.node === null ? 'all nodes' : `node ${saved.node}`}.`
    if (await run(command, done, setting.node === null ? undefined : url)) finish()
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
              value={entry}
              onInput={({ currentTarget }) => draft.edit({ entry: currentTarget.value })}
            />
          </label>
        )}
        <label for="setting-value">
          Value
          {setting.type === 'boolean' ? (
            <select
              id="setting-value"
              value={value}
              onChange={({ currentTarget }) => draft.edit({ value: currentTarget.value })}
            >
              <option value="true">yes</option>
              <option value="false">no</option>
            </select>
          ) : (
            <input
              id="setting-value"
              inputMode={setting.type === 'string' ? 'text' : 'decimal'}
              value={value}
              onInput={({ currentTarget }) => draft.edit({ value: currentTarget.value })}
            />
          )}
        </label>
        <p class="hint">
          {setting.default !== null && `Default: ${setting.default}. `}
          {describeScope(setting)} Key in Corosync: <code>{setting.key}</code>
        </p>
        {setting.source === 'file' && (
          <p class="hint">
            This value came from corosync.conf. Change it there, too, or the next reload undoes your change.
          </p>
        )}
        <Problem error={error} />
        <footer>
          {(setting.source !== 'default' || setting.rejection !== null) && (
            <button type="button" disabled={isRunning} onClick={unset}>
              {setting.default === null ? 'Delete' : 'Use the default'}
            </button>
          )}
          <button type="button" onClick={finish}>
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
