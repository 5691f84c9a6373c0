// Converts between a job's spec and the text fields of the job editor.
//
// Each field edits the value at one path in the spec, such as `command` or `request.url`. Only the fields
// that the user edited are parsed and written back, so all other values stay exactly as they were.

import type { JobSpec } from '@quorate/client'
import { isoLocale } from '../../shared/format.ts'

/** The text that the user typed into each edited field, by path. */
export type FieldValues = Readonly<Record<string, string>>

/** The spec properties of each kind of schedule. `hand` means that the job only starts manually. */
const scheduleProperties = {
  every: ['every'],
  cron: ['cron', 'timeZone'],
  at: ['at'],
  after: ['after', 'on'],
  hand: [],
} as const

/** The spec properties that belong to each kind of work. */
const workProperties = {
  command: ['command', 'user', 'directory', 'env', 'envFiles', 'limits'],
  request: ['request', 'user'],
  handler: ['handler', 'input'],
} as const

export type ScheduleKind = keyof typeof scheduleProperties
export type WorkKind = keyof typeof workProperties

type Properties = Readonly<Record<string, unknown>>

export function findScheduleKind(spec: JobSpec): ScheduleKind {
  const kinds = ['every', 'cron', 'at', 'after'] as const
  return kinds.find((kind) => spec[kind] !== undefined) ?? 'hand'
}

export function findWorkKind(spec: JobSpec): WorkKind {
  if (spec.request !== undefined) return 'request'
  if (spec.handler !== undefined) return 'handler'
  return 'command'
}

interface Codec {
  format(value: never): string

  /** @throws {Error} if the text is invalid */
  parse(text: string): unknown
}

const stringCodec: Codec = { format: (value) => `${value}`, parse: (text) => text }
const numberCodec: Codec = { format: (value) => `${value}`, parse: Number }

/** Local times in the format of `<input type="datetime-local">`. */
const localTimeCodec: Codec = {
  format: (value) => new Date(value).toLocaleString(isoLocale).replace(' ', 'T'),
  parse: (text) => new Date(text).toISOString(),
}

const jsonCodec: Codec = {
  format: (value) => JSON.stringify(value, null, 2),
  parse: (text) => JSON.parse(text),
}

/** Creates a codec for a map of strings, written as one name and value per line. */
function createPairsCodec(separator: string): Codec {
  return {
    format(pairs) {
      const lines = Object.entries<string>(pairs).map(
        ([name, value]) => name + separator + quoteIfNeeded(value),
      )
      return lines.join('\n')
    },
    parse(text) {
      const lines = text.split('\n').filter((line) => line.trim() !== '')
      return Object.fromEntries(lines.map((line) => parsePair(line, separator)))
    },
  }
}

/** A value with line breaks, surrounding whitespace or a leading quote is written as a JSON string. */
function quoteIfNeeded(value: string): string {
  return /^["\s]|[\r\n]|\s$/.test(value) ? JSON.stringify(value) : value
}

function parsePair(line: string, separator: string): [name: string, value: string] {
  const nameLength = line.indexOf(separator.trim())
  if (nameLength < 1) throw new Error(`'${line}' must have the form NAME${separator}VALUE`)

  const name = line.slice(0, nameLength).trim()
  const value = line.slice(nameLength + 1).trim()
  return [name, value.startsWith('"') ? JSON.parse(value) : value]
}

const codecsByPath: Readonly<Record<string, Codec>> = {
  at: localTimeCodec,
  expires: localTimeCodec,
  env: createPairsCodec('='),
  envFiles: createPairsCodec('='),
  input: jsonCodec,
  retries: numberCodec,
  keepRuns: numberCodec,
  'request.headers': createPairsCodec(': '),
  'request.headerFiles': createPairsCodec(': '),
  'limits.memoryMb': numberCodec,
  'limits.nice': numberCodec,
}

function findCodec(path: string): Codec {
  return codecsByPath[path] ?? stringCodec
}

/** A path has at most two levels. */
function splitPath(path: string): { property: string; nested: string | undefined } {
  const [property = '', nested] = path.split('.')
  return { property, nested }
}

/** Returns the text for a field, which is empty if the spec has no value at `path`. */
export function formatSpecField(spec: JobSpec, path: string): string {
  const { property, nested } = splitPath(path)
  const outer = (spec as Properties)[property]
  const value = nested === undefined ? outer : (outer as Properties | undefined)?.[nested]

  return value === undefined ? '' : findCodec(path).format(value as never)
}

/**
 * Returns `base` with the user's edits applied. A blank field removes its value, and anything that belongs to
 * a different kind of schedule or work is left out.
 *
 * @throws {Error} if a field's text is invalid
 */
export function buildSpec(
  base: JobSpec,
  inputs: FieldValues,
  schedule: ScheduleKind,
  work: WorkKind,
): JobSpec {
  const excluded = listExcludedProperties(schedule, work)
  const isIncluded = ([path]: readonly [string, unknown]): boolean =>
    !excluded.includes(splitPath(path).property)

  const spec: Record<string, unknown> = Object.fromEntries(Object.entries(base).filter(isIncluded))
  for (const [path, text] of Object.entries(inputs).filter(isIncluded)) {
    const { property, nested } = splitPath(path)
    const value = text.trim() === '' ? undefined : findCodec(path).parse(text)

    if (nested === undefined) {
      spec[property] = value
    } else {
      spec[property] = { ...(spec[property] as Properties | undefined), [nested]: value }
    }
  }

  return withoutUnusedValues(spec, work)
}

/** Lists the properties that only the other kinds of schedule and work use. */
function listExcludedProperties(schedule: ScheduleKind, work: WorkKind): string[] {
  const selected: readonly string[] = [...scheduleProperties[schedule], ...workProperties[work]]
  const all = [...Object.values(scheduleProperties), ...Object.values(workProperties)].flat()
  return all.filter((property) => !selected.includes(property))
}

function withoutUnusedValues(spec: Properties, work: WorkKind): JobSpec {
  // The round trip through JSON drops undefined values at every level.
  const { request, limits, ...result } = JSON.parse(JSON.stringify(spec))

  // An HTTP request only needs a user in order to read its files.
  const readsFiles = (request?.urlFile ?? request?.headerFiles) !== undefined
  if (work === 'request' && !readsFiles) delete result.user

  if (hasProperties(request)) result.request = request
  if (hasProperties(limits)) result.limits = limits
  return result
}

function hasProperties(value: object | undefined): boolean {
  return Object.keys(value ?? {}).length > 0
}
