// Opens a node's log on stdout, either as human-readable text or as one JSON object per line. If stdout is
// the systemd journal, each line also carries its syslog priority.

import { type Logger, pino } from 'pino'
import { createLog, openOutput, serializers } from '../overload/log-limits.ts'
import { formatFor, plain } from './command-line/text.ts'
import { isJournal } from './host/journal.ts'

export type LogFormat = 'text' | 'json'

/** Turns one of pino's JSON lines into the line to write. */
type LineFormatter = (line: string) => string

/** Maps pino's levels to the priorities of syslog(3). */
const priorityByLevel: Readonly<Record<number, number>> = {
  60: 2, // fatal: LOG_CRIT
  50: 3, // error: LOG_ERR
  40: 4, // warn: LOG_WARNING
  30: 6, // info: LOG_INFO
}
const debugPriority = 7

/**
 * Fields that are left out of text in the journal. The journal records the time, process and host itself, and
 * an event's message already repeats its details.
 */
const fieldsOmittedInJournal = ['time', 'pid', 'hostname', 'reqId', 'event']

/** Opens the log. The format defaults to text for the journal or a terminal, and to JSON otherwise. */
export async function openLog(format?: LogFormat): Promise<Logger> {
  if (isJournal()) return createFormattedLog((line) => formatForJournal(line, format ?? 'text'))

  const isText = format === undefined ? process.stdout.isTTY : format === 'text'
  if (!isText) return createLog()

  return createFormattedLog(await loadTextFormatter())
}

function createFormattedLog(formatLine: LineFormatter): Logger {
  const output = openOutput()
  return pino({ serializers }, { write: (line) => void output.write(formatLine(line)) })
}

async function loadTextFormatter(): Promise<LineFormatter> {
  const { prettyFactory } = await import('pino-pretty')
  const prettify = prettyFactory({
    colorize: false,
    ignore: 'pid,hostname,reqId,audit,event',
    translateTime: 'SYS:HH:MM:ss',
  })

  // Log lines quote names and messages from clients, so they must be sanitized for a terminal.
  return (line) => formatFor(process.stdout, prettify(line))
}

/** Formats a line with the priority prefix that sd-daemon(3) describes. */
function formatForJournal(line: string, format: LogFormat): string {
  const { level, msg = '', ...fields } = JSON.parse(line)
  const priority = priorityByLevel[level] ?? debugPriority
  if (format === 'json') return `<${priority}>${line.trimEnd()}\n`

  for (const name of fieldsOmittedInJournal) delete fields[name]
  const text = Object.keys(fields).length === 0 ? msg : `${msg} ${JSON.stringify(fields)}`

  // Keep the text on one line, so that a client cannot forge a log entry.
  return `<${priority}>${plain(text.replaceAll('\n', ' '))}\n`
}
