// Summarizes a log record in one readable line, such as `put app/size = 10 by ann`.
//
// The common commands of the built-in services have dedicated formatters, and every other record simply lists
// its fields. A formatter cannot trust the shape of its input, because nodes truncate long inputs and a
// rejected input can be anything. The helpers therefore accept `unknown` and return an empty string for
// missing parts.

import type { LogRecord } from '@quorate/client'
import { formatDuration } from '../../shared/format.ts'
import { untag } from '../../shared/plain-values.ts'
import { formatHex, isBinary } from '../keys/binary.ts'

type Fields = Readonly<Partial<Record<string, unknown>>>

/** Receives the input's fields, and also the input itself for commands that do not take an object. */
type Formatter = (fields: Fields, input: unknown) => string

const textLengthMax = 60
const hexBytesMax = 8

/** `TextDecoder` substitutes this character for invalid UTF-8. */
const replacementCharacter = '\ufffd'

/** Formatters by `SERVICE NAME`, or by kind for membership changes and effects. */
const formatters = new Map<string, Formatter>(
  Object.entries({
    membership: formatMembership,
    effect: formatEffect,

    'store put': (input) => joinWords(formatPut(input), formatTtl(input), formatAuthor(input)),
    'store delete': (input) => joinWords(formatKey(input['key']), formatAuthor(input)),
    'store renew': (input) => joinWords(formatKey(input['key']), formatTtl(input), formatAuthor(input)),
    'store transact': (input) => joinWords(formatTransaction(input), formatAuthor(input)),
    'store deleteFirst': (input) => joinWords(formatRange(input['range']), formatAuthor(input)),
    'store grant': (input) => joinWords('lease', input['id'], formatTtl(input), formatAuthor(input)),
    'store keepAlive': (input) => joinWords('lease', input['id'], formatAuthor(input)),
    'store revoke': (input) => joinWords('lease', input['id'], formatAuthor(input)),
    'store import': (input) =>
      joinWords(labelled('keys of revision', input['revision']), formatAuthor(input)),

    'locks openSession': (input) => joinWords(formatSession(input['id']), formatTtl(input)),
    'locks acquire': formatAcquire,
    'locks keepAlive': (sessions) => Object.values(sessions).map(formatSession).join(', '),
    'locks closeSession': (_, session) => formatSession(session),
    'locks release': formatRequest,
    'locks giveUp': formatRequest,
    'locks proclaim': (input) => joinWords(input['value'], 'for', formatRequest(input)),
    'locks setValue': ({ lock, name, value }) => joinWords(name, labelled('=', value), labelled('on', lock)),
    'locks forceRelease': (input) => joinWords(input['lock'], formatAuthor(input)),

    'jobs put': formatJob,
    'jobs run': formatJob,
    'jobs remove': formatJob,
    'jobs setPaused': (input) =>
      joinWords(input['name'], input['isPaused'] ? 'paused' : 'resumed', formatAuthor(input)),
    'jobs stopRun': (input) => joinWords(input['run'], formatAuthor(input)),
    'jobs report': formatJobReport,
  } satisfies Record<string, Formatter>),
)

type EntryRecord = Omit<LogRecord, 'index' | 'place' | 'timeMs' | 'node'>

/** Returns the record's name, followed by its details. */
export function formatEntryLine(record: EntryRecord): string {
  return record.name + formatEntryDetails(record)
}

/**
 * Returns what follows the record's name, with a leading space unless it is empty. If the record was rejected
 * or failed, it ends with the reason.
 */
export function formatEntryDetails(record: EntryRecord): string {
  const { kind, service, name, outcome } = record
  const input = untag(record.input)
  const { code, message } = asFields(untag(record.detail))

  const formatterKey = kind === 'membership' || kind === 'effect' ? kind : `${service} ${name}`
  const summary = formatters.get(formatterKey)?.(asFields(input), input)
  const description = summary || flatten(input)

  let line = description === '' ? '' : ` ${description}`
  if (outcome !== 'done') line += ` (${outcome}: ${code ?? message})`
  return line.replace(/\s+/g, ' ')
}

function asFields(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {}
}

function asList(value: unknown): Fields[] {
  return Array.isArray(value) ? value.map(asFields) : []
}

/** Flattens the words and joins them with spaces, skipping any that are falsy. */
function joinWords(...words: readonly unknown[]): string {
  return words
    .filter(Boolean)
    .map((word) => flatten(word))
    .join(' ')
}

