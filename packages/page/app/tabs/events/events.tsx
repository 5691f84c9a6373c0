// The tab Events: what has happened in the group, as the node that responds has seen it.

import type { GroupEvent } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { status, useWatch } from '../../group/group.ts'
import { Problem, Search } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { clock, exactTime, timeTaken } from '../../shared/format.ts'
import { Links } from '../../shared/problems.tsx'
import { findEventSubjects, rewordHints } from '../../shared/subjects.ts'

/** Events that the tab keeps. */
const keptMax = 1_000

/** A longer pause between two events separates them, in milliseconds. */
const gapMs = 10_000

export function Events(): JSX.Element {
  const [events, setEvents] = useState<readonly GroupEvent[] | null>(null)
  const [search, setSearch] = useKept('event search', '')
  const [isWarningsOnly, setIsWarningsOnly] = useKept('warnings only', false)
  const error = useWatch(
    ({ admin }) => admin.live.timeline,
    undefined,
    ({ isFirst, events: added }) =>
      setEvents((old) => [...added.toReversed(), ...(isFirst ? [] : (old ?? []))].slice(0, keptMax)),
  )
  const shown = (events ?? []).filter(
    ({ kind, level, message }) =>
      `${kind} ${message}`.toLowerCase().includes(search.trim().toLowerCase()) &&
      (!isWarningsOnly || level === 'warn'),
  )
  return (
    <div class="events">
      <div class="tools">
        <Search label="Search in kinds and messages" text={search} onInput={setSearch} />
        <label>
          <input
            type="checkbox"
            checked={isWarningsOnly}
            onChange={() => setIsWarningsOnly(!isWarningsOnly)}
          />{' '}
          Warnings only
        </label>
      </div>
      <Problem error={error} />
      <section class="panel">
        <h2>{`Since node ${status.value?.node} started, newest first`}</h2>
        {events !== null && shown.length === 0 && <p class="empty">No event matches.</p>}
        <ol>
          {shown.map((event, place) => (
            <Item key={event.id} event={event} pauseMs={event.timeMs - (shown[place + 1] ?? event).timeMs} />
          ))}
        </ol>
      </section>
    </div>
  )
}

/** @param pauseMs time since the previous event */
function Item({ event, pauseMs }: { readonly event: GroupEvent; readonly pauseMs: number }): JSX.Element {
  const { timeMs, kind, level, message } = event
  return (
    <li class={level}>
      <time dateTime={new Date(timeMs).toISOString()} title={exactTime(timeMs)}>
        {clock(timeMs)}
      </time>
      <div>
        <span class={level === 'warn' ? 'tag warn' : 'tag'}>{kind}</span>
        <span>
          {rewordHints(message)}
          <Links subjects={findEventSubjects(event, status.value?.node ?? 0)} />
        </span>
        {pauseMs > gapMs && <p class="hint">{`${timeTaken(pauseMs)} earlier:`}</p>}
      </div>
    </li>
  )
}
