// Recognizes schedules that were written for other schedulers: AWS, Quartz, Spring, Jenkins and systemd. Some
// of them would be valid here too, but would fire at different times. We therefore reject any expression that
// has two plausible meanings, and suggest a translation in the error message. Commands fail on these
// problems (syntax.ts), so a change to which expressions have one needs a new protocol version.
//
// In our own dialect, an expression has five, six or seven whitespace-separated parts:
//
//     minute hour day month weekday
//     second minute hour day month weekday
//     second minute hour day month weekday year

/** The parts of an expression by name, with defaults for the optional ones. */
interface Fields {
  readonly second: string
  readonly minute: string
  readonly hour: string
  readonly day: string
  readonly month: string
  readonly weekday: string
  readonly year: string
}

interface FieldRange {
  readonly min: number
  readonly max: number
}

/** The rest of a sentence that starts with "The cron expression '…'", or `undefined` if nothing is wrong. */
type Problem = string | undefined

const partCounts = { standard: 5, withSeconds: 6, withYear: 7 } as const

/** In the order in which the fields are written. */
const fieldRanges: Readonly<Record<keyof Fields, FieldRange>> = {
  second: { min: 0, max: 59 },
  minute: { min: 0, max: 59 },
  hour: { min: 0, max: 23 },
  day: { min: 1, max: 31 },
  month: { min: 1, max: 12 },
  weekday: { min: 0, max: 7 },
  year: { min: 1, max: 9999 },
}

const weekdayNames = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT', 'SUN']

/** The number of Sunday. Spring counts like Unix cron, and AWS like Quartz. */
const sundayNumbers = { unix: 0, quartz: 1 } as const

