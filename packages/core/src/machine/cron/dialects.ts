// Recognizes the schedules of other schedulers: AWS, Quartz, Spring, Jenkins and systemd. Some of them are
// valid here too, but name other times. So an expression is rejected if it has two plausible meanings, and
// the rejection translates it.

/** The fields of a cron expression. */
interface Fields {
  readonly second: string
  readonly minute: string
  readonly hour: string
  readonly day: string
  readonly month: string
  readonly weekday: string
  readonly year: string
}

type Problem = string | undefined

/** The lowest and the highest value of each field. */
const ranges: Readonly<Record<keyof Fields, readonly [number, number]>> = {
  second: [0, 59],
  minute: [0, 59],
  hour: [0, 23],
  day: [1, 31],
  month: [1, 12],
  weekday: [0, 7],
  year: [1, 9999],
}

/**
 * Returns why an expression seems to be of another dialect, as the end of a sentence that starts with the
 * expression.
 */
export function dialectProblem(expression: string, timeZone: string): Problem {
  const text = expression.trim()
  const [, inner] = /^cron\((.*)\)$/.exec(text) ?? []
  const parts = (inner ?? text).split(/\s+/)
  if (/^(rate\(|@every\b)/.test(text)) {
    return "is an interval. Use a duration instead, such as a job's `every` or a timer's `afterMs`"
  }
  if (/^(CRON_)?TZ=/.test(text)) {
    return `names a time zone. Set the time zone separately, and write '${parts.slice(1).join(' ')}'`
  }
  if (/^(hourly|daily|weekly|monthly|yearly)$/.test(text)) return `lacks an @. Write '@${text}'`
  if (text.includes(':')) return calendarProblem(text)
  if (parts.length < 5 || parts.length > 7) return undefined
  return (parts.length === 6 ? yearProblem(parts) : undefined) ?? fieldProblem(parts, timeZone)
}

/** Reads five fields, or six that start with the seconds, or all seven. */
function readFields(parts: readonly string[]): Fields {
  const [second, minute, hour, day, month, weekday, year = '*'] = parts.length === 5 ? ['0', ...parts] : parts
  return { second, minute, hour, day, month, weekday, year } as Fields
}

const mapFields = (fields: Fields, map: (text: string, range: readonly [number, number]) => string): Fields =>
  readFields(Object.entries(ranges).map(([name, range]) => map(fields[name as keyof Fields], range)))

/** A step after a single number, such as `5/15`. */
const openStep = /(?<=^|,)\d+(?=\/)/g

/** Returns the shortest expression of our dialect that has these fields, in quotes. */
function quoted(fields: Fields): string {
  const { second, minute, hour, day, month, weekday, year } = mapFields(fields, (text, [, highest]) =>
    text.replaceAll('?', '*').replace(openStep, (first) => (first === '0' ? '*' : `${first}-${highest}`)),
  )
  const five = [minute, hour, day, month, weekday]
  if (second === '0' && year === '*') return `'${five.join(' ')}'`
  const six = [second, ...five]
  return `'${(year === '*' && !mayEndWithYear(six) ? six : [...six, year]).join(' ')}'`
}

/** A weekday as a number. The numbers after `#` and `/` are no weekdays. */
const weekdayNumber = /(?<![#/\d])\d+/g

/** @param sunday the number of Sunday: 0 in Unix cron and Spring, 1 in Quartz and AWS */
function withWeekdayNames(fields: Fields, sunday: 0 | 1): Fields {
  const names = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT', 'SUN']
  const weekday = fields.weekday.replace(weekdayNumber, (number) => names[Number(number) - sunday] ?? number)
  return { ...fields, weekday }
}

/**
 * Whether six fields, such as `0 2 * * * *`, name a time of each hour, but look like a time of day and any
 * year.
 */
const mayEndWithYear = ([first, second, third, , , last]: readonly string[]): boolean =>
  /^[\d,-]+$/.test(`${first}`) &&
  /^(([01]?\d|2[0-3])([,-]|$))+$/.test(`${second}`) &&
  third === '*' &&
  last === '*'

/** Six fields start with the seconds here. On AWS and in some libraries, they end with the year. */
function yearProblem(parts: readonly string[]): Problem {
  const withYear = readFields(['0', ...parts])
  if (withYear.day === '?' || withYear.weekday === '?') {
    return `seems to be from AWS, where the sixth field is the year. Write ${quoted(withWeekdayNames(withYear, 1))}`
  }
  if (/^\d{4}/.test(withYear.year)) return `has a year, but no seconds. Write ${quoted(withYear)}`
  if (!mayEndWithYear(parts)) return undefined
  // With seconds in front, the name of a weekday would stand in the place of the month.
  if (/SUN|MON|TUE|WED|THU|FRI|SAT/i.test(withYear.weekday)) {
    return `seems to end with the year. Write ${quoted(withYear)}`
  }
  return `is ambiguous. Write ${quoted(withYear)} if it ends with the year, or ${quoted(readFields(parts))} if it starts with the seconds`
}

function fieldProblem(parts: readonly string[], timeZone: string): Problem {
  const fields = readFields(parts)
  const { day, weekday, ...others } = fields
  if (parts.some((part) => /(^|,)H($|[(/,])/.test(part))) {
    return `has an H, with which Jenkins chooses a time. Choose one yourself: for example, write ${quoted(mapFields(fields, withoutHash))}`
  }
  if (Object.values(others).some((text) => text.includes('?'))) {
    return "has a '?' in a field other than day and weekday. Use * or a number"
  }
  const numbers: readonly string[] = weekday.match(weekdayNumber) ?? []
  if (day === '?' && numbers.length > 0 && !numbers.includes('0')) {
    return `is ambiguous. Write ${quoted(withWeekdayNames(fields, 1))} if 1 is Sunday, as in Quartz and AWS, or ${quoted(withWeekdayNames(fields, 0))} if 1 is Monday`
  }
  if (parts.some((part) => part.match(openStep))) {
    return `has a step after a single number, as in Quartz. Write ${quoted(fields)}`
  }
  if (timeZone !== 'UTC' && parts.length > 5 && fields.second === '0' && fields.year === '*') {
    return `must have 5 fields outside of UTC (got ${parts.length}). Write ${quoted(fields)}`
  }
  return dayProblem(fields, parts.length > 5)
}

const withoutHash = (text: string, [lowest]: readonly [number, number]): string =>
  text
    .replace(/H\((\d+-\d+)\)(?=\/)/g, '$1')
    .replace(/H\((\d+)-\d+\)/g, '$1')
    .replace(/\bH(?=\/)/g, '*')
    .replace(/\bH\b/g, `${lowest}`)

/**
 * If an expression has a day and a weekday, one of them must match. But both must match in Spring, whose
 * expressions have seconds, and in Vixie cron if one of them starts with `*`.
 */
function dayProblem(fields: Fields, hasSeconds: boolean): Problem {
  const { day, weekday } = fields
  const days = [day, weekday]
  if (days.some((text) => ['*', '?'].includes(text)) || weekday.startsWith('+')) return undefined
  if (!hasSeconds && !days.some((text) => text.startsWith('*'))) return undefined
  const both = `Write ${quoted({ ...fields, weekday: `+${weekday}` })} if day and weekday must both match`
  const either = { ...fields, day: day.replace(/^\*/, '1-31'), weekday: weekday.replace(/^\*/, '0-7') }
  const hasFiveFields = fields.second === '0' && fields.year === '*'
  return `is ambiguous. ${both}${hasFiveFields ? `, or ${quoted(either)} if one of them is enough` : ''}`
}

/** An event of systemd.time(7): optional weekdays, an optional date, and a time. */
const calendarEvent =
  /^(?:([a-z][a-z,.-]*) +)?(?:(?:([\d*,./]+)-)?([\d*,./]+)-([\d*,./]+) +)?([\d*,./]+):([\d*,./]+)(?::([\d*,./]+))?$/i

/** Croner would read a string with a colon as a single date. */
function calendarProblem(text: string): string {
  const found = calendarEvent.exec(text.replace(/\b0(?=\d)/g, ''))
  if (found === null) return "has a time of day with colons. Use five fields, such as '30 2 * * *' for 02:30"
  const [, weekday = '*', year = '*', month = '*', day = '*', hour, minute, second = '0'] = found
  const both = weekday !== '*' && day !== '*' ? '+' : ''
  const parts = [second, minute, hour, day, month, both + weekday, year]
  const fields = readFields(parts.map((part) => `${part}`.replaceAll('..', '-')))
  return `seems to be a calendar event of systemd. Write ${quoted(fields)}`
}
