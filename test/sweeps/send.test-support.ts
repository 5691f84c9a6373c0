// Sends the requests that test/support/openapi.ts makes.

import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { bytesOf, formatTarget, type Parts, type Route } from '@quorate/test-support/openapi'
import { token } from '../../services/quorate/src/program.test-support.ts'

/** Writes numbers that JSON lacks as other languages do, or in the way that JSON.parse reads as infinite. */
const formatJson = (body: unknown): string =>
  JSON.stringify(body, (_, value) => (typeof value === 'number' ? `<<${value}>>` : value))
    .replaceAll(/"<<(.*?)>>"/g, '$1')
    .replace('Infinity', '1e999')

export interface HttpResponse {
  readonly status: number

  /** The parsed JSON, or `undefined` for other types. */
  readonly body: { readonly error?: { code: string; message: string } } | undefined
}

/**
 * Sends a request without our clients, and without `fetch`, which would simplify the path. Returns once the
 * response headers have arrived.
 *
 * @param namesIn where the parameters of the path are sent
 */
export async function begin(
  url: string,
  { method, template, isBodyText }: Pick<Route, 'method' | 'template' | 'isBodyText'>,
  { path = {}, query = {}, body, headers }: Parts,
  namesIn: 'path' | 'query' = 'path',
  signal: AbortSignal = new AbortController().signal,
): Promise<IncomingMessage> {
  const { hostname, port, pathname } = new URL(url)
  const type = body !== undefined && { 'content-type': isBodyText ? 'text/plain' : 'application/json' }
  const sent = request({
    method,
    hostname,
    port,
    signal,
    path: `${pathname.replace(/\/$/, '')}${formatTarget(template, { path, query }, namesIn)}`,
    headers: { authorization: `Bearer ${token}`, ...type, ...headers },
  })

  const encode = isBodyText ? bytesOf : formatJson
  sent.end(body === undefined ? undefined : encode(body))

  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return response
}

/** Like `begin`, but reads the response body. */
export async function send(...request: Parameters<typeof begin>): Promise<HttpResponse> {
  const response = await begin(...request)
  const status = response.statusCode ?? 0

  if (response.headers['content-type']?.startsWith('application/json')) {
    return { status, body: JSON.parse(await text(response)) }
  }

  response.destroy()
  return { status, body: undefined }
}
