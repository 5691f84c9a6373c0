// Sends a job's HTTP request. We use `node:http` because `fetch` gives up after five minutes of silence.

import { once } from 'node:events'
import http, { type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import https from 'node:https'
import type { JobRequest } from '@quorate/client'
import { reasonOf } from '@quorate/client/base'
import { systemTrust } from '@quorate/client/internal/system-trust'
import type { Launcher } from '@quorate/privileged'
import { httpUrl } from '../machine/job-spec.ts'
import type { AttemptResult } from '../machine/state.ts'
import type { RunAttempt } from './attempt.ts'
import { readSecret, readSecrets } from './secrets.ts'

/** Time that a proxy has to open a tunnel. It does not limit how long the server may be silent. */
const tunnelTimeoutMs = 60_000

/**
 * Sends an attempt's request, and writes the response body to its output. Success requires a 2xx status and a
 * complete body, because many servers send the status first and abandon the work on a disconnect.
 */
export async function sendRequest(attempt: RunAttempt, launcher: Launcher): Promise<AttemptResult> {
  const spec = attempt.spec.request as JobRequest
  const url = spec.url ?? (await readSecretUrl(`${spec.urlFile}`, attempt, launcher))
  const secretHeaders = await readSecrets(spec.headerFiles, attempt, launcher)

  const method = spec.method ?? 'POST'
  const body = spec.body ?? createDefaultBody(attempt, method)
  const headers = createHeaders(attempt, { ...spec.headers, ...secretHeaders }, body)

  const { signal } = attempt.lease
  const request = openRequest(url, { method, headers, signal })

  // Without a listener, an error would crash the process. It still surfaces through `once` or the loop below.
  request.on('error', () => {})
  request.end(body)

  // While a request waits for a proxy's tunnel, it does not react to its own signal.
  const responded = once(request, 'response', { signal })
  const [response] = (await Promise.race([responded, throwOnClose(request)])) as [IncomingMessage]
  const { statusCode = 0 } = response
  try {
    for await (const data of response) attempt.output.write(data)
  } catch (error) {
    throw new Error(`The response with the status ${statusCode} broke off: ${reasonOf(error as Error)}`)
  }

  if (statusCode >= 200 && statusCode < 300) return { ok: true, exitCode: null, message: '' }
  return { ok: false, exitCode: null, message: describeFailure(response, url, spec) }
}

async function readSecretUrl(path: string, attempt: RunAttempt, launcher: Launcher): Promise<string> {
  const contents = await readSecret(path, attempt, launcher)

  const { data: url } = httpUrl.safeParse(contents)
  if (url === undefined) {
    throw new Error(`The file ${path} must contain a URL that starts with http:// or https://`)
  }
  return url
}

/** Describes the attempt as JSON, if the method takes a body. Chat services display the `text` field. */
function createDefaultBody(runAttempt: RunAttempt, method: string): string | undefined {
  if (method === 'GET' || method === 'DELETE') return undefined

  const { job, run, dueMs, attempt, token, lockToken, cause } = runAttempt
  const due = new Date(dueMs).toISOString()
  const text = cause.type === 'job' ? cause.text : `The job ${job} is due`
  return JSON.stringify({ text, job, run, due, attempt, token, lockToken, cause })
}

function createHeaders(
  { run, token }: RunAttempt,
  jobHeaders: Readonly<Record<string, string>>,
  body: string | undefined,
): OutgoingHttpHeaders {
  const defaults: OutgoingHttpHeaders = { 'user-agent': 'quorate' }
  if (body !== undefined) defaults['content-type'] = 'application/json'

  const headers: OutgoingHttpHeaders = { ...defaults, ...jobHeaders }

  // Node.js does not add the length for GET and DELETE, and without it servers would ignore the body.
  const isChunked = Object.keys(jobHeaders).some((name) => name.toLowerCase() === 'transfer-encoding')
  if (body !== undefined && !isChunked) headers['content-length'] = Buffer.byteLength(body)

  headers['quorate-run'] = `${run}`
  headers['quorate-run-token'] = `${token}`
  return headers
}

function openRequest(url: string, options: http.RequestOptions): ClientRequest {
  const isTls = new URL(url).protocol === 'https:'
  const { Agent, globalAgent, request } = isTls ? https : http

  // A new agent forces a new connection, because the server may be about to close a pooled one. It takes over the
  // proxy of the global agent, which `NODE_USE_ENV_PROXY` or `http.setGlobalProxyFromEnv` configures.
  const { proxyEnv } = (globalAgent as https.Agent).options
  const secureContext = isTls ? systemTrust() : undefined
  const agent = new Agent({ proxyEnv, secureContext, timeout: tunnelTimeoutMs } as https.AgentOptions)

  return request(url, { ...options, agent })
}

/** Rejects when the connection closes, the only event if the server responds with a protocol upgrade. */
async function throwOnClose(request: ClientRequest): Promise<never> {
  await once(request, 'close')
  throw new Error('The server sent no valid response')
}

function describeFailure(
  { statusCode = 0, headers }: IncomingMessage,
  url: string,
  spec: JobRequest,
): string {
  const message = `The response has the status ${statusCode}`

  const { location } = headers
  const isRedirect = statusCode >= 300 && statusCode < 400
  if (!isRedirect || location === undefined || !URL.canParse(location, url)) return message

  // The target may repeat the path of a secret URL, in which case only its origin is safe to show.
  const { origin, pathname, search } = new URL(location, url)
  const isUrlSecret = spec.url === undefined
  const path = isUrlSecret ? '/…' : pathname + search
  return `${message}, and redirects to ${origin}${path}. Jobs follow no redirects, so change the URL`
}
