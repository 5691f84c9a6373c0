// Sends the HTTP request of a job. `fetch` is unsuitable, because it gives up after five minutes without a
// response.

import { once } from 'node:events'
import http, { type ClientRequest, type IncomingMessage } from 'node:http'
import https from 'node:https'
import type { JobRequest } from '@quorate/client'
import { reasonOf } from '@quorate/client/base'
import { systemTrust } from '@quorate/client/internal/system-trust'
import type { Launcher } from '@quorate/privileged'
import { httpUrl } from '../machine/job-spec.ts'
import type { AttemptResult } from '../machine/state.ts'
import type { RunAttempt } from './attempt.ts'
import { readSecret, readSecrets } from './secrets.ts'

/**
 * Sends the request of an attempt. The attempt succeeds if the response has a status from 200 to 299, and is
 * complete: many servers send the status first, and stop their work if the client hangs up.
 */
export async function sendRequest(attempt: RunAttempt, launcher: Launcher): Promise<AttemptResult> {
  const { run, token, lease, output } = attempt
  const given = attempt.spec.request as JobRequest
  const { method = 'POST', body } = given
  const url = given.url ?? (await readUrl(`${given.urlFile}`, attempt, launcher))
  const headers = { ...given.headers, ...(await readSecrets(given.headerFiles, attempt, launcher)) }
  const sent = body ?? (['GET', 'DELETE'].includes(method) ? undefined : JSON.stringify(bodyOf(attempt)))
  const isChunked = Object.keys(headers).some((name) => name.toLowerCase() === 'transfer-encoding')
  const isSecure = new URL(url).protocol === 'https:'
  const request = (isSecure ? https : http).request(url, {
    method,
    ...(isSecure && { secureContext: systemTrust() }),
    headers: {
      'user-agent': 'quorate',
      ...(sent !== undefined && { 'content-type': 'application/json' }),
      ...headers,
      // With GET and DELETE, Node.js does not add the length itself, and servers would ignore the body.
      ...(sent !== undefined && !isChunked && { 'content-length': Buffer.byteLength(sent) }),
      'quorate-run': `${run}`,
      'quorate-run-token': `${token}`,
    },
    // Opens a new connection, because the server may just be closing an older one.
    agent: false,
    signal: lease.signal,
  })
  // Without a listener, an error would end the process. Errors are thrown by `once`, or by the loop below.
  request.on('error', () => {})
  request.end(sent)
  const [response]: IncomingMessage[] = await Promise.race([once(request, 'response'), closed(request)])
  const { statusCode = 0, headers: received } = response as IncomingMessage
  try {
    for await (const data of response as IncomingMessage) output.write(data)
  } catch (error) {
    throw new Error(`The response with the status ${statusCode} broke off: ${reasonOf(error as Error)}`)
  }
  const ok = statusCode >= 200 && statusCode < 300
  const target = statusCode >= 300 && statusCode < 400 ? received.location : undefined
  const redirect = describeRedirect(target, url, given.url === undefined)
  return { ok, exitCode: null, message: ok ? '' : `The response has the status ${statusCode}${redirect}` }
}

/**
 * @param isSecret true if the URL is from a file. The target may repeat its path, so only its origin is shown
 */
function describeRedirect(location: string | undefined, url: string, isSecret: boolean): string {
  if (location === undefined || !URL.canParse(location, url)) return ''
  const { origin, pathname, search } = new URL(location, url)
  return `, and redirects to ${origin}${isSecret ? '/…' : pathname + search}. Jobs follow no redirects, so change the URL`
}

async function readUrl(path: string, attempt: RunAttempt, launcher: Launcher): Promise<string> {
  const { data: url } = httpUrl.safeParse(await readSecret(path, attempt, launcher))
  if (url === undefined) {
    throw new Error(`The file ${path} must contain a URL that starts with http:// or https://`)
  }
  return url
}

/**
 * Throws when the connection is closed. If the server responds with a protocol upgrade, `close` is the only
 * event.
 */
async function closed(request: ClientRequest): Promise<never> {
  await once(request, 'close')
  throw new Error('The server sent no valid response')
}

/** Returns the default body of a request, which describes the attempt. Chat services show `text`. */
function bodyOf({ job, run, dueMs, attempt, token, lockToken, cause }: RunAttempt): object {
  const due = new Date(dueMs).toISOString()
  const text = cause.type === 'job' ? cause.text : `The job ${job} is due`
  return { text, job, run, due, attempt, token, lockToken, cause }
}
