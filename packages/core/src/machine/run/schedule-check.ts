// Makes a command fail if `ctx.schedule` would not do what the command asks for.
//
// Only commands are checked, because they have a caller who sees the failure. A timer, `done`, `onMembership` or
// `migrate` would lose all its changes, or block an upgrade, over a schedule that may have been stored long ago.
// These checks are part of protocol version 4, so they must never change.

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'
import type { CronSchedule } from '../cron/cron.ts'
import { findExpressionProblem, findZoneProblem } from '../cron/syntax.ts'
import type { When } from '../define/reducer-context.ts'
import type { Timer } from '../state/timers.ts'
import { repeatsCron, type Timing } from './when.ts'

const cronFields = ['cron', 'timeZone', 'missed', 'after']
const leaseFields = ['ttlMs']
const timeOfDayFields = ['at']
const delayFields = ['afterMs']

/**
 * Our own options, and those of Croner and other schedulers, in any spelling. Other fields do no harm, so a
 * reducer may pass a whole row.
 */
const optionName =
  /^(cron|time_?zone|missed|after(_?ms)?|ttl(_?ms)?|at|tz|zone|utc_?offset|(start|stop|end)_?(at|date)|max_?runs|interval|day_?offset|dom_?and_?dow|legacy_?mode|alternative_?weekdays)$/i

/**
 * @param timing what `when` has resolved to
 * @param pending the timer that has this key now
 * @throws {QuorateError} `BadOption` if the timer would ignore a part of `when`, or never fire
 */
export function checkSchedule(key: string, when: When, timing: Timing, pending: Timer | undefined): void {
  const problem = findOptionProblem(when, timing) ?? findCronProblem(when, timing, pending)
  if (problem !== undefined) badOption(`schedule('${key}', …): ${problem}`)
}

function findOptionProblem(when: When, timing: Timing): string | undefined {
  const fields = when as Readonly<Record<string, unknown>>
  const usedFields = listUsedFields(timing)

  for (const name in fields) {
    if (usedFields.includes(name) || fields[name] === undefined || fields[name] === null) continue
    if (optionName.test(name)) {
      return `'${name}' would be ignored, because this kind of timer takes only ${usedFields.join(', ')}`
    }
  }

  const { afterMs } = fields
  if (usedFields === delayFields && typeof afterMs === 'object') {
    return `afterMs must be a number (got ${inspect(afterMs)}). For a date, use at`
  }
  return undefined
}

function listUsedFields({ cron, ttlMs, isTimeOfDay }: Timing): readonly string[] {
  if (cron !== null) return cronFields
  if (ttlMs !== null) return leaseFields
  return isTimeOfDay ? timeOfDayFields : delayFields
}

function findCronProblem(when: When, timing: Timing, pending: Timer | undefined): string | undefined {
  if (timing.cron === null) return undefined

  const { expression, timeZone, missed } = timing.cron
  if (!['once', 'all', 'skip'].includes(missed)) {
    return `missed must be 'once', 'all' or 'skip' (got ${inspect(missed)})`
  }
  if (typeof timeZone !== 'string') {
    return `the time zone must be a name such as Europe/Berlin (got ${inspect(timeZone)})`
  }

  // Applications register their timers at every start, which must keep working for a timer that is running.
  const keepsZone = timeZone === pending?.cron?.timeZone
  const zoneProblem = keepsZone ? undefined : findZoneProblem(timeZone)

  const keepsPlace = pending !== undefined && repeatsCron(pending, when, timing)
  const { lastMs } = (keepsPlace ? pending.cron : timing.cron) as CronSchedule
  return zoneProblem ?? findExpressionProblem(expression, timeZone, new Date(lastMs).getUTCFullYear())
}