/** Lists the values in an input, as in `pool=lab range.first=1`. Null and empty values are omitted. */
function flatten(value: unknown, path = ''): string {
  if (value === null || value === undefined || value === '') return ''

  if (typeof value === 'object' && !Array.isArray(value)) {
    const prefix = path === '' ? '' : `${path}.`
    const fields = Object.entries(value).map(([name, field]) => flatten(field, prefix + name))
    return joinWords(...fields)
  }

  const text = Array.isArray(value) ? value.map((item) => flatten(item)).join(', ') : `${value}`
  return path && text ? `${path}=${text}` : text
}

/** Puts a label in front of a value, unless the value is empty. */
function labelled(label: string, value: unknown): string {
  const text = flatten(value)
  return text === '' ? '' : `${label} ${text}`
}

function formatAuthor({ by, caller }: Fields): string {
  const name = by ?? asFields(caller)['name']
  return name === 'anybody' ? '' : labelled('by', name)
}

function formatTtl({ ttlMs }: Fields): string {
  return typeof ttlMs === 'number' ? `for ${formatDuration(ttlMs)}` : ''
}

function formatMembership({ joined, left, members }: Fields): string {
  const listIds = (nodes: unknown): unknown[] => asList(nodes).map(({ nodeid }) => nodeid)
  const parts = [
    labelled('joined:', listIds(joined)),
    labelled('left:', listIds(left)),
    labelled('members:', listIds(members)),
  ]
  return parts.filter(Boolean).join('; ')
}

/** An effect's record holds a pair: the effect's input and its outcome. */
function formatEffect({ 0: input, 1: outcome }: Fields): string {
  const { run, job } = asFields(input)
  const subject = run && job ? joinWords('run', run, 'of', job) : flatten(input)

  const { status, result } = asFields(outcome)
  const hasFailed = asFields(result)['ok'] === false
  return joinWords(subject, labelled('→', hasFailed ? 'failed' : status))
}

/** The store represents a key as a string with one character per byte. */
function formatKey(key: unknown): string {
  const bytes = Uint8Array.from(flatten(key), (character) => character.charCodeAt(0))
  return new TextDecoder().decode(bytes)
}

/** Previews a stored value, whose bytes `untag` has turned into a string of the form `0x…`. */
function formatValue(value: unknown): string {
  const encoded = flatten(value)
  if (!encoded.startsWith('0x')) return encoded

  const bytes = Uint8Array.from(encoded.match(/[\da-f]{2}/g) ?? [], (hex) => Number.parseInt(hex, 16))
  const text = new TextDecoder().decode(bytes)
  if (text === '') return '""'

  const preview = text.slice(0, textLengthMax)
  const isText = !preview.includes(replacementCharacter) && !isBinary({ value: preview })
  if (!isText) return formatHex(bytes, hexBytesMax)
  return preview === text ? text : `${preview}…`
}

function formatPut({ key, value }: Fields): string {
  return joinWords(formatKey(key), labelled('=', formatValue(value)))
}

function formatRange(range: unknown): string {
  const { from, below } = asFields(range)
  const isSingleKey = below === `${flatten(from)}\0`
  return isSingleKey ? formatKey(from) : `${formatKey(from)}…`
}

/** Formats the first branch that has any operations. */
function formatTransaction({ comparisons, success, failure }: Fields): string {
  const branch = asList(success).length > 0 ? success : failure
  const operations = asList(branch).map(formatOperation).filter(Boolean)
  const isConditional = asList(comparisons).length > 0
  return joinWords(operations.join(', '), isConditional && '(conditional)')
}

function formatOperation(operation: Fields): string {
  const { type, range } = operation
  if (!type) return ''
  if (type === 'transaction') return formatTransaction(operation)
  if (type === 'put') return `put ${formatPut(operation)}`

  const verb = type === 'range' ? 'get' : type
  return joinWords(verb, formatRange(range))
}

/** Clients choose long random IDs, whose first digits are enough to tell sessions apart. */
function formatSession(id: unknown): string {
  return flatten(id).replace(/([\da-f]{4})[\da-f-]{12,}$/, '$1…')
}

function formatAcquire({ wants, session }: Fields): string {
  const locks = asList(wants).map(({ lock, mode }) => {
    const modeSuffix = mode && mode !== 'exclusive' ? `(${flatten(mode)})` : ''
    return joinWords(lock, modeSuffix)
  })
  return joinWords(locks, labelled('by', formatSession(session)))
}

function formatRequest({ id, session }: Fields): string {
  return joinWords(labelled('request', id), labelled('of', formatSession(session)))
}

function formatJob(input: Fields): string {
  return joinWords(input['name'], formatAuthor(input))
}

function formatJobReport({ begun, output }: Fields): string {
  const startedRuns = asList(begun).map(({ run }) => run)
  const runsWithOutput = asList(output).map(({ run }) => run)
  return joinWords(labelled('start of run', startedRuns), labelled('output of run', runsWithOutput))
}
