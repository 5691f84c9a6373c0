// Describes why a run takes place, for its command, request or handler.

import { stripVTControlCharacters } from 'node:util'
import type { DescribedCause } from '@quorate/client'
import type { AttemptInput } from '../machine/state.ts'

const events = {
  success: 'has succeeded',
  failure: 'has failed',
  broken: 'has started to fail',
  recovered: 'has recovered',
  overdue: 'is overdue',
}

/** @param pageUrl URL of the web page; `null` if there is none */
export function describeCause(
  { cause, dueMs, attempt }: AttemptInput,
  pageUrl: string | null,
): DescribedCause {
  if (cause.type !== 'job') return cause
  const { job, on, run, node } = cause
  const message = clean(cause.message)
  const output = clean(cause.output)
  const host = cause.host && clean(cause.host)
  const address = ['jobs', encodeURIComponent(job), ...(run === null ? [] : [run])].join('/')
  const link = pageUrl && `${pageUrl.replace(/\/$/, '')}/#/${address}`
  const ids = [node !== null && `node ${node}`, run !== null && `run ${run}`].filter(Boolean).join(', ')
  const lines = [
    `The job ${job} ${events[on]}${host ? ` on ${host}` : ''}${ids && ` (${ids})`}${message && `: ${message}`}`,
    // A retry can arrive hours late, and after the alert of a later event.
    attempt > 1 && `This happened at ${new Date(dueMs).toISOString().replace(/\.\d+/, '')}.`,
    output.trim() && `\`\`\`\n${output.trimEnd()}\n\`\`\``,
    link,
  ]
  return { ...cause, message, output, host, link, text: lines.filter(Boolean).join('\n') }
}

/**
 * Removes colours and control characters, except line breaks and tabs. No environment variable can contain a
 * NUL. Also removes the halves of characters that were cut, for which strict parsers reject the whole JSON.
 */
const clean = (text: string): string => stripVTControlCharacters(text).replace(/[^\P{Cc}\n\t]|\p{Cs}/gu, '')
