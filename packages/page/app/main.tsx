// The page's entry point. It renders the frame around the tabs, with the navigation, the node selector and
// the health banner, and handles the global keyboard shortcuts.

import { useSignal } from '@preact/signals'
import type { Status } from '@quorate/client'
import type { FunctionComponent, JSX } from 'preact'
import { render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import {
  allowedPrefixes,
  enterToken,
  followGroup,
  isDisconnected,
  isIdentified,
  isRestricted,
  nodes,
  notice,
  playgroundUrls,
  status,
  tokenPrompt,
} from './group/group.ts'
import { route } from './shared/address.ts'
import { Dialog } from './shared/components.tsx'
import { Drafts } from './shared/drafts.tsx'
import { HealthSummary } from './shared/problems.tsx'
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
  /** The tab handles every route that starts with one of these names, and its link uses the first. */
  readonly names: readonly string[]

  readonly title: string
  readonly View: FunctionComponent

  /** If set, the tab only appears if the group runs this service. */
  readonly service?: string

  /** Returns whether the user may use the tab. By default, everybody may. */
  isPermitted?(): boolean
}

const mayUseAny = (kind: string): boolean => allowedPrefixes(kind).length > 0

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
    isPermitted: () => mayUseAny('locks'),
  },
  {
    names: ['keys', 'new-key'],
    title: 'Keys',
    View: Keys,
    service: 'store',
    isPermitted: () => mayUseAny('keys'),
  },
  {
    names: ['jobs', 'timeline', 'runs', 'new-job'],
    title: 'Jobs',
    View: Jobs,
    service: 'jobs',
    isPermitted: () => mayUseAny('jobs'),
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
  { key: '1 … 9', meaning: 'Show a tab' },
  { key: '/', meaning: 'Search' },
  { key: '↑ ↓', meaning: 'Select in a list' },
  { key: '← →', meaning: 'Close and open a branch of a tree' },
  { key: 'Esc', meaning: 'Back to the list' },
  { key: 'n', meaning: 'New job' },
  { key: 'p', meaning: 'Pause the log, and resume it' },
  { key: 'Ctrl+S', meaning: 'Save a key or a job, or submit a command' },
  { key: '?', meaning: 'Show this help' },
] as const

function isAvailable({ service, isPermitted }: Tab): boolean {
  if (service !== undefined && !status.value?.services.includes(service)) return false
  return isPermitted?.() ?? true
}

function Page(): JSX.Element {
  const [isHelpOpen, setIsHelpOpen] = useState(false)
  const openHelp = (): void => setIsHelpOpen(true)

  const tabs = allTabs.filter(isAvailable)
  const activeTab = tabs.find(({ names }) => names.includes(route.value[0] ?? '')) ?? tabs[0]
  useTitle(activeTab?.title)

  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => handleShortcut(event, tabs, openHelp)
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  })

  // The playground displays faults in its own way.
  const hasBanner = activeTab?.View !== Playground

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
            {tabs.map((tab) => (
              <a
                key={tab.title}
                href={`#/${tab.names[0]}`}
                aria-current={tab === activeTab ? 'page' : undefined}
              >
                {tab.title}
              </a>
            ))}
          </nav>
          <NodeSelector />
          <button
            type="button"
            class="icon"
            title={`Switch to ${scheme.value === 'dark' ? 'light' : 'dark'} colours`}
            onClick={switchScheme}
          >
            ◐
          </button>
          <button type="button" class="icon" title="Keyboard shortcuts" onClick={openHelp}>
            ?
          </button>
        </div>
        <Drafts />
        {hasBanner && <HealthBanner showsOk={activeTab?.View === Overview} />}
      </header>
      <main id="main" tabIndex={-1}>
        {renderContent(activeTab)}
      </main>
      <Notice />
      {isHelpOpen && <Help onClose={() => setIsHelpOpen(false)} />}
    </>
  )
}

function renderContent(tab: Tab | undefined): JSX.Element | null {
  if (tokenPrompt.value !== null) return <TokenForm reason={tokenPrompt.value} />

  // The playground works even while all nodes are down.
  const isReady = tab?.View === Playground || (status.value !== null && isIdentified.value)
  return isReady && tab ? <tab.View /> : null
}

/** Shows the open tab and the group in the browser's title, with a warning sign if something is wrong. */
function useTitle(tabTitle = ''): void {
  const warning = status.value?.standing.ok === false ? '⚠ ' : ''
  const group = status.value?.group ?? 'Quorate'
  const title = `${warning}${tabTitle} · ${group}`

  useEffect(() => {
    document.title = title
  }, [title])
}

/** Reports the group's health. Unless `showsOk` is set, it only appears when something is wrong. */
function HealthBanner({ showsOk }: { readonly showsOk: boolean }): JSX.Element | null {
  const report = status.value
  if (isDisconnected.value) {
    return (
      <p class="standing bad" role="alert">
        No node responds. This page shows what was last known, and continues to try.
      </p>
    )
  }
  if (report === null || (report.standing.ok && !showsOk)) return null

  return (
    <p class={`standing ${rateHealth(report)}`} role={report.standing.ok ? undefined : 'alert'}>
      <HealthSummary status={report} />
    </p>
  )
}

function rateHealth({ problems, quorum }: Status): string {
  if (problems.length === 0) return 'good'
  return quorum ? 'warn' : 'bad'
}

/** Shows which node the page talks to, and lets the user choose another. */
function NodeSelector(): JSX.Element | null {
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
          if (chosen?.url) nodes.switchTo(chosen.url)
        }}
      >
        {report.nodes.map(({ node, name, url }) => (
          <option key={node} value={node} disabled={url === null || !nodes.canUse(url)}>
            node {node} {name}
          </option>
        ))}
      </select>
    </label>
  )
}

const noticeDurationMs = 6_000

function Notice(): JSX.Element {
  const text = notice.value

  useEffect(() => {
    if (text === '') return undefined

    const timer = setTimeout(() => {
      notice.value = ''
    }, noticeDurationMs)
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
        {shortcuts.flatMap(({ key, meaning }) => [
          <dt key={key}>
            <kbd>{key}</kbd>
          </dt>,
          <dd key={meaning}>{meaning}</dd>,
        ])}
      </dl>
    </Dialog>
  )
}

function handleShortcut(event: KeyboardEvent, tabs: readonly Tab[], openHelp: () => void): void {
  const { key, ctrlKey, metaKey, altKey } = event

  // Inside the editor, `event.target` would be the host of its shadow root.
  const target = event.composedPath()[0] as HTMLElement
  const isTyping = target.matches('input:not([type=range]), textarea, select, [contenteditable]')
  if (ctrlKey || metaKey || altKey || document.querySelector('dialog[open]') !== null) return

  if (isTyping) {
    if (key === 'Escape') target.blur()
    return
  }
  if (key === 'Escape') document.querySelector<HTMLElement>('.back')?.click()

  const tab = tabs[Number(key) - 1]
  if (tab) {
    location.hash = `#/${tab.names[0]}`
  } else if (key === '?') {
    openHelp()
  } else if (key === '/') {
    document.querySelector<HTMLElement>('input[type=search]')?.focus()
    event.preventDefault()
  } else {
    // Tabs declare their own shortcuts by putting `data-key` on a button.
    document.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`)?.click()
  }
}

followGroup()
render(<Page />, document.getElementById('page') as HTMLElement)
