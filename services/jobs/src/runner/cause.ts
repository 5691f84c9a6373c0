// Tells a command, request or handler why its run was started. If the cause is another job's event, this
// includes a ready-made alert text.

import { stripVTControlCharacters } from 'node:util'
import type { DescribedCause } from '@quorate/client'
import { presentMessage } from '../machine/losses.ts'
import type { AttemptInput, JobCause } from '../machine/state.ts'

const eventPhrases = {
  success: 'has succeeded',
  failure: 'has failed',
  broken: 'has started to fail',
  recovered: 'has recovered',
  overdue: 'is overdue',
}

/** Matches control characters other than newline and tab, and unpaired surrogates. */
const unsafeCharacters = /[^\P{Cc}\n\t]|\p{Cs}/gu

const codeFence = '```'

/**
 * Returns the cause of an attempt. Another job's event is sanitized, and gets a link and an alert text.
 *
 * @param pageUrl URL of the web page, or `null` if there is none
 */
export function describeCause(input: AttemptInput, pageUrl: string | null): DescribedCause {
  const { cause } = input
  if (cause.type !== 'job') return cause

  const sanitized: JobCause = {
    ...cause,
    message: sanitize(presentMessage(cause.message)),
    output: sanitize(cause.output),
    host: cause.host && sanitize(cause.host),
  }
  const link = pageUrl && formatLink(pageUrl, cause)

  return { ...sanitized, link, text: formatAlert(sanitized, input, link) }
}

/** Returns a link to the run that caused the event, or to the job if no run did. */
function formatLink(pageUrl: string, { job, run }: JobCause): string {
  const baseUrl = pageUrl.replace(/\/$/, '')
  const jobUrl = `${baseUrl}/#/jobs/${encodeURIComponent(job)}`
  return run === null ? jobUrl : `${jobUrl}/${run}`
}

function formatAlert(cause: JobCause, { attempt, dueMs }: AttemptInput, link: string | null): string {
  const lines = [formatHeadline(cause)]

  // A retry can arrive hours late, even after the alert for a later event.
  if (attempt > 1) {
    const timeInWholeSeconds = new Date(dueMs).toISOString().replace(/\.\d+/, '')
    lines.push(`This happened at ${timeInWholeSeconds}.`)
  }

  const output = cause.output.trimEnd()
  if (output !== '') lines.push(codeFence, output, codeFence)
  if (link) lines.push(link)

  return lines.join('\n')
}

/** Returns a line such as `The job backup has failed on db2 (node 2, run 17): Exit code 1`. */
function formatHeadline({ job, on, host, node, run, message }: JobCause): string {
  const ids: string[] = []
  if (node !== null) ids.push(`node ${node}`)
  if (run !== null) ids.push(`run ${run}`)

  let headline = `The job ${job} ${eventPhrases[on]}`
  if (host) headline += ` on ${host}`
  if (ids.length > 0) headline += ` (${ids.join(', ')})`
  if (message) headline += `: ${message}`
  return headline
}

/**
 * Removes terminal colours and unsafe characters. An environment variable cannot contain a NUL, and strict
 * parsers reject a whole JSON document if truncation has left half of a surrogate pair in it.
 */
function sanitize(text: string): string {
  return stripVTControlCharacters(text).replace(unsafeCharacters, '')
}
