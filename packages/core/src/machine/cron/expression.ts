// Finds the times of a cron expression, or says why it cannot be used. The web page imports this file, so the
// file must also work in browsers.

import { Cron } from 'croner'
import { dialectProblem } from './dialects.ts'

export interface CronTimesOptions {
  /** Default: UTC. */
  readonly timeZone?: string
  /** The times are later than this. Default: now. */
  readonly after?: Date | number
  /** Maximum number of times. Default: 1. */
  readonly max?: number
}

/**
 * Returns the next times, in milliseconds since 1970.
 *
 * @throws {Error} the expression or the time zone is not valid, or other dialects of cron read the expression
 * differently
 */
export function timesOfCron(
  expression: string,
  { timeZone = 'UTC', after = Date.now(), max = 1 }: CronTimesOptions = {},
): readonly number[] {
  if (timeZone !== 'UTC') checkTimeZone(timeZone)
  const problem = dialectProblem(expression, timeZone)
  if (problem !== undefined) throw new Error(`The cron expression '${expression}' ${problem}`)
  try {
    // For UTC, Croner is three times as fast with an offset as with the name of the time zone. In other time
    // zones, expressions cannot have seconds. With seconds, Croner could need several minutes to find out
    // that an expression has no time (see `isAlwaysLeftOut`).
    const zone = timeZone === 'UTC' ? { utcOffset: 0 } : ({ ...zoned(timeZone), mode: '5-part' } as const)
    const cron = new Cron(expression, zone)
    if (timeZone !== 'UTC' && isAlwaysLeftOut(expression, timeZone)) return []
    return cron.nextRuns(max, new Date(after)).map((time) => time.getTime())
  } catch (error) {
    throw new Error(`The cron expression '${expression}' ${mistakeIn(expression, timeZone, error as Error)}`)
  }
}

/**
 * Returns why a cron expression cannot be used, as a sentence for the person who wrote it. Returns
 * `undefined` if it is valid and has a future time.
 */
export function cronProblem(expression: string, timeZone = 'UTC'): string | undefined {
  try {
    const [next] = timesOfCron(expression, { timeZone })
    return next === undefined ? `The cron expression '${expression}' has no time in the future` : undefined
  } catch (error) {
    return (error as Error).message
  }
}

function checkTimeZone(timeZone: string): void {
  try {
    Intl.DateTimeFormat('en', { timeZone })
  } catch {
    throw new Error(`The time zone must be a name such as Europe/Berlin (got '${timeZone}')`)
  }
}

/**
 * Croner's options for a time zone. As in Unix cron, `0 2,14 * * *` is due twice a day, even if clocks
 * change.
 */
const zoned = (timezone: string) => ({ timezone, fixedTimeRule: 'no-wildcard' }) as const

/**
 * Replaces Croner's long messages about the number of fields and about `@reboot`, which mention Croner's
 * options.
 */
function mistakeIn(expression: string, timeZone: string, { message }: Error): string {
  const fields = expression.match(/\S+/g) ?? []
  if (fields[0]?.startsWith('@')) {
    return 'is not supported. Use @hourly, @daily, @weekly, @monthly, @yearly or five fields'
  }
  if (fields.length < 5 || fields.length > (timeZone === 'UTC' ? 7 : 5)) {
    return `must have 5 fields: minute, hour, day, month and weekday (got ${fields.length})`
  }
  return `is not valid: ${message.replace(/^CronPattern: |\.$/g, '')}`
}

/**
 * Returns whether the change to summer time skips all times of a cron expression. An example is `* 2 * 3 7L`
 * in Berlin: 2:00 to 2:59 on the last Sunday of March. Croner would try these times in each of the next 400
 * years, which takes seconds. This function tries only three years. The first is the next year in which the
 * expression has a time in UTC.
 */
function isAlwaysLeftOut(expression: string, timeZone: string): boolean {
  // Croner is fast if the expression names a single minute or is a nickname, such as `@daily`.
  if (/^\s*(\d+\s|@)/.test(expression)) return false
  const first = new Cron(expression, { utcOffset: 0 }).nextRun()?.getUTCFullYear()
  if (first === undefined) return false
  const inThreeYears = new Cron(`0 ${expression} ${first}-${first + 2}`, zoned(timeZone))
  // Search from 1970, not from now. The times in the year `first` may be over in this time zone, but still to
  // come in UTC. An example is `* 12 29 2 *` in Tokyo on 29 February at 14:00, when it is 5:00 in UTC. The
  // next two years have no such day, so a search from now would find nothing.
  return inThreeYears.nextRun(new Date(0)) === null
}
