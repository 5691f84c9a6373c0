// Formats numbers, times and arbitrary values for display.

import { durationForm, parseDuration } from '@quorate/client/base'

export { formatDuration, formatRoughDuration } from '@quorate/client/base'
export { formatBytes } from '@quorate/client/internal'

export const secondMs = 1_000
export const minuteMs = 60 * secondMs
export const hourMs = 60 * minuteMs
export const dayMs = 24 * hourMs

/** The job service applies the same cap to durations. */
const durationMsMax = 3_660 * dayMs

/** Dates at least this many days away are shown with their year. */
const distantDays = 180

/** The Swedish locale writes dates and times in ISO 8601 style: `2027-01-31 14:03:59`. */
export const isoLocale = 'sv'

/** The page shows all times in this time zone. */
export const browserTimeZone = Intl.DateTimeFormat().resolvedOptions().timeZone

const numberFormat = new Intl.NumberFormat('en')

/** Example: `48,021`. */
export function formatNumber(value: number): string {
  return numberFormat.format(value)
}

/** Parses a duration such as `1h 30m`. Returns 0 if `text` is not a duration. */
export function toMilliseconds(text: string): number {
  if (!durationForm.test(text)) return 0
  return Math.min(parseDuration(text), durationMsMax)
}

/** Example: `14:03:59`. */
export function formatClock(ms: number): string {
  return new Date(ms).toLocaleTimeString(isoLocale)
}

/** Example: `14:03`. */
export function formatShortClock(ms: number): string {
  return formatClock(ms).slice(0, 'hh:mm'.length)
}

/** Formats a local time, with the day unless it is today. Example: `tomorrow 02:00`. */
export function formatDayAndTime(ms: number, nowMs: number): string {
  const daysAhead = Math.round((startOfDay(ms) - startOfDay(nowMs)) / dayMs)
  if (daysAhead === 0) return formatClock(ms).replace(/:00$/, '')

  const time = formatShortClock(ms)
  if (daysAhead === -1) return `yesterday ${time}`
  if (daysAhead === 1) return `tomorrow ${time}`

  const options: Intl.DateTimeFormatOptions = { month: 'short', day: 'numeric' }
  if (Math.abs(daysAhead) >= distantDays) options.year = 'numeric'
  return `${new Date(ms).toLocaleDateString('en', options)} ${time}`
}

function startOfDay(ms: number): number {
  return new Date(ms).setHours(0, 0, 0, 0)
}

/** Formats the local time to the millisecond, followed by the time in UTC. */
export function formatExactTime(ms: number): string {
  const date = new Date(ms)
  const fraction = String(date.getMilliseconds()).padStart(3, '0')
  return `${date.toLocaleString(isoLocale)}.${fraction} (${date.toISOString()})`
}

/** Formats a value on one line, as logs do: `key=app/size value=12`. Null and empty fields are omitted. */
export function formatBrief(value: unknown): string {
  if (typeof value === 'string') return value
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return toJson(value)

  return Object.entries(value)
    .filter(([, field]) => field !== null && field !== '' && field !== undefined)
    .map(([name, field]) => `${name}=${formatField(field)}`)
    .join(' ')
}

function formatField(value: unknown): string {
  const isSingleWord = typeof value === 'string' && !/\s/.test(value)
  return isSingleWord ? value : toJson(value)
}

function toJson(value: unknown): string {
  return JSON.stringify(value) ?? ''
}

/** Returns a string unchanged, and any other value as indented JSON. */
export function formatFull(value: unknown): string {
  if (typeof value === 'string') return value
  return JSON.stringify(value, null, 2) ?? ''
}