/** A numeric weekday. Numbers after `#` and `/` are not weekdays. */
const weekdayNumber = /(?<![#/\d])\d+/g

/** A single number in front of a step, such as the 5 in `5/15`. */
const stepStart = /(?<=^|,)\d+(?=\/)/g

/** The `H` with which Jenkins picks a value itself, as in `H`, `H/15` or `H(0-29)`. */
const jenkinsHash = /(^|,)H($|[(/,])/

/** A calendar event of systemd.time(7): `[weekdays] [[year-]month-day] hour:minute[:second]`. */
const calendarEvent =
  /^(?:([a-z][a-z,.-]*) +)?(?:(?:([\d*,./]+)-)?([\d*,./]+)-([\d*,./]+) +)?([\d*,./]+):([\d*,./]+)(?::([\d*,./]+))?$/i

/** Explains why an expression seems to use another dialect. Ordinary syntax errors are left to the parser. */
export function findDialectProblem(expression: string, timeZone: string): Problem {
  const text = expression.trim()
  const withoutAwsWrapper = text.replace(/^cron\((.*)\)$/, '$1')
  const parts = withoutAwsWrapper.split(/\s+/)

  if (/^(rate\(|@every\b)/.test(text)) {
    return "is an interval. Use a duration instead, such as a job's `every` or a timer's `afterMs`"
  }
  if (/^(CRON_)?TZ=/.test(text)) {
    return `names a time zone. Set the time zone separately, and write '${parts.slice(1).join(' ')}'`
  }
  if (/^(hourly|daily|weekly|monthly|yearly)$/.test(text)) return `lacks an @. Write '@${text}'`

  // Croner would read any string with a colon as a single date.
  if (text.includes(':')) return explainCalendarEvent(text)

  if (parts.length < partCounts.standard || parts.length > partCounts.withYear) return undefined
  return findYearProblem(parts) ?? findFieldProblem(parts, timeZone) ?? findDayProblem(parts)
}

/** Six parts start with the seconds in our dialect, but end with the year on AWS and in some libraries. */
function findYearProblem(parts: readonly string[]): Problem {
  if (parts.length !== partCounts.withSeconds) return undefined

  const yearLast = parseFields(['0', ...parts])
  if (yearLast.day === '?' || yearLast.weekday === '?') {
    const translated = withWeekdayNames(yearLast, 'quartz')
    return `seems to be from AWS, where the sixth field is the year. Write ${suggest(translated)}`
  }
  if (/^\d{4}/.test(yearLast.year)) return `has a year, but no seconds. Write ${suggest(yearLast)}`
  if (!mayEndWithYear(parts)) return undefined

  // If the seconds came first, this weekday would be in the month field.
  if (/SUN|MON|TUE|WED|THU|FRI|SAT/i.test(yearLast.weekday)) {
    return `seems to end with the year. Write ${suggest(yearLast)}`
  }

  const secondsFirst = parseFields(parts)
  return (
    `is ambiguous. Write ${suggest(yearLast)} if it ends with the year, ` +
    `or ${suggest(secondsFirst)} if it starts with the seconds`
  )
}

/**
 * Whether six parts also make sense with the year last. For example, `0 2 * * * *` fires hourly in our
 * dialect, but looks like 02:00 in any year.
 */
function mayEndWithYear(parts: readonly string[]): boolean {
  const { minute, hour, day, year } = parseFields(['0', ...parts])
  const hasFixedMinutes = /^[\d,-]+$/.test(minute)
  const hasFixedHours = /^(([01]?\d|2[0-3])([,-]|$))+$/.test(hour)

  return hasFixedMinutes && hasFixedHours && day === '*' && year === '*'
}

/** Looks for foreign syntax within the fields, and for redundant fields that the time zone does not allow. */
function findFieldProblem(parts: readonly string[], timeZone: string): Problem {
  const fields = parseFields(parts)
  const { day, weekday, ...otherFields } = fields

  if (parts.some((part) => jenkinsHash.test(part))) {
    const example = suggest(mapFields(fields, replaceJenkinsHash))
    return `has an H, with which Jenkins chooses a time. Choose one yourself: for example, write ${example}`
  }

  if (Object.values(otherFields).some((field) => field.includes('?'))) {
    return "has a '?' in a field other than day and weekday. Use * or a number"
  }

  // Quartz and Spring both use `?`, but number the weekdays differently. Only a 0 rules out Quartz.
  const weekdayNumbers: readonly string[] = weekday.match(weekdayNumber) ?? []
  if (day === '?' && weekdayNumbers.length > 0 && !weekdayNumbers.includes('0')) {
    const asQuartz = suggest(withWeekdayNames(fields, 'quartz'))
    const asUnix = suggest(withWeekdayNames(fields, 'unix'))
    return `is ambiguous. Write ${asQuartz} if 1 is Sunday, as in Quartz and AWS, or ${asUnix} if 1 is Monday`
  }

  // Use `match`, because `test` keeps state between calls on a global pattern.
  if (parts.some((part) => part.match(stepStart))) {
    return `has a step after a single number, as in Quartz. Write ${suggest(fields)}`
  }

  // Only UTC allows seconds and years (see `parseCron` in expression.ts).
  if (timeZone !== 'UTC' && parts.length > partCounts.standard && fitsFiveParts(fields)) {
    return `must have 5 fields outside of UTC (got ${parts.length}). Write ${suggest(fields)}`
  }

  return undefined
}

/**
 * An expression that restricts both the day and the weekday fires when either matches, unless the weekday
 * starts with `+`. However, Spring, whose expressions have seconds, requires both to match, and so does Vixie
 * cron if one of the two starts with `*`.
 */
function findDayProblem(parts: readonly string[]): Problem {
  const fields = parseFields(parts)
  const { day, weekday } = fields
  if (isWildcard(day) || isWildcard(weekday) || weekday.startsWith('+')) return undefined

  const mayBeSpring = parts.length > partCounts.standard
  const differsInVixie = day.startsWith('*') || weekday.startsWith('*')
  if (!mayBeSpring && !differsInVixie) return undefined

  const both = { ...fields, weekday: `+${weekday}` }
  const problem = `is ambiguous. Write ${suggest(both)} if day and weekday must both match`
  if (!fitsFiveParts(fields)) return problem

  const either = { ...fields, day: day.replace(/^\*/, '1-31'), weekday: weekday.replace(/^\*/, '0-7') }
  return `${problem}, or ${suggest(either)} if one of them is enough`
}

function explainCalendarEvent(text: string): string {
  const withoutLeadingZeros = text.replace(/\b0(?=\d)/g, '')
  const match = calendarEvent.exec(withoutLeadingZeros)
  if (match === null) return "has a time of day with colons. Use five fields, such as '30 2 * * *' for 02:30"

  // systemd requires both the day and the weekday to match, and writes ranges as `1..5`.
  const [, weekday = '*', year = '*', month = '*', day = '*', hour, minute, second = '0'] = match
  const weekdayPrefix = weekday !== '*' && day !== '*' ? '+' : ''
  const parts = [second, minute, hour, day, month, weekdayPrefix + weekday, year] as string[]
  const fields = parseFields(parts.map((part) => part.replaceAll('..', '-')))

  return `seems to be a calendar event of systemd. Write ${suggest(fields)}`
}

function parseFields(parts: readonly string[]): Fields {
  const withSeconds = parts.length === partCounts.standard ? ['0', ...parts] : parts
  const [second, minute, hour, day, month, weekday, year = '*'] = withSeconds
  return { second, minute, hour, day, month, weekday, year } as Fields
}

/** Formats fields as the shortest unambiguous expression in our dialect, in quotes. */
function suggest(foreignFields: Fields): string {
  const fields = mapFields(foreignFields, replaceQuartzSyntax)
  const parts = [fields.minute, fields.hour, fields.day, fields.month, fields.weekday]

  if (!fitsFiveParts(fields)) {
    parts.unshift(fields.second)
    if (fields.year !== '*' || mayEndWithYear(parts)) parts.push(fields.year)
  }
  return `'${parts.join(' ')}'`
}

function fitsFiveParts({ second, year }: Fields): boolean {
  return second === '0' && year === '*'
}

function isWildcard(field: string): boolean {
  return field === '*' || field === '?'
}

function mapFields(fields: Fields, transform: (field: string, range: FieldRange) => string): Fields {
  const names = Object.keys(fieldRanges) as (keyof Fields)[]
  return parseFields(names.map((name) => transform(fields[name], fieldRanges[name])))
}

/** Replaces numeric weekdays with names, which mean the same in every dialect. */
function withWeekdayNames(fields: Fields, numbering: keyof typeof sundayNumbers): Fields {
  const toName = (digits: string): string => weekdayNames[Number(digits) - sundayNumbers[numbering]] ?? digits
  return { ...fields, weekday: fields.weekday.replace(weekdayNumber, toName) }
}

/** Turns `?` into `*`, and a step such as `5/15` into `5-59/15`. */
function replaceQuartzSyntax(field: string, { max }: FieldRange): string {
  return field.replaceAll('?', '*').replace(stepStart, (start) => (start === '0' ? '*' : `${start}-${max}`))
}

/** Picks the lowest value wherever Jenkins would pick one. */
function replaceJenkinsHash(field: string, { min }: FieldRange): string {
  return field
    .replace(/H\((\d+-\d+)\)(?=\/)/g, '$1') // H(0-29)/10 becomes 0-29/10
    .replace(/H\((\d+)-\d+\)/g, '$1') // H(5-29) becomes 5
    .replace(/\bH(?=\/)/g, '*') // H/15 becomes */15
    .replace(/\bH\b/g, `${min}`)
}
