// Sends the requests that test/support/openapi.ts generates, without validating or normalizing them.

import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { bytesOf, formatTarget, type Parts, type Route } from '@quorate/test-support/openapi'
import { token } from '../../services/quorate/src/program.test-support.ts'

/**
 * Like `JSON.stringify`, but does not turn non-finite numbers into `null`. NaN is written as `NaN`, as some
 * other languages do, and infinity as `1e999`, which `JSON.parse` reads back as infinity.
 */
function formatJson(body: unknown): string {
  // A replacer's strings get quoted, so mark the numbers first and unquote them afterwards.
  const marked = JSON.stringify(body, (_, value) => (typeof value === 'number' ? `<<${value}>>` : value))
  return marked.replaceAll(/"<<(.*?)>>"/g, '$1').replace('Infinity', '1e999')
}

export interface HttpResponse {
  readonly status: number

  /** The parsed JSON, or `undefined` for other content types. */
  readonly body: { readonly error?: { code: string; message: string } } | undefined
}

/**
 * Sends a request without our clients, and without `fetch`, which would normalize the path. Returns once the
 * response headers have arrived.
 *
 * @param namesIn whether path parameters are sent in the path or in the query string
 */
export async function begin(
  url: string,
  { method, template, isBodyText }: Pick<Route, 'method' | 'template' | 'isBodyText'>,
  { path = {}, query = {}, body, headers }: Parts,
  namesIn: 'path' | 'query' = 'path',
  signal: AbortSignal = new AbortController().signal,
): Promise<IncomingMessage> {
  const { hostname, port, pathname } = new URL(url)
  const basePath = pathname.replace(/\/$/, '')
  const contentType = isBodyText ? 'text/plain' : 'application/json'
  const bodyHeaders = body === undefined ? {} : { 'content-type': contentType }

  const outgoing = request({
    method,
    hostname,
    port,
    signal,
    path: basePath + formatTarget(template, { path, query }, namesIn),
    headers: { authorization: `Bearer ${token}`, ...bodyHeaders, ...headers },
  })

  const encode = isBodyText ? bytesOf : formatJson
  outgoing.end(body === undefined ? undefined : encode(body))

  const [response] = (await once(outgoing, 'response')) as [IncomingMessage]
  return response
}

/** Like `begin`, but also reads a JSON body. Any other body is discarded, since it may be endless. */
export async function send(...args: Parameters<typeof begin>): Promise<HttpResponse> {
  const response = await begin(...args)
  const status = response.statusCode ?? 0

  if (response.headers['content-type']?.startsWith('application/json')) {
    return { status, body: JSON.parse(await text(response)) }
  }

  response.destroy()
  return { status, body: undefined }
}
