// The log of a node: text for people, or one JSON object per line.

import { type Logger, pino } from 'pino'
import { createLog, openOutput } from '../overload/log-limits.ts'
import { formatFor, plain } from './command-line/text.ts'
import { isJournal } from './host/journal.ts'

export type LogFormat = 'text' | 'json'

/** @param format default: text in the journal and at a terminal, and otherwise JSON */
export async function openLog(format?: LogFormat): Promise<Logger> {
  const hasPriorities = isJournal()
  const isText = format === undefined ? hasPriorities || process.stdout.isTTY : format === 'text'
  if (!hasPriorities && !isText) return createLog()
  const formatLine = hasPriorities ? (line: string) => formatForJournal(line, isText) : await loadPretty()
  const output = openOutput()
  return pino({}, { write: (line) => void output.write(formatLine(line)) })
}

async function loadPretty(): Promise<(line: string) => string> {
  const { prettyFactory } = await import('pino-pretty')
  const ignore = 'pid,hostname,reqId,audit,event'
  const format = prettyFactory({ colorize: false, ignore, translateTime: 'SYS:HH:MM:ss' })
  // Lines quote the names and messages of clients.
  return (line) => formatFor(process.stdout, format(line))
}

/** The priorities of syslog(3), by pino's levels. */
const priorities: Readonly<Record<number, number>> = { 60: 2, 50: 3, 40: 4, 30: 6 }

/**
 * Prefixes a line with its priority, as in sd-daemon(3). Text is always one line, so that no client can forge
 * another. It omits what the journal records itself, and the facts that the message of an event repeats.
 */
function formatForJournal(line: string, isText: boolean): string {
  const {
    level,
    msg = '',
    time: _,
    pid: _pid,
    hostname: _host,
    reqId: _id,
    event: _event,
    ...facts
  } = JSON.parse(line)
  const text = Object.keys(facts).length === 0 ? msg : `${msg} ${JSON.stringify(facts)}`
  return `<${priorities[level] ?? 7}>${isText ? plain(text.replaceAll('\n', ' ')) : line.trimEnd()}\n`
}
