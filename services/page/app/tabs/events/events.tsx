// The Events tab: a live list of what happened in the group, as seen by the node that the page talks to.

import type { GroupEvent } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { status } from '../../group/group.ts'
import { useWatch } from '../../group/hooks.ts'
import { ErrorMessage, SearchField } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatClock, formatExactTime, formatRoughDuration } from '../../shared/format.ts'
import { SubjectLinks } from '../../shared/problems.tsx'
import { describeEvent, findEventSubjects, type Subject } from '../../shared/subjects.ts'

/** Maximum number of events to keep. Older events are dropped. */
const eventsMax = 1_000

/** A gap between two events is pointed out if it is longer than this. */
const notableGapMs = 10_000

export function Events(): JSX.Element {
  // The newest event comes first. The list is `null` until the first batch arrives.
  const [events, setEvents] = useState<readonly GroupEvent[] | null>(null)
  const [search, setSearch] = useRetainedState('event search', '')
  const [isWarningsOnly, setIsWarningsOnly] = useRetainedState('warnings only', false)

  const error = useWatch(
    ({ admin }) => admin.live.timeline,
    undefined,
    (batch) => {
      setEvents((previous) => {
        const olderEvents = batch.isFirst || previous === null ? [] : previous
        return [...batch.events.toReversed(), ...olderEvents].slice(0, eventsMax)
      })
    },
  )

  const matchesFilter = (event: GroupEvent): boolean => {
    if (isWarningsOnly && event.level !== 'warn') return false
    return readShownText(event).toLowerCase().includes(search.trim().toLowerCase())
  }

  const visibleEvents = events?.filter(matchesFilter) ?? []

  return (
    <div class="events">
      <div class="tools">
        <SearchField label="Search in the events" text={search} onInput={setSearch} />
        <label>
          <input
            type="checkbox"
            checked={isWarningsOnly}
            onChange={() => setIsWarningsOnly(!isWarningsOnly)}
          />{' '}
          Warnings only
        </label>
      </div>
      <ErrorMessage error={error} />
      <section class="panel">
        <h2>{`Since node ${status.value?.node} started, newest first`}</h2>
        {events !== null && visibleEvents.length === 0 && (
          <p class="empty">No event matches. The node keeps only its most recent events of each kind.</p>
        )}
        <ol>
          {visibleEvents.map((event, index) => {
            const precedingEvent = visibleEvents[index + 1] ?? event
            return <EventItem key={event.id} event={event} gapMs={event.timeMs - precedingEvent.timeMs} />
          })}
        </ol>
      </section>
    </div>
  )
}

const listSubjects = (event: GroupEvent): Subject[] => findEventSubjects(event, status.value?.node ?? 0)

/** Returns the text that `EventItem` shows. */
function readShownText(event: GroupEvent): string {
  const links = listSubjects(event).map(({ title }) => title)
  return [formatClock(event.timeMs), event.kind, describeEvent(event), ...links].join(' ')
}

interface EventItemProps {
  readonly event: GroupEvent

  /** Time since the preceding event. */
  readonly gapMs: number
}

function EventItem({ event, gapMs }: EventItemProps): JSX.Element {
  const { timeMs, kind, level } = event

  return (
    <li class={level}>
      <time dateTime={new Date(timeMs).toISOString()} title={formatExactTime(timeMs)}>
        {formatClock(timeMs)}
      </time>
      <div>
        <span class={level === 'warn' ? 'tag warn' : 'tag'}>{kind}</span>
        <span>
          {describeEvent(event)}
          <SubjectLinks subjects={listSubjects(event)} />
        </span>
        {gapMs > notableGapMs && <p class="hint">{`${formatRoughDuration(gapMs)} earlier:`}</p>}
      </div>
    </li>
  )
}
