// Three ways to display a point in time. Each of them shows the exact time on hover.

import type { JSX } from 'preact'
import { now } from '../group/group.ts'
import { formatDayAndTime, formatExactTime, formatRoughDuration, secondMs } from './format.ts'

interface TimeProps {
  /** Wall-clock time, in milliseconds since the Unix epoch. */
  readonly ms: number
}

/** Shows how long ago something happened, or how soon it will happen. */
export function RelativeTime({ ms }: TimeProps): JSX.Element {
  return (
    <time dateTime={new Date(ms).toISOString()} title={formatExactTime(ms)}>
      {formatAge(now.value - ms)}
    </time>
  )
}

function formatAge(ageMs: number): string {
  if (Math.abs(ageMs) < secondMs) return 'now'
  return ageMs < 0 ? `in ${formatTicking(-ageMs)}` : `${formatTicking(ageMs)} ago`
}

/** Omits fractions of a second, because the page's clock ticks only once a second. */
function formatTicking(ms: number): string {
  return formatRoughDuration(Math.floor(ms / secondMs) * secondMs)
}

/** Shows when something happened or will happen. */
export function AbsoluteTime({ ms }: TimeProps): JSX.Element {
  return (
    <time dateTime={new Date(ms).toISOString()} title={formatExactTime(ms)}>
      {formatDayAndTime(ms, now.value)}
    </time>
  )
}

/** Shows how long something has lasted. */
export function ElapsedTime({ ms }: TimeProps): JSX.Element {
  return (
    <time dateTime={new Date(ms).toISOString()} title={`since ${formatExactTime(ms)}`}>
      {formatTicking(now.value - ms)}
    </time>
  )
}
