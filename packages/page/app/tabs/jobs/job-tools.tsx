// The bar above the lists of the tab Jobs. It selects a list, searches in it, and has the button for a new
// job.

import type { JobSpec } from '@quorate/client'
import type { ComponentChildren, JSX } from 'preact'
import { route, show } from '../../shared/address.ts'
import { At, ListChoice, RoleButton, Search } from '../../shared/components.tsx'
import { ownTimeZone } from '../../shared/format.ts'

const views = { jobs: 'Jobs', timeline: 'Timeline', runs: 'Runs' } as const

export type View = keyof typeof views

/** Returns the list that an address names. Other addresses, such as `#/new-job`, show the list of jobs. */
export const viewOf = ([name = '']: readonly string[]): View => (name in views ? (name as View) : 'jobs')

export function JobTools({
  search,
  text,
  onSearch,
  children,
}: {
  /** Label of the search field. It says what the search finds. */
  readonly search: string
  readonly text: string
  onSearch(text: string): void
  readonly children?: ComponentChildren
}): JSX.Element {
  return (
    <div class="tools">
      <ListChoice titles={views} current={viewOf(route.value)} />
      <Search label={search} text={text} onInput={onSearch} />
      {children}
      <RoleButton needs="operator" data-key="n" onClick={() => show('#/new-job')}>
        New job
      </RoleButton>
    </div>
  )
}

export function Select<Titles extends Readonly<Record<string, string>>>({
  label,
  titles,
  value,
  onChange,
}: {
  readonly label: string
  readonly titles: Titles
  readonly value: keyof Titles & string
  onChange(value: keyof Titles & string): void
}): JSX.Element {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => onChange(currentTarget.value as keyof Titles & string)}
    >
      {Object.entries<string>(titles).map(([each, title]) => (
        <option key={each} value={each}>
          {title}
        </option>
      ))}
    </select>
  )
}

export const shownTimes = 5

/** Shows the next times of a job in the browser's time zone. The job's own time zone can differ. */
export function Times({
  times,
  spec: { cron, timeZone = 'UTC' },
}: {
  readonly times: readonly number[]
  readonly spec: JobSpec
}): JSX.Element {
  return (
    <span class="times">
      {times.slice(0, shownTimes).map((ms) => (
        <At key={ms} ms={ms} />
      ))}
      {cron !== undefined && timeZone !== ownTimeZone && <span>({ownTimeZone})</span>}
    </span>
  )
}
