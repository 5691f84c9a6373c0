// A timeline of past and future runs, with one horizontal lane per job. It shows a window of time that moves
// with the clock, and the user can page that window back and forth or change its span.

import type { RunInfo, Schedule } from '@quorate/client'
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { now } from '../../group/group.ts'
import { useLastData, useQuery } from '../../group/hooks.ts'
import { linkTo, navigate, route } from '../../shared/address.ts'
import { EmptyState, ErrorMessage } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import {
  dayMs,
  formatClock,
  formatDayAndTime,
  formatRoughDuration,
  formatShortClock,
  hourMs,
  minuteMs,
} from '../../shared/format.ts'
import { Rows } from '../../shared/rows.tsx'
import { JobToolbar, Select } from './job-tools.tsx'
import { attemptDurationMs } from './runs.tsx'
import { listTicks } from './ticks.ts'

const spans = {
  minutes: 10 * minuteMs,
  hour: hourMs,
  hours: 6 * hourMs,
  day: dayMs,
  week: 7 * dayMs,
} as const

const spanTitles = {
  minutes: '10 minutes',
  hour: '1 hour',
  hours: '6 hours',
  day: '1 day',
  week: '1 week',
} as const

/** Fraction of the window that initially lies in the future. */
const futureFraction = 0.25

/** Fraction of its span by which the arrow buttons move the window. */
const pageFraction = 0.5

/** The window follows the clock in steps, so that the page does not redraw everything each second. */
const stepsPerSpan = 120

/** Maximum `limit` that the nodes accept. */
const runsMax = 1_000

interface Lane {
  readonly job: string
  readonly pastRuns: RunInfo[]
  readonly dueTimes: number[]
}

interface TimeWindow {
  readonly fromMs: number
  readonly untilMs: number
  readonly spanMs: number
  readonly ticks: readonly number[]
}

export function Timeline({ refreshKey }: { readonly refreshKey: number }): JSX.Element {
  const [text, setText] = useRetainedState('timeline search', '')
  const [span, setSpan] = useRetainedState<keyof typeof spans>('timeline span', 'hour')
  const [pagesBack, setPagesBack] = useState(0)

  const timeWindow = computeWindow(now.value, spans[span], pagesBack)
  const input = {
    fromMs: Math.floor(timeWindow.fromMs),
    untilMs: Math.ceil(timeWindow.untilMs),
    limit: runsMax,
    text,
  }
  const { data, error } = useLastData(useQuery(({ jobs }) => jobs.query.schedule, input, refreshKey))
  const lanes = useMemo(() => groupIntoLanes(data), [data])

  return (
    <>
      <JobToolbar searchLabel="Jobs whose names contain" text={text} onSearch={setText}>
        <button
          type="button"
          aria-label="Earlier"
          data-repeatable
          onClick={() => setPagesBack(pagesBack + 1)}
        >
          ‹
        </button>
        <button type="button" disabled={pagesBack === 0} onClick={() => setPagesBack(0)}>
          Now
        </button>
        <button type="button" aria-label="Later" data-repeatable onClick={() => setPagesBack(pagesBack - 1)}>
          ›
        </button>
        <Select label="Time to show" titles={spanTitles} value={span} onChange={setSpan} />
      </JobToolbar>
      <ErrorMessage error={error} />
      {data && (
        <Rows
          label="Jobs that ran or will run"
          head={renderAxis(timeWindow)}
          empty={
            text === '' ? (
              <EmptyState title="No job runs in this time">
                Choose a longer time, or <a href="#/new-job">create a job</a> with a schedule.
              </EmptyState>
            ) : (
              'No job that matches the search runs in this time.'
            )
          }
          items={lanes}
          keyOf={({ job }) => job}
          selected={route.value[1] ?? ''}
          onSelect={({ job }, { byKeyboard }) => navigate(linkTo('timeline', job), { replace: byKeyboard })}
        >
          {(lane) => renderLane(lane, timeWindow)}
        </Rows>
      )}
      {data && (data.past.length >= runsMax || data.next.length >= runsMax) && (
        <p class="hint">
          There are too many runs. Only those nearest to now are shown. Search for a job to see more.
        </p>
      )}
    </>
  )
}

