// Finds the mistakes in a cron schedule that make a command fail (../run/schedule-check.ts).
//
// The verdict is part of a log entry's result. It must be the same on every host and in every release, so this
// file asks neither Croner nor `Intl`, and any change to what it accepts needs a new protocol version.

import { findDialectProblem } from './dialects.ts'

/** A sentence for the author of the schedule, or `undefined` if nothing is wrong. */
type Problem = string | undefined

interface Field {
  readonly name: string
  readonly min: number
  readonly max: number

  /** The names of the values, starting with that of `min`. */
  readonly valueNames?: readonly string[]
}

/** The values of one item of a field's list. */
interface Range {
  readonly from: number
  readonly to: number
  readonly step: number
}

const second: Field = { name: 'second', min: 0, max: 59 }
const minute: Field = { name: 'minute', min: 0, max: 59 }
const hour: Field = { name: 'hour', min: 0, max: 23 }
const day: Field = { name: 'day', min: 1, max: 31 }
const year: Field = { name: 'year', min: 1, max: 9999 }

const monthNames = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC']
const month: Field = { name: 'month', min: 1, max: 12, valueNames: monthNames }

const weekdayNames = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT']
const weekday: Field = { name: 'weekday', min: 0, max: 7, valueNames: weekdayNames }

const allFields = [second, minute, hour, day, month, weekday, year]
const standardFieldCount = 5
const monthLengths = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]

const nickname = /^@(hourly|daily|midnight|weekly|monthly|yearly|annually)$/i

