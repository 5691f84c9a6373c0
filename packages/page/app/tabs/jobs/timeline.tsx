// A timeline of past and future runs, with one line for each job.

import type { RunInfo, Schedule } from '@quorate/client'
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { now, useLast, useQuery } from '../../group/group.ts'
import { linkTo, route, show } from '../../shared/address.ts'
import { Empty, Problem } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { clock, dayAndTime, timeTaken } from '../../shared/format.ts'
import { Rows } from '../../shared/rows.tsx'
import { JobTools, Select } from './job-tools.tsx'
import { durationOf } from './runs.tsx'
import { ticksOf } from './ticks.ts'

const minuteMs = 60_000
const hourMs = 3_600_000
const spans = {
  minutes: 10 * minuteMs,
  hour: hourMs,
  hours: 6 * hourMs,
  day: 24 * hourMs,
  week: 168 * hourMs,
} as const
const spanTitles = {
  minutes: '10 minutes',
  hour: '1 hour',
  hours: '6 hours',
  day: '1 day',
  week: '1 week',
} as const

/** Share of the timeline that initially lies in the future. */
const futurePart = 0.25
/** Maximum `limit` that the nodes accept. */
const shownMax = 1_000

interface Lane {
  readonly job: string
  readonly past: RunInfo[]
  readonly next: number[]
}

export function Timeline({ news }: { readonly news: number }): JSX.Element {
  const [text, setText] = useKept('timeline search', '')
  const [span, setSpan] = useKept<keyof typeof spans>('timeline span', 'hour')
  /** How far the user has gone back, in quarters of the shown time. Negative if the user has gone forward. */
  const [back, setBack] = useState(0)
  const spanMs = spans[span]
  // The shown time moves in steps, so that the page does not redraw everything each second.
  const stepMs = spanMs / 120
  const untilMs = Math.ceil(now.value / stepMs) * stepMs + (futurePart - back / 4) * spanMs
  const fromMs = untilMs - spanMs
  const input = { fromMs: Math.floor(fromMs), untilMs: Math.ceil(untilMs), limit: shownMax, text }
  const { data, error } = useLast(useQuery(({ jobs }) => jobs.query.schedule, input, news))
  const lanes = useMemo(() => lanesOf(data), [data])
  const ticks = ticksOf(fromMs, untilMs)
  const at = (ms: number): string => `${(100 * (Math.max(fromMs, Math.min(ms, untilMs)) - fromMs)) / spanMs}%`
  return (
    <>
      <JobTools search="Jobs whose names contain" text={text} onSearch={setText}>
        <button type="button" aria-label="Earlier" onClick={() => setBack(back + 2)}>
          ‹
        </button>
        <button type="button" disabled={back === 0} onClick={() => setBack(0)}>
          Now
        </button>
        <button type="button" aria-label="Later" onClick={() => setBack(back - 2)}>
          ›
        </button>
        <Select label="Time to show" titles={spanTitles} value={span} onChange={setSpan} />
      </JobTools>
      <Problem error={error} />
      {data && (
        <Rows
          label="Jobs that ran or will run"
          head={
            <span class="lane-row">
              <span>Job</span>
              <span class="lane">
                {ticks.map((ms) => (
                  <time key={ms} style={{ left: at(ms) }}>
                    {spanMs > 24 * hourMs ? dayOf(ms) : clock(ms).slice(0, 5)}
                  </time>
                ))}
              </span>
            </span>
          }
          empty={
            <Empty title="No job runs in this time">
              Choose a longer time, or <a href="#/new-job">create a job</a> with a schedule.
            </Empty>
          }
          items={lanes}
          keyOf={({ job }) => job}
          selected={route.value[1] ?? ''}
          onSelect={({ job }, byKey) => show(linkTo('timeline', job), byKey)}
        >
          {({ job, past, next }) => (
            <span class="lane-row">
              <span class="name" title={job}>
                {job}
              </span>
              <span class="lane">
                {ticks.map((ms) => (
                  <i key={ms} class="tick" style={{ left: at(ms) }} />
                ))}
                {fromMs <= now.value && now.value < untilMs && (
                  <i class="now" style={{ left: at(now.value) }} />
                )}
                {past.map((run) => (
                  <RunBar key={run.id} run={run} at={at} />
                ))}
                {next.map((ms) => (
                  <i key={ms} class="due" style={{ left: at(ms) }} title={dayAndTime(ms, now.value)} />
                ))}
              </span>
            </span>
          )}
        </Rows>
      )}
      {data && (data.past.length >= shownMax || data.next.length >= shownMax) && (
        <p class="hint">
          There are too many runs. Only those nearest to now are shown. Search for a job to see more.
        </p>
      )}
    </>
  )
}

const dayOf = (ms: number): string => dayAndTime(ms, now.value).replace(/ ?00:00$/, '') || 'today'

function RunBar({ run, at }: { readonly run: RunInfo; at(ms: number): string }): JSX.Element {
  const { id, job, status, dueMs, startedMs } = run
  const from = startedMs ?? dueMs
  const until = from + (durationOf(run, now.value) ?? 0)
  return (
    <a
      class={status}
      href={linkTo('timeline', job, id)}
      aria-current={route.value[2] === `${id}` ? 'true' : undefined}
      title={`${status}, ${clock(from)}, ${timeTaken(until - from)}`}
      style={{ left: at(from), right: `calc(100% - ${at(until)})` }}
      onClick={(event) => event.stopPropagation()}
    >
      Run {id}
    </a>
  )
}

const hasFailed = ({ status }: RunInfo): boolean => ['failed', 'timed-out', 'lost', 'missed'].includes(status)

function lanesOf(schedule: Schedule | undefined): readonly Lane[] {
  const lanes = new Map<string, Lane>()
  const laneOf = (job: string): Lane => {
    const lane = lanes.get(job) ?? { job, past: [], next: [] }
    lanes.set(job, lane)
    return lane
  }
  // Later bars cover earlier ones. A failure must stay visible among the runs of other nodes, and among
  // frequent runs.
  const past = schedule?.past.toSorted((a, b) => Number(hasFailed(a)) - Number(hasFailed(b))) ?? []
  for (const run of past) laneOf(run.job).past.push(run)
  for (const { job, dueMs } of schedule?.next ?? []) laneOf(job).next.push(dueMs)
  return [...lanes.values()].sort((a, b) => (a.job < b.job ? -1 : 1))
}
