// Validates the `when` argument of `ctx.schedule` and converts it into a timer's due time. Each form of
// `when` uses one of the three clocks that ../state/timers.ts describes.

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'
import { isDate } from '../../realms.ts'
import { newCron } from '../cron/cron.ts'
import { inheritZoneRecord } from '../cron/zone-rules.ts'
import type { Context, CronWhen, PointInTime, When } from '../define/reducer-context.ts'
import type { Timer } from '../state/timers.ts'
import type { EntryRules } from './entry-rules.ts'

export type Timing = Pick<Timer, 'atMs' | 'isTimeOfDay' | 'ttlMs' | 'cron'>

/** The fields that tell the forms of `When` apart. */
interface WhenFields {
  readonly afterMs?: number
  readonly ttlMs?: number
  readonly at?: PointInTime
  readonly cron?: string
}

/**
 * Returns the fields of a timer that determine when it fires.
 *
 * @param key the timer's key, for error messages
 * @param stalledMs how far lease time lags behind cluster time
 * @throws {QuorateError} `BadOption` if `when` is invalid
 */
export function resolveWhen(
  key: string,
  when: When,
  { now, timeOfDay, rules }: Pick<Context, 'now' | 'timeOfDay'> & { readonly rules: EntryRules },
  stalledMs: number,
): Timing {
  const { afterMs, ttlMs, at, cron }: WhenFields = when ?? {}
  if (typeof cron === 'string') return resolveCron(key, when as CronWhen, timeOfDay, rules)
  if (ttlMs !== undefined) return resolveLease(key, ttlMs, now - stalledMs)

  const isTimeOfDay = afterMs === undefined
  const atMs = isTimeOfDay ? pointToMs(at, rules) : now + toMs(afterMs)
  if (!Number.isFinite(atMs)) {
    badOption(
      `schedule('${key}', ${inspect(when)}, …): pass { afterMs: 1000 }, { at: date } or { cron: '0 2 * * *' }`,
    )
  }
  return { atMs, isTimeOfDay, ttlMs: null, cron: null }
}

/**
 * Whether `when`, which has resolved to `timing`, only repeats the cron schedule of an existing timer.
 * Applications register their timers at every start, which must not discard the runs that are still due.
 */
export function repeatsCron(existing: Timer, when: When, { cron }: Timing): boolean {
  if (existing.cron === null || cron === null || (when as CronWhen).after !== undefined) return false

  const { expression, timeZone, missed } = existing.cron
  return cron.expression === expression && cron.timeZone === timeZone && cron.missed === missed
}

/** Returns the timing for a timer that replaces `existing`. */
export function inheritTiming(timing: Timing, existing: Timer | undefined): Timing {
  if (timing.cron === null || !existing?.cron) return timing
  return { ...timing, cron: inheritZoneRecord(timing.cron, existing.cron) }
}

function resolveCron(key: string, when: CronWhen, timeOfDay: number, rules: EntryRules): Timing {
  const { cron: expression, timeZone = 'UTC', missed = 'once', after = timeOfDay } = when
  const fromMs = pointToMs(after, rules)
  if (!Number.isFinite(fromMs)) {
    const forms = rules.schedulesTakeInstants ? 'a Date, an Instant' : 'a Date'
    badOption(`schedule('${key}', …): after must be ${forms} or milliseconds (got ${inspect(after)})`)
  }

  // The timer cannot fire until a replica has computed the expression's next times and submitted them.
  const cron = newCron({ expression, timeZone, missed }, fromMs, timeOfDay)
  return { atMs: Number.POSITIVE_INFINITY, isTimeOfDay: true, ttlMs: null, cron }
}

function resolveLease(key: string, ttlMs: number, leaseTimeMs: number): Timing {
  if (!Number.isFinite(ttlMs) || ttlMs < 0) {
    badOption(`schedule('${key}', …): ttlMs must be a number of at least 0 (got ${inspect(ttlMs)})`)
  }
  return { atMs: leaseTimeMs + ttlMs, isTimeOfDay: false, ttlMs, cron: null }
}

/** Recognizes an Instant by its tag, because it may come from a polyfill or from another realm. */
function pointToMs(time: unknown, { schedulesTakeInstants }: EntryRules): number {
  const { [Symbol.toStringTag]: tag, epochMilliseconds } = Object(time)
  return toMs(schedulesTakeInstants && tag === 'Temporal.Instant' ? epochMilliseconds : time)
}

/** Converts a number or Date, and returns NaN otherwise. `Number` alone would accept `null` and `''` as 0. */
function toMs(time: unknown): number {
  return typeof time === 'number' || isDate(time) ? Number(time) : Number.NaN
}
