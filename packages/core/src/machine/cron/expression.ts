// Computes the times of a cron expression with the Croner library, or explains why the expression cannot be
// used.

import { Cron, type CronOptions } from 'croner'
import { findDialectProblem } from './dialects.ts'
import { addRunsAtMidnight, fixedTimeRule } from './local-time.ts'

export interface CronTimesOptions {
  /** A name such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string

  /** Only later times are returned. Default: now. */
  readonly after?: Date | number

  /** Maximum number of times to return. Default: 1. */
  readonly max?: number
}

/** Minute, hour, day, month and weekday. */
const standardFieldCount = 5

/** In UTC, an expression may also have seconds and a year. */
const utcFieldCountMax = 7

/**
 * The time zones of the IANA database whose names have three letters. `Intl` accepts many more, and picks one
 * of their meanings: BST is Bangladesh rather than British Summer Time, and AST is Alaska.
 */
const threeLetterZones = /^(CET|EET|EST|GMT|HST|MET|MST|PRC|ROC|ROK|UCT|UTC|WET)$/i

/**
 * Returns the next times of a cron expression, in milliseconds since 1970. Unlike {@link cronProblem}, it
 * accepts an ambiguous time zone, because a stored timer may have one.
 *
 * @throws {Error} if the expression or the time zone is invalid, or if other cron dialects would read the
 * expression differently
 */
export function timesOfCron(
  expression: string,
  { timeZone = 'UTC', after = Date.now(), max = 1 }: CronTimesOptions = {},
): readonly number[] {
  if (!isKnownTimeZone(timeZone)) {
    throw new Error(`The time zone must be a name such as Europe/Berlin (got '${timeZone}')`)
  }

  const dialectProblem = findDialectProblem(expression, timeZone)
  if (dialectProblem !== undefined) throw new Error(`The cron expression '${expression}' ${dialectProblem}`)

  try {
    const cron = parseCron(expression, timeZone)
    const findTimes = () => cron.nextRuns(max, new Date(after)).map((time) => time.getTime())
    if (timeZone === 'UTC') return findTimes()

    const times = isAlwaysSkippedByDst(expression, timeZone) ? [] : findTimes()
    return addRunsAtMidnight(times, expression, { timeZone, afterMs: Number(after), max })
  } catch (error) {
    const problem = explainCronerError(expression, timeZone, error as Error)
    throw new Error(`The cron expression '${expression}' ${problem}`)
  }
}

/**
 * Returns a sentence that tells the author of a cron expression why it cannot be used, or `undefined` if it
 * is valid and has a future time.
 */
export function cronProblem(expression: string, timeZone = 'UTC'): string | undefined {
  if (/^[a-z]{3}$/i.test(timeZone) && !threeLetterZones.test(timeZone)) {
    return `The time zone '${timeZone}' is ambiguous. Use a name such as Europe/London or America/Chicago`
  }
  return findSearchProblem(expression, timeZone)
}

/** Returns why a timer with this expression would never fire, or `undefined` if it would. */
export function findSearchProblem(expression: string, timeZone: string): string | undefined {
  try {
    const [next] = timesOfCron(expression, { timeZone })
    return next === undefined ? `The cron expression '${expression}' has no time in the future` : undefined
  } catch (error) {
    return (error as Error).message
  }
}

/** Returns whether this process can compute times in a time zone. Hosts can differ in that. */
export function isKnownTimeZone(timeZone: string): boolean {
  if (timeZone === 'UTC') return true

  try {
    Intl.DateTimeFormat('en', { timeZone })
    return true
  } catch {
    return false
  }
}

function parseCron(expression: string, timeZone: string): Cron {
  // Croner is three times as fast with an offset as with the name of a time zone.
  if (timeZone === 'UTC') return new Cron(expression, { utcOffset: 0 })

  // Seconds are not allowed in other time zones, where Croner could then take several minutes to find out
  // that an expression never fires (see `isAlwaysSkippedByDst`).
  return new Cron(expression, { ...timeZoneOptions(timeZone), mode: '5-part' })
}

function timeZoneOptions(timeZone: string): CronOptions {
  return { timezone: timeZone, fixedTimeRule }
}

/**
 * Rephrases an error from Croner, whose messages about `@reboot` and the number of fields are long and
 * mention its own options.
 */
function explainCronerError(expression: string, timeZone: string, error: Error): string {
  const fields = expression.match(/\S+/g) ?? []
  if (fields[0]?.startsWith('@')) {
    return 'is not supported. Use @hourly, @daily, @weekly, @monthly, @yearly or five fields'
  }

  const fieldCountMax = timeZone === 'UTC' ? utcFieldCountMax : standardFieldCount
  if (fields.length < standardFieldCount || fields.length > fieldCountMax) {
    return `must have 5 fields: minute, hour, day, month and weekday (got ${fields.length})`
  }

  const reason = error.message.replace(/^CronPattern: |\.$/g, '')
  return `is not valid: ${reason}`
}

/**
 * Whether the switch to daylight saving time skips every time of an expression. An example is `* 2 * 3 7L` in
 * Berlin, which means 2:00 to 2:59 on the last Sunday of March.
 *
 * Croner would spend seconds trying those times in each of the next 400 years. This function tries only three
 * years, starting with the next one in which the expression would fire in UTC.
 */
function isAlwaysSkippedByDst(expression: string, timeZone: string): boolean {
  // Croner is fast enough if the expression names a single minute or is a nickname, such as `@daily`.
  if (/^\s*(\d+\s|@)/.test(expression)) return false

  const firstYear = parseCron(expression, 'UTC').nextRun()?.getUTCFullYear()
  if (firstYear === undefined) return false

  // Search from 1970 rather than from now, because the times in the first year may be over in this time zone
  // while they are still to come in UTC. Take `* 12 29 2 *` in Tokyo on 29 February at 14:00, which is 5:00
  // in UTC. The next two years have no such day, so a search from now would find nothing.
  const threeYearCron = new Cron(`0 ${expression} ${firstYear}-${firstYear + 2}`, timeZoneOptions(timeZone))
  return threeYearCron.nextRun(new Date(0)) === null
}
