// Summarizes a log record in one readable line, such as `put app/size = 10 by ann`.
//
// The common commands of the built-in services have dedicated formatters, and every other record simply lists
// its fields. A formatter cannot trust the shape of its input, because nodes truncate long inputs and a
// rejected input can be anything. The helpers therefore accept `unknown` and return an empty string for
// missing parts.

import { formatDuration } from '@quorate/util'
import type { LogRecord } from '../types.ts'
import { untag } from './plain-values.ts'
import { decodeStoreValues, formatHex, hasControlCharacters, storePart } from './store-values.ts'

type Fields = Readonly<Partial<Record<string, unknown>>>

/** Receives the input's fields, and also the input itself for commands that do not take an object. */
type Formatter = (fields: Fields, input: unknown) => string

const textLengthMax = 60
const hexBytesMax = 8

/** The services that also name the caller in their inputs, which covers commands that a node submits itself. */
const builtInServices: ReadonlySet<string | null> = new Set(['locks', storePart, 'jobs'])

/** Formatters by `SERVICE NAME`, or by kind for membership changes and effects. */
const formatters = new Map<string, Formatter>(
  Object.entries({
    membership: formatMembership,
    effect: formatEffect,

    'store put': (input) => joinWords(formatPut(input), formatTtl(input)),
    'store delete': (input) => flatten(input['key']),
    'store renew': (input) => joinWords(input['key'], formatTtl(input)),
    'store transact': formatTransaction,
    'store deleteFirst': (input) => formatRange(input['range']),
    'store grant': (input) => joinWords('lease', input['id'], formatTtl(input)),
    'store keepAlive': (input) => joinWords('lease', input['id']),
    'store revoke': (input) => joinWords('lease', input['id']),
    'store import': (input) => labelled('keys of revision', input['revision']),

    'locks openSession': (input) => joinWords(formatSession(input['id']), formatTtl(input)),
    'locks acquire': formatAcquire,
    'locks keepAlive': (sessions) => Object.values(sessions).map(formatSession).join(', '),
    'locks closeSession': (_, session) => formatSession(session),
    'locks release': formatRequest,
    'locks giveUp': formatRequest,
    'locks proclaim': (input) => joinWords(input['value'], 'for', formatRequest(input)),
    'locks setValue': ({ lock, name, value }) => joinWords(name, labelled('=', value), labelled('on', lock)),
    'locks forceRelease': ({ lock }) => flatten(lock),
    'locks forceReleaseByToken': ({ lock, token }) => joinWords(lock, labelled('token', token)),

    'jobs put': formatJob,
    'jobs run': formatJob,
    'jobs remove': formatJob,
    'jobs setPaused': (input) => joinWords(input['name'], input['isPaused'] ? 'paused' : 'resumed'),
    'jobs stopRun': (input) => flatten(input['run']),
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
  const input = toReadable(service, record.input)
  const { code, message } = asFields(untag(record.detail))

  const formatterKey = kind === 'membership' || kind === 'effect' ? kind : `${service} ${name}`
  const summary = formatters.get(formatterKey)?.(asFields(input), input)
  const description = joinWords(summary || flatten(input), labelled('by', findAuthor(record)))

  let line = description === '' ? '' : ` ${description}`
  if (outcome !== 'done') line += ` (${outcome}: ${code ?? message})`
  return line.replace(/\s+/g, ' ')
}

/** Converts a tagged value of a service, such as an input or a part of its state, to plain JSON for display. */
export function toReadable(service: string | null, value: unknown): unknown {
  return untag(service === storePart ? decodeStoreValues(value) : value)
}

/** Returns the name of the identity that submitted a command, or `null` if it is unknown or anonymous. */
export function findAuthor({ caller, service, input }: EntryRecord): string | null {
  const fields = builtInServices.has(service) ? asFields(input) : {}
  const name = caller ?? fields['by'] ?? asFields(fields['caller'])['name']
  return typeof name === 'string' && name !== 'anybody' ? name : null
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

/** Previews a stored value. `toReadable` has turned it into text or, if it is binary, into `0x…`. */
function formatValue(value: unknown): string {
  const text = flatten(value)
  if (value === '') return '""'
  if (hasControlCharacters(text)) return formatHex(new TextEncoder().encode(text), hexBytesMax)

  return text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text
}

function formatPut({ key, value }: Fields): string {
  return joinWords(key, labelled('=', formatValue(value)))
}

function formatRange(range: unknown): string {
  const { from, below } = asFields(range)
  const isSingleKey = below === `${flatten(from)}\0`
  return isSingleKey ? flatten(from) : `${flatten(from)}…`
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
  return joinWords(locks, labelled('for', formatSession(session)))
}

function formatRequest({ id, session }: Fields): string {
  return joinWords(labelled('request', id), labelled('of', formatSession(session)))
}

function formatJob(input: Fields): string {
  return flatten(input['name'])
}

function formatJobReport({ begun, output }: Fields): string {
  const startedRuns = asList(begun).map(({ run }) => run)
  const runsWithOutput = asList(output).map(({ run }) => run)
  return joinWords(labelled('start of run', startedRuns), labelled('output of run', runsWithOutput))
}
