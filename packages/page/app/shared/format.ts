// Numbers, times and values as text.

import { durationForm, parseDuration } from '@quorate/client/base'

const grouped = new Intl.NumberFormat('en')

/** Example: `48,021`. */
export const number = (value: number): string => grouped.format(value)

/** Example: `1.4 ms`. */
export const latency = (ms: number): string => `${ms > 0 && ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`

/** Example: `88.2 MiB`. */
export { formatBytes as bytes } from '@quorate/client/internal'

/** From the largest to the smallest. Tables use `short`, and sentences `word`. */
const units = [
  { ms: 86_400_000, short: 'd', word: 'day' },
  { ms: 3_600_000, short: 'h', word: 'hour' },
  { ms: 60_000, short: 'min', word: 'minute' },
  { ms: 1_000, short: 's', word: 'second' },
] as const

/** Shows the two largest units. Example: `3 d 4 h`. */
export function duration(ms: number): string {
  const fitting = units.filter((unit) => ms >= unit.ms).slice(0, 2)
  const parts = fitting.flatMap((unit, place) => {
    const count = Math.floor((ms % (fitting[place - 1]?.ms ?? Number.POSITIVE_INFINITY)) / unit.ms)
    return count > 0 ? `${count} ${unit.short}` : []
  })
  return parts.join(' ') || '0 s'
}

/** Shows an exact duration in words, to follow "Every". Examples: `10 minutes`, `hour`. */
export function interval(ms: number): string {
  const unit = units.find((each) => ms % each.ms === 0) ?? { ms: 1, word: 'millisecond' }
  return ms === unit.ms ? unit.word : `${ms / unit.ms} ${unit.word}s`
}

/**
 * Returns the milliseconds of a duration such as `1h 30m`; 0 if `text` is not a duration. As in the job
 * service, the result is at most 3,660 days.
 */
export const millisecondsOf = (text: string): number =>
  durationForm.test(text) ? Math.min(parseDuration(text), 3_660 * 86_400_000) : 0

/** Like `duration`, but shows times below 10 s with one decimal. */
export const timeTaken = (ms: number): string =>
  ms < 10_000 ? `${(Math.max(0, ms) / 1000).toFixed(1)} s` : duration(ms)

/** Time zone of the browser, in which the page shows all times. */
export const ownTimeZone = Intl.DateTimeFormat().resolvedOptions().timeZone

/** Shows a local time, with the day unless it is today. Example: `tomorrow 02:00`. */
export function dayAndTime(ms: number, nowMs: number): string {
  const then = new Date(ms)
  const now = new Date(nowMs)
  const midnight = (date: Date): number => new Date(date).setHours(0, 0, 0, 0)
  const days = Math.round((midnight(then) - midnight(now)) / 86_400_000)
  if (days === 0) return clock(ms).replace(/:00$/, '')
  const time = clock(ms).slice(0, 5)
  if (Math.abs(days) === 1) return `${days < 0 ? 'yesterday' : 'tomorrow'} ${time}`
  const isNear = Math.abs(days) < 180
  const day = then.toLocaleDateString('en', {
    month: 'short',
    day: 'numeric',
    ...(!isNear && { year: 'numeric' }),
  })
  return `${day} ${time}`
}

/** Example: `14:03:59`. */
export const clock = (ms: number): string => new Date(ms).toLocaleTimeString('sv')

/** Shows the local time to the millisecond, followed by the time in UTC. */
export function exactTime(ms: number): string {
  const date = new Date(ms)
  return `${date.toLocaleString('sv')}.${`${date.getMilliseconds()}`.padStart(3, '0')} (${date.toISOString()})`
}

/** Shows a value on one line, as logs do: `key=app/size value=12`. Omits what is null or empty. */
export function brief(value: unknown): string {
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? value : json(value)
  if (Array.isArray(value)) return json(value)
  return Object.entries(value)
    .filter(([, part]) => part !== null && part !== '' && part !== undefined)
    .map(([name, part]) => `${name}=${typeof part === 'string' && !/\s/.test(part) ? part : json(part)}`)
    .join(' ')
}

const json = (value: unknown): string => JSON.stringify(value) ?? ''

/** Shows a value in full. Text stays as it is, and everything else becomes JSON. */
export const full = (value: unknown): string =>
  typeof value === 'string' ? value : (JSON.stringify(value, null, 2) ?? '')