function computeWindow(nowMs: number, spanMs: number, pagesBack: number): TimeWindow {
  const stepMs = spanMs / stepsPerSpan
  const roundedNowMs = Math.ceil(nowMs / stepMs) * stepMs

  const untilMs = roundedNowMs + (futureFraction - pagesBack * pageFraction) * spanMs
  const fromMs = untilMs - spanMs
  return { fromMs, untilMs, spanMs, ticks: listTicks(fromMs, untilMs) }
}

/** Converts a time to a CSS offset from the left edge of the window. */
function toOffset(ms: number, { fromMs, untilMs, spanMs }: TimeWindow): string {
  const clampedMs = Math.max(fromMs, Math.min(ms, untilMs))
  return `${(100 * (clampedMs - fromMs)) / spanMs}%`
}

function renderAxis(timeWindow: TimeWindow): JSX.Element {
  const formatTick = timeWindow.spanMs > dayMs ? formatDay : formatShortClock

  return (
    <span class="lane-row">
      <span>Job</span>
      <span class="lane">
        {timeWindow.ticks.map((ms) => (
          <time key={ms} style={{ left: toOffset(ms, timeWindow) }}>
            {formatTick(ms)}
          </time>
        ))}
      </span>
    </span>
  )
}

function formatDay(midnightMs: number): string {
  const day = formatDayAndTime(midnightMs, now.value).replace(/ ?00:00$/, '')
  return day === '' ? 'today' : day
}

function renderLane({ job, pastRuns, dueTimes }: Lane, timeWindow: TimeWindow): JSX.Element {
  const isNowVisible = timeWindow.fromMs <= now.value && now.value < timeWindow.untilMs
  const positionAt = (ms: number) => ({ left: toOffset(ms, timeWindow) })

  return (
    <span class="lane-row">
      <span class="name" title={job}>
        {job}
      </span>
      <span class="lane">
        {timeWindow.ticks.map((ms) => (
          <i key={ms} class="tick" style={positionAt(ms)} />
        ))}
        {isNowVisible && <i class="now" style={positionAt(now.value)} />}
        {pastRuns.map((run) => (
          <RunBar key={run.id} run={run} timeWindow={timeWindow} />
        ))}
        {dueTimes.map((ms) => (
          <i key={ms} class="due" style={positionAt(ms)} title={formatDayAndTime(ms, now.value)} />
        ))}
      </span>
    </span>
  )
}

interface RunBarProps {
  readonly run: RunInfo
  readonly timeWindow: TimeWindow
}

function RunBar({ run, timeWindow }: RunBarProps): JSX.Element {
  const { id, job, status, dueMs, startedMs } = run
  const fromMs = startedMs ?? dueMs
  const untilMs = fromMs + (attemptDurationMs(run, now.value) ?? 0)

  return (
    <a
      class={status}
      href={linkTo('timeline', job, id)}
      aria-current={route.value[2] === `${id}` ? 'true' : undefined}
      title={`${status}, ${formatClock(fromMs)}, ${formatRoughDuration(untilMs - fromMs)}`}
      style={{ left: toOffset(fromMs, timeWindow), right: `calc(100% - ${toOffset(untilMs, timeWindow)})` }}
      // Otherwise, the click would also select the lane's job.
      onClick={(event) => event.stopPropagation()}
    >
      Run {id}
    </a>
  )
}

const hasFailed = ({ status }: RunInfo): boolean => ['failed', 'timed-out', 'lost', 'missed'].includes(status)

function groupIntoLanes(schedule: Schedule | undefined): readonly Lane[] {
  const lanes = new Map<string, Lane>()

  const ensureLane = (job: string): Lane => {
    const lane = lanes.get(job) ?? { job, pastRuns: [], dueTimes: [] }
    lanes.set(job, lane)
    return lane
  }

  // Later bars cover earlier ones, so failures are drawn last. That keeps them visible among frequent runs
  // and runs on other nodes.
  const past = schedule?.past.toSorted((a, b) => Number(hasFailed(a)) - Number(hasFailed(b))) ?? []
  for (const run of past) ensureLane(run.job).pastRuns.push(run)
  for (const { job, dueMs } of schedule?.next ?? []) ensureLane(job).dueTimes.push(dueMs)

  return [...lanes.values()].sort((a, b) => (a.job < b.job ? -1 : 1))
}
