// The frame around the tabs: which node responds, what is wrong, and the keyboard shortcuts.

import { useSignal } from '@preact/signals'
import type { FunctionComponent, JSX } from 'preact'
import { render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import {
  enterToken,
  followGroup,
  isDisconnected,
  isIdentified,
  isRestricted,
  nodes,
  notice,
  playgroundUrls,
  prefixesOf,
  status,
  tokenWanted,
} from './group/group.ts'
import { route } from './shared/address.ts'
import { Dialog } from './shared/components.tsx'
import { Drafts } from './shared/drafts.tsx'
import { StandingText } from './shared/problems.tsx'
import { scheme, switchScheme } from './shared/theme.ts'
import { Events } from './tabs/events/events.tsx'
import { Jobs } from './tabs/jobs/jobs.tsx'
import { Keys } from './tabs/keys/keys.tsx'
import { Locks } from './tabs/locks/locks.tsx'
import { Log } from './tabs/log/log.tsx'
import { Overview } from './tabs/overview/overview.tsx'
import { Playground } from './tabs/playground/playground.tsx'
import { Settings } from './tabs/settings/settings.tsx'
import { listUserServices, Machine } from './tabs/state/machine.tsx'

interface Tab {
  /** The tab shows all addresses that start with one of these names. */
  readonly names: readonly string[]
  readonly title: string
  readonly View: FunctionComponent
  /** The tab exists only if the group runs this service. Default: it always exists. */
  readonly service?: string
  /** Whether the user may use the tab. Default: everybody may. */
  isPermitted?(): boolean
}

const hasAny = (kind: string) => (): boolean => prefixesOf(kind).length > 0

const allTabs: readonly Tab[] = [
  {
    names: ['playground'],
    title: 'Playground',
    View: Playground,
    isPermitted: () => playgroundUrls.length > 0,
  },
  { names: ['overview'], title: 'Overview', View: Overview },
  {
    names: ['locks', 'sessions'],
    title: 'Locks',
    View: Locks,
    service: 'locks',
    isPermitted: hasAny('locks'),
  },
  { names: ['keys', 'new-key'], title: 'Keys', View: Keys, service: 'store', isPermitted: hasAny('keys') },
  {
    names: ['jobs', 'timeline', 'runs', 'new-job'],
    title: 'Jobs',
    View: Jobs,
    service: 'jobs',
    isPermitted: hasAny('jobs'),
  },
  {
    names: ['state', 'command'],
    title: 'State',
    View: Machine,
    isPermitted: () => listUserServices().length > 0,
  },
  { names: ['events'], title: 'Events', View: Events, isPermitted: () => !isRestricted.value },
  { names: ['log'], title: 'Log', View: Log, isPermitted: () => !isRestricted.value },
  { names: ['settings'], title: 'Settings', View: Settings, isPermitted: () => !isRestricted.value },
]

const shortcuts = [
  ['1 … 9', 'Show a tab'],
  ['/', 'Search'],
  ['↑ ↓', 'Select in a list'],
  ['← →', 'Close and open a branch of a tree'],
  ['Esc', 'Back to the list'],
  ['n', 'New job'],
  ['p', 'Pause the log, and resume it'],
  ['Ctrl+S', 'Save a key or a job, or submit a command'],
  ['?', 'Show this help'],
] as const

function Page(): JSX.Element {
  const [isHelping, setIsHelping] = useState(false)
  const tabs = allTabs.filter(
    ({ service, isPermitted }) =>
      (service === undefined || status.value?.services.includes(service)) && isPermitted?.() !== false,
  )
  const tab = tabs.find(({ names }) => names.includes(route.value[0] ?? '')) ?? tabs[0]
  // The playground shows the faults itself, and works while all nodes are down.
  const isPlayground = tab?.View === Playground
  useTitle(tab?.title)
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => pressed(event, tabs, () => setIsHelping(true))
    addEventListener('keydown', onKey)
    return () => removeEventListener('keydown', onKey)
  })
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        Skip to the content
      </button>
      <header>
        <div class="bar">
          <span class="logo" role="img" aria-label="Quorate" />
          <h1>{status.value?.group ?? 'Quorate'}</h1>
          <nav aria-label="Tabs">
            {tabs.map((each) => (
              <a
                key={each.title}
                href={`#/${each.names[0]}`}
                aria-current={each === tab ? 'page' : undefined}
              >
                {each.title}
              </a>
            ))}
          </nav>
          <NodeChoice />
          <button
            type="button"
            class="icon"
            title={`Switch to ${scheme.value === 'dark' ? 'light' : 'dark'} colours`}
            onClick={switchScheme}
          >
            ◐
          </button>
          <button type="button" class="icon" title="Keyboard shortcuts" onClick={() => setIsHelping(true)}>
            ?
          </button>
        </div>
        <Drafts />
        {!isPlayground && <Standing showsOk={tab?.View === Overview} />}
      </header>
      <main id="main" tabIndex={-1}>
        {tokenWanted.value !== null ? (
          <TokenForm reason={tokenWanted.value} />
        ) : (
          (isPlayground || (status.value !== null && isIdentified.value)) && tab && <tab.View />
        )}
      </main>
      <Notice />
      {isHelping && <Help onClose={() => setIsHelping(false)} />}
    </>
  )
}

