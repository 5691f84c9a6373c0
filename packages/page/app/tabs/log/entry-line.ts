// One readable line for each record of the log, such as `put app/size = 10 by ann`.

import type { LogRecord } from '@quorate/client'
import { duration } from '../../shared/format.ts'
import { untag } from '../../shared/plain-values.ts'
import { formatHex, isBinary } from '../keys/binary.ts'

/**
 * Returns a line that starts with the record's name. It ends with the reason if the record was rejected or
 * has failed.
 */
export function formatEntryLine({
  kind,
  service,
  name,
  input,
  outcome,
  detail,
}: Omit<LogRecord, 'index' | 'place' | 'timeMs' | 'node'>): string {
  const given = untag(input)
  const format = formats.get(kind === 'membership' || kind === 'effect' ? kind : `${service} ${name}`)
  const { code, message } = read(untag(detail))
  const line = join(name, format?.(read(given), given) || flatten(given))
  return (outcome === 'done' ? line : `${line} (${outcome}: ${code ?? message})`).replace(/\s+/g, ' ')
}

/** The node shortens long inputs, and a rejected input can have any shape. So each field may be missing. */
type Fields = Readonly<Partial<Record<string, unknown>>>

const read = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {}
const list = (value: unknown): Fields[] => (Array.isArray(value) ? value.map(read) : [])
const join = (...words: readonly unknown[]): string => words.filter(Boolean).map(show).join(' ')
const show = (value: unknown): string => flatten(value)

/** Lists the values in an input, as in `pool=lab range.first=1`. Omits those that are null or empty. */
function flatten(value: unknown, path = ''): string {
  if (value === null || value === undefined || value === '') return ''
  if (typeof value === 'object' && !Array.isArray(value)) {
    return join(
      ...Object.entries(value).map(([name, part]) => flatten(part, path ? `${path}.${name}` : name)),
    )
  }
  const text = Array.isArray(value) ? value.map(show).join(', ') : `${value}`
  return path && text ? `${path}=${text}` : text
}

const label = (word: string, value: unknown): string => (show(value) ? `${word} ${show(value)}` : '')
const showAuthor = ({ by, caller }: Fields, name = by ?? read(caller)['name']): string =>
  name === 'anybody' ? '' : label('by', name)
const showTtl = (ms: unknown): string => (typeof ms === 'number' ? `for ${duration(ms)}` : '')
const showNodes = (members: unknown): unknown[] => list(members).map(({ nodeid }) => nodeid)

/** The store's keys have one character for each byte. */
const showKey = (key: unknown): string =>
  new TextDecoder().decode(Uint8Array.from(show(key), (byte) => byte.charCodeAt(0)))

const valueLengthMax = 60

/** @param value bytes, as `untag` returns them */
function showValue(value: unknown): string {
  if (!show(value).startsWith('0x')) return show(value)
  const bytes = Uint8Array.from(show(value).match(/[\da-f]{2}/g) ?? [], (hex) => Number.parseInt(hex, 16))
  const text = new TextDecoder().decode(bytes)
  const start = text.slice(0, valueLengthMax)
  if (start.includes('\ufffd') || isBinary({ value: start })) return formatHex(bytes, 8)
  return start === text ? text || '""' : `${start}…`
}

const showPut = ({ key, value }: Fields): string => join(showKey(key), label('=', showValue(value)))

function showRange(range: unknown): string {
  const { from, below } = read(range)
  return showKey(from) + (below === `${show(from)}\0` ? '' : '…')
}

/** Shows the first branch that has operations. */
function showTransaction({ comparisons, success, failure }: Fields): string {
  const operations = list(list(success).length > 0 ? success : failure).map((each) => {
    const { type, range } = each
    if (type === 'transaction') return showTransaction(each)
    return type === 'put'
      ? `put ${showPut(each)}`
      : join(type === 'range' ? 'get' : type, type && showRange(range))
  })
  return join(operations.filter(Boolean).join(', '), list(comparisons).length > 0 && '(conditional)')
}

/** Clients choose long random ids. Their first digits tell sessions apart. */
const showSession = (id: unknown): string => show(id).replace(/([\da-f]{4})[\da-f-]{12,}$/, '$1…')
const showRequest = ({ id, session }: Fields): string =>
  join(label('request', id), label('of', showSession(session)))
const showJob = (input: Fields): string => join(input['name'], showAuthor(input))

/** @param whole the input itself, for commands that take no object */
type Format = (input: Fields, whole: unknown) => string

/** By service and name, or by kind. All other records show their fields. */
const formats = new Map<string, Format>(
  Object.entries({
    membership: ({ joined, left, members }) =>
      [
        label('joined:', showNodes(joined)),
        label('left:', showNodes(left)),
        label('members:', showNodes(members)),
      ]
        .filter(Boolean)
        .join('; '),
    effect({ 0: input, 1: outcome }) {
      const { run, job } = read(input)
      const { status, result } = read(outcome)
      const subject = run && job ? join('run', run, 'of', job) : show(input)
      return join(subject, label('→', read(result)['ok'] === false ? 'failed' : status))
    },
    'store put': (input) => join(showPut(input), showTtl(input['ttlMs']), showAuthor(input)),
    'store delete': (input) => join(showKey(input['key']), showAuthor(input)),
    'store renew': (input) => join(showKey(input['key']), showTtl(input['ttlMs']), showAuthor(input)),
    'store transact': (input) => join(showTransaction(input), showAuthor(input)),
    'store deleteFirst': (input) => join(showRange(input['range']), showAuthor(input)),
    'store grant': (input) => join('lease', input['id'], showTtl(input['ttlMs']), showAuthor(input)),
    'store keepAlive': (input) => join('lease', input['id'], showAuthor(input)),
    'store revoke': (input) => join('lease', input['id'], showAuthor(input)),
    'store import': (input) => join(label('keys of revision', input['revision']), showAuthor(input)),
    'locks openSession': ({ id, ttlMs }) => join(showSession(id), showTtl(ttlMs)),
    'locks acquire': ({ wants, session }) =>
      join(
        list(wants).map(({ lock, mode }) => join(lock, mode !== 'exclusive' && mode && `(${show(mode)})`)),
        label('by', showSession(session)),
      ),
    'locks keepAlive': (sessions) => Object.values(sessions).map(showSession).join(', '),
    'locks closeSession': (_, session) => showSession(session),
    'locks release': showRequest,
    'locks giveUp': showRequest,
    'locks proclaim': (input) => join(input['value'], 'for', showRequest(input)),
    'locks setValue': ({ lock, name, value }) => join(name, label('=', value), label('on', lock)),
    'locks forceRelease': (input) => join(input['lock'], showAuthor(input)),
    'jobs put': showJob,
    'jobs run': showJob,
    'jobs remove': showJob,
    'jobs setPaused': (input) =>
      join(input['name'], input['isPaused'] ? 'paused' : 'resumed', showAuthor(input)),
    'jobs stopRun': (input) => join(input['run'], showAuthor(input)),
    'jobs report': ({ begun, output }) =>
      join(
        label(
          'start of run',
          list(begun).map(({ run }) => run),
        ),
        label(
          'output of run',
          list(output).map(({ run }) => run),
        ),
      ),
  } satisfies Record<string, Format>),
)