/** One item of a field's list: `*`, `5` or `1-5`, with an optional step. */
const itemSyntax = /^(?:([*?])|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/

/** Abbreviations that `Intl` takes for another place than most people mean. */
const misleadingZones: ReadonlyMap<string, string> = new Map([
  ['ACT', 'Darwin'],
  ['ART', 'Cairo'],
  ['AST', 'Alaska'],
  ['BST', 'Bangladesh'],
  ['ECT', 'Paris'],
  ['MIT', 'Samoa'],
  ['NST', 'New Zealand'],
  ['SST', 'the Solomon Islands'],
])

/** All other time zones without a slash. These are legacy names, so the list does not grow. */
const legacyZones: ReadonlySet<string> = new Set(
  `AET AGT BET CAT CET CNT CST CST6CDT CTT CUBA EAT EET EGYPT EIRE EST EST5EDT GB GB-EIRE GMT GMT+0 GMT-0 GMT0
  GREENWICH HONGKONG HST ICELAND IET IRAN ISRAEL IST JAMAICA JAPAN JST KWAJALEIN LIBYA MET MST MST7MDT NAVAJO NET
  NZ NZ-CHAT PLT PNT POLAND PORTUGAL PRC PRT PST PST8PDT ROC ROK SINGAPORE TURKEY UCT UNIVERSAL UTC VST W-SU WET
  ZULU`.split(/\s+/),
)

const areaAndLocation = /^[a-z]+(\/[\w+-]+)+$/i
const utcOffset = /^[+−-]([01]\d|2[0-3])(:?[0-5]\d)?$/

/** Accepts any name such as `Europe/Berln`, because a later Node.js may know more of those than this one. */
export function findZoneProblem(timeZone: string): Problem {
  const name = timeZone.toUpperCase()

  const place = misleadingZones.get(name)
  if (place !== undefined) {
    return `the time zone '${timeZone}' would be the time of ${place}. Use a name such as Europe/London`
  }

  if (legacyZones.has(name) || areaAndLocation.test(timeZone) || utcOffset.test(timeZone)) return undefined
  return `the time zone must be a name such as Europe/Berlin (got '${timeZone}')`
}

/** @param yearMin the first year in which the timer can fire */
export function findExpressionProblem(expression: string, timeZone: string, yearMin: number): Problem {
  const problem = findDialectProblem(expression, timeZone) ?? findSyntaxProblem(expression, timeZone, yearMin)
  return problem === undefined ? undefined : `the cron expression '${expression}' ${problem}`
}

function findSyntaxProblem(expression: string, timeZone: string, yearMin: number): Problem {
  const text = expression.trim()
  if (nickname.test(text)) return undefined
  if (text.startsWith('@')) {
    return 'is not supported. Use @hourly, @daily, @weekly, @monthly, @yearly or five fields'
  }

  const parts: string[] = text.match(/\S+/g) ?? []
  const fieldCountMax = timeZone === 'UTC' ? allFields.length : standardFieldCount
  if (parts.length < standardFieldCount || parts.length > fieldCountMax) {
    return `must have 5 fields: minute, hour, day, month and weekday (got ${parts.length})`
  }
  if (parts.length === standardFieldCount) parts.unshift('0')

  const ranges = new Map<Field, readonly Range[]>()
  for (const [index, part] of parts.entries()) {
    const field = allFields[index] as Field
    const fieldRanges = parseField(part.toUpperCase(), field)
    if (fieldRanges === null) {
      return `has the invalid ${field.name} '${part}'. Use values from ${field.min} to ${field.max}, ranges such as 1-5, or steps such as */5`
    }
    ranges.set(field, fieldRanges)
  }

  if (ranges.get(year)?.every(({ to }) => to < yearMin)) return 'has no time in the future'

  // The weekday is an alternative to the day, unless it matches everything or starts with a plus.
  const needsDay = /^([*?]($|,)|\+)/.test(parts[allFields.indexOf(weekday)] as string)
  return needsDay && !hasDate(ranges) ? 'names a day that none of its months has' : undefined
}

function hasDate(ranges: ReadonlyMap<Field, readonly Range[]>): boolean {
  const mayBeLeapYear = ranges.get(year)?.some(({ from, to }) => from < to || from % 4 === 0) ?? true
  const matches = (value: number, { from, to, step }: Range): boolean =>
    value >= from && value <= to && (value - from) % step === 0

  return monthLengths.some((commonLength, index) => {
    const length = monthNames[index] === 'FEB' && mayBeLeapYear ? commonLength + 1 : commonLength
    const isNamed = ranges.get(month)?.some((range) => matches(index + 1, range))
    return isNamed && ranges.get(day)?.some(({ from }) => from <= length)
  })
}

/** Returns `null` if the field is invalid. */
function parseField(text: string, field: Field): readonly Range[] | null {
  const list = field === weekday ? text.replace(/^\+/, '') : text
  const ranges = list.split(',').map((item) => parseItem(removeModifier(item, field), field))
  return ranges.every((range) => range !== null) ? ranges : null
}

/** Reduces items such as `15W` and `FRI#2` to plain ones. The last day of a month counts as a day that all have. */
function removeModifier(item: string, field: Field): string {
  if (field === day) return item.replace(/^LW?$/, '28').replace(/^(\d+)W$/, '$1')
  if (field !== weekday) return item

  // Sunday is both 0 and 7, and at the end of a range, it is 7.
  return item.replace(/(?<=\w)(#0*[1-5]|#L|L)$/, '').replace(/(?<!SUN)-SUN/, '-7')
}

function parseItem(item: string, field: Field): Range | null {
  const match = itemSyntax.exec(item)
  if (match === null) return null

  const [, wildcard, first = '', last, stepText] = match
  const from = wildcard === undefined ? parseValue(first, field) : field.min
  const to = wildcard === undefined ? parseValue(last ?? first, field) : field.max
  const step = Number(stepText ?? 1)

  const isSingleValue = wildcard === undefined && last === undefined
  const stepMax = field === weekday ? weekdayNames.length : field.max - field.min + 1
  const isValidStep = stepText === undefined || (!isSingleValue && step >= 1 && step <= stepMax)
  const isValidRange = field.min <= from && from <= to && to <= field.max
  return isValidStep && isValidRange ? { from, to, step } : null
}

/** Returns NaN if the text is neither a number nor one of the field's names. */
function parseValue(text: string, { min, valueNames = [] }: Field): number {
  if (/^\d+$/.test(text)) return Number(text)
  return valueNames.includes(text) ? min + valueNames.indexOf(text) : Number.NaN
}
