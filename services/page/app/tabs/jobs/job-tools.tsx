// Controls that the views of the Jobs tab share. A view is one of the tab's three lists: the jobs, the
// timeline or the runs.

import type { JobSpec } from '@quorate/client'
import type { ComponentChildren, JSX } from 'preact'
import { navigate, route } from '../../shared/address.ts'
import { ListSwitcher, RoleButton, SearchField } from '../../shared/components.tsx'
import { browserTimeZone } from '../../shared/format.ts'
import { AbsoluteTime } from '../../shared/times.tsx'

const viewTitles = { jobs: 'Jobs', timeline: 'Timeline', runs: 'Runs' } as const

export type View = keyof typeof viewTitles

/** Returns the view that a route selects. Other routes, such as `#/new-job`, show the list of jobs. */
export function findView(segments: readonly string[]): View {
  const name = segments[0] ?? ''
  return name in viewTitles ? (name as View) : 'jobs'
}

interface JobToolbarProps {
  /** Label of the search field, which describes what the search finds. */
  readonly searchLabel: string

  readonly text: string
  onSearch(text: string): void
  readonly children?: ComponentChildren
}

/** The toolbar above a view. `children` are the view's own controls. */
export function JobToolbar({ searchLabel, text, onSearch, children }: JobToolbarProps): JSX.Element {
  return (
    <div class="tools">
      <ListSwitcher titles={viewTitles} current={findView(route.value)} />
      <SearchField label={searchLabel} text={text} onInput={onSearch} />
      {children}
      <RoleButton needs="operator" data-key="n" onClick={() => navigate('#/new-job')}>
        New job
      </RoleButton>
    </div>
  )
}

interface SelectProps<Titles extends Readonly<Record<string, string>>> {
  readonly label: string
  readonly titles: Titles
  readonly value: keyof Titles & string
  onChange(value: keyof Titles & string): void
}

/** A drop-down list. `titles` maps each value to the text of its option. */
export function Select<Titles extends Readonly<Record<string, string>>>({
  label,
  titles,
  value,
  onChange,
}: SelectProps<Titles>): JSX.Element {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => onChange(currentTarget.value as keyof Titles & string)}
    >
      {Object.entries<string>(titles).map(([option, title]) => (
        <option key={option} value={option}>
          {title}
        </option>
      ))}
    </select>
  )
}

export const dueTimesMax = 5

interface DueTimesProps {
  readonly times: readonly number[]
  readonly spec: JobSpec
}

/** Shows a job's next due times in the browser's time zone, and names that zone if the job uses another. */
export function DueTimes({ times, spec: { cron, timeZone = 'UTC' } }: DueTimesProps): JSX.Element {
  return (
    <span class="times">
      {times.slice(0, dueTimesMax).map((ms) => (
        <AbsoluteTime key={ms} ms={ms} />
      ))}
      {cron !== undefined && timeZone !== browserTimeZone && <span>({browserTimeZone})</span>}
    </span>
  )
}
