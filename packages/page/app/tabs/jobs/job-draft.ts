// The fields of the job editor. Each edits one value of the spec as text. Values that the user has not edited
// stay exactly as they are.

import type { JobSpec } from '@quorate/client'

/** Strings that the user has typed. Each key is the place of a value in the spec, such as `request.url`. */
export type FieldValues = Readonly<Record<string, string>>

/** For each kind of schedule, the names of its values in the spec. */
const schedules = {
  every: ['every'],
  cron: ['cron', 'timeZone'],
  at: ['at'],
  after: ['after', 'on'],
  hand: [],
} as const

/** For each kind of work, the names of its values in the spec. */
const works = {
  command: ['command', 'user', 'directory', 'env', 'envFiles', 'limits'],
  request: ['request', 'user'],
  handler: ['handler', 'input'],
} as const

export type Schedule = keyof typeof schedules
export type WorkKind = keyof typeof works

export const scheduleOf = (spec: JobSpec): Schedule =>
  (['every', 'cron', 'at', 'after'] as const).find((name) => spec[name] !== undefined) ?? 'hand'

export const workOf = (spec: JobSpec): WorkKind =>
  (['request', 'handler'] as const).find((name) => spec[name] !== undefined) ?? 'command'

interface Codec {
  textOf(value: never): string
  /** @throws {Error} the text is not valid */
  valueOf(text: string): unknown
}

const plain: Codec = { textOf: (value) => `${value}`, valueOf: (text) => text }
const count: Codec = { textOf: (value) => `${value}`, valueOf: Number }

/**
 * Writes times for `<input type="datetime-local">`: in the Swedish format, but with a `T` instead of the
 * space.
 */
const localTime: Codec = {
  textOf: (value) => new Date(value).toLocaleString('sv').replace(' ', 'T'),
  valueOf: (text) => new Date(text).toISOString(),
}

const json: Codec = { textOf: (value) => JSON.stringify(value, null, 2), valueOf: (text) => JSON.parse(text) }

/**
 * Names and values, one pair per line. Values with line breaks or outer spaces are written as JSON strings.
 */
const pairs = (separator: string): Codec => ({
  textOf: (value) =>
    Object.entries<string>(value)
      .map(
        ([name, text]) =>
          `${name}${separator}${/^["\s]|[\r\n]|\s$/.test(text) ? JSON.stringify(text) : text}`,
      )
      .join('\n'),
  valueOf: (text) =>
    Object.fromEntries(
      text
        .split('\n')
        .filter((line) => line.trim() !== '')
        .map((line) => {
          const end = line.indexOf(separator.trim())
          if (end < 1) throw new Error(`'${line}' must have the form NAME${separator}VALUE`)
          const value = line.slice(end + 1).trim()
          return [line.slice(0, end).trim(), value.startsWith('"') ? JSON.parse(value) : value]
        }),
    ),
})

const codecs: Readonly<Record<string, Codec>> = {
  at: localTime,
  expires: localTime,
  env: pairs('='),
  envFiles: pairs('='),
  input: json,
  retries: count,
  keepRuns: count,
  'request.headers': pairs(': '),
  'request.headerFiles': pairs(': '),
  'limits.memoryMb': count,
  'limits.nice': count,
}

type Values = Readonly<Record<string, unknown>>

const parts = (place: string): readonly [string, string | undefined] => {
  const [name, inner] = place.split('.')
  return [name as string, inner]
}

/** Returns the text of a field; empty if the spec has no such value. */
export function textOf(spec: JobSpec, place: string): string {
  const [name, inner] = parts(place)
  const outer = (spec as Values)[name]
  const value = inner === undefined ? outer : (outer as Values | undefined)?.[inner]
  return value === undefined ? '' : (codecs[place] ?? plain).textOf(value as never)
}

/**
 * Returns the spec with the user's changes. Values and strings of other schedules and other kinds of work are
 * left out.
 *
 * @throws {Error} the text of a field is not valid
 */
export function edited(base: JobSpec, inputs: FieldValues, schedule: Schedule, work: WorkKind): JobSpec {
  const others = [...Object.entries(schedules), ...Object.entries(works)]
    .filter(([name]) => name !== schedule && name !== work)
    .flatMap(([, names]): readonly string[] => names)
    .filter((name) => !works[work].some((own) => own === name))
  const isShown = ([place]: readonly [string, unknown]): boolean => !others.includes(parts(place)[0])
  const spec: Record<string, unknown> = Object.fromEntries(Object.entries(base).filter(isShown))
  for (const [place, text] of Object.entries(inputs).filter(isShown)) {
    const [name, inner] = parts(place)
    const value = text.trim() === '' ? undefined : (codecs[place] ?? plain).valueOf(text)
    spec[name] = inner === undefined ? value : { ...(spec[name] as Values | undefined), [inner]: value }
  }
  // JSON leaves out what is undefined.
  const { request, limits, ...rest } = JSON.parse(JSON.stringify(spec))
  const isEmpty = (values: object | undefined): boolean => Object.keys(values ?? {}).length === 0
  // A request has a user only to read its files.
  if (work === 'request' && (request?.urlFile ?? request?.headerFiles) === undefined) delete rest.user
  return { ...rest, ...(!isEmpty(request) && { request }), ...(!isEmpty(limits) && { limits }) }
}
