// The page's entry point. It renders the frame around the tabs, with the navigation and the parts in
// the folder `frame`.

import type { FunctionComponent, JSX } from 'preact'
import { render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { HealthBanner } from './frame/health.tsx'
import { IgnoredTokenBanner, TokenPrompt, UserButton } from './frame/login.tsx'
import { ChosenNodeBanner, NodeSelector } from './frame/node-choice.tsx'
import { ignoreRepeatedInput } from './frame/repeated-input.ts'
import { Help, handleShortcut } from './frame/shortcuts.tsx'
import {
  allowedPrefixes,
  followGroup,
  isIdentified,
  isRestricted,
  notice,
  playgroundUrls,
  status,
  tokenPrompt,
} from './group/group.ts'
import { route } from './shared/address.ts'
import { Drafts } from './shared/drafts.tsx'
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

const linkToTab = ({ names }: Tab): string => `#/${names[0]}`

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
    const onKeyDown = (event: KeyboardEvent): void => handleShortcut(event, tabs.map(linkToTab), openHelp)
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
              <a key={tab.title} href={linkToTab(tab)} aria-current={tab === activeTab ? 'page' : undefined}>
                {tab.title}
              </a>
            ))}
          </nav>
          <NodeSelector />
          <UserButton />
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
        <ChosenNodeBanner />
        <IgnoredTokenBanner />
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
  if (tokenPrompt.value !== null) return <TokenPrompt reason={tokenPrompt.value} />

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

ignoreRepeatedInput()
followGroup()
render(<Page />, document.getElementById('page') as HTMLElement)