/** Shows the open tab and the group in the browser's title, with a warning sign if something is wrong. */
function useTitle(tab = ''): void {
  const title = `${status.value?.standing.ok === false ? '⚠ ' : ''}${tab} · ${status.value?.group ?? 'Quorate'}`
  useEffect(() => {
    document.title = title
  }, [title])
}

/** Says what is wrong. If nothing is wrong, only the overview says so. */
function Standing({ showsOk }: { readonly showsOk: boolean }): JSX.Element | null {
  const standing = status.value?.standing
  if (isDisconnected.value) {
    return (
      <p class="standing bad" role="alert">
        No node responds. This page shows what was last known, and continues to try.
      </p>
    )
  }
  if (standing === undefined || (standing.ok && !showsOk)) return null
  const level = status.value?.problems.length === 0 ? 'good' : status.value?.quorum ? 'warn' : 'bad'
  return (
    <p class={`standing ${level}`} role={standing.ok ? undefined : 'alert'}>
      {status.value && <StandingText status={status.value} />}
    </p>
  )
}

/** Shows which node responds, and lets the user choose another. */
function NodeChoice(): JSX.Element | null {
  const report = status.value
  if (report === null) return null
  return (
    <label
      class={isDisconnected.value ? 'node-choice lost' : 'node-choice'}
      title="Node that serves this page"
    >
      <select
        aria-label="Node that serves this page"
        value={report.node}
        onChange={({ currentTarget }) => {
          const chosen = report.nodes.find(({ node }) => node === Number(currentTarget.value))
          if (chosen?.url) nodes.use(chosen.url)
        }}
      >
        {report.nodes.map(({ node, name, url }) => (
          <option key={node} value={node} disabled={url === null}>
            node {node} {name}
          </option>
        ))}
      </select>
    </label>
  )
}

const noticeMs = 6_000

function Notice(): JSX.Element {
  const text = notice.value
  useEffect(() => {
    if (text === '') return undefined
    const timer = setTimeout(() => {
      notice.value = ''
    }, noticeMs)
    return () => clearTimeout(timer)
  }, [text])
  return (
    <p class="notice" role="status">
      {text}
    </p>
  )
}

function TokenForm({ reason }: { readonly reason: string }): JSX.Element {
  const token = useSignal('')
  return (
    <form
      class="panel token"
      onSubmit={(event) => {
        event.preventDefault()
        enterToken(token.value.trim())
      }}
    >
      <h2>Access token</h2>
      <p>{reason}</p>
      <input
        type="password"
        aria-label="Token"
        autocomplete="off"
        required
        value={token}
        onInput={({ currentTarget }) => {
          token.value = currentTarget.value
        }}
      />
      <button type="submit" class="primary">
        Continue
      </button>
      <p class="hint">
        Or run the command <code>page</code> of this service's CLI as root on a host of the group, and open
        the link that it prints. This browser tab keeps the token until you close the tab.
      </p>
    </form>
  )
}

function Help({ onClose }: { onClose(): void }): JSX.Element {
  return (
    <Dialog title="Keyboard" onClose={onClose}>
      <dl class="shortcuts">
        {shortcuts.flatMap(([key, meaning]) => [
          <dt key={key}>
            <kbd>{key}</kbd>
          </dt>,
          <dd key={meaning}>{meaning}</dd>,
        ])}
      </dl>
    </Dialog>
  )
}

function pressed(event: KeyboardEvent, tabs: readonly Tab[], help: () => void): void {
  const { key, ctrlKey, metaKey, altKey } = event
  // `event.target` would be the element around the editor's shadow root.
  const target = event.composedPath()[0] as HTMLElement
  const isTyping = target.matches('input:not([type=range]), textarea, select, [contenteditable]')
  if (ctrlKey || metaKey || altKey || document.querySelector('dialog[open]') !== null) return
  if (key === 'Escape') {
    if (isTyping) target.blur()
    else document.querySelector<HTMLElement>('.back')?.click()
  }
  if (isTyping) return
  const tab = tabs[Number(key) - 1]
  if (tab) location.hash = `#/${tab.names[0]}`
  else if (key === '?') help()
  else if (key === '/') document.querySelector<HTMLElement>('input[type=search]')?.focus()
  else document.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`)?.click()
  if (key === '/') event.preventDefault()
}

followGroup()
render(<Page />, document.getElementById('page') as HTMLElement)
