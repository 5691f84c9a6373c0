// Sends errors as HTTP responses.

import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { ConnectionError, FastifyError, FastifyInstance } from 'fastify'
import type { Failures } from '../../dispatch/failures.ts'
import { formatFailure } from '../../dispatch/failures.ts'
import { RequestError } from '../../errors.ts'

/** Responds to all errors of an application, and to unknown routes. */
export function handleFailures(app: FastifyInstance, failures: Failures): void {
  app.setErrorHandler<FastifyError>((error, request, reply) => {
    const { code, statusCode = 500 } = Object(error) as FastifyError
    // The client has hung up during a long response, so nobody reads this one.
    const hasLeft = code === 'ERR_STREAM_PREMATURE_CLOSE' && request.raw.socket.destroyed
    const failure =
      statusCode < 500 || hasLeft
        ? describeFrameworkError(error, request.routeOptions.bodyLimit)
        : failures.describe(error)
    return reply.code(failure.status).headers(failure.headers).send(formatFailure(failure))
  })
  app.setNotFoundHandler(({ method, url }) => {
    const hint =
      'see GET /openapi.json and /admin/openapi.json. If a name has a slash, send it in the query, as in /keys/-?name=a/b'
    throw new RequestError(404, 'no-such-route', `There is no ${method} ${url} here; ${hint}`)
  })
}

/** Describes an error of fastify: a body that is not JSON, is too large, or does not match the schema. */
function describeFrameworkError(
  { statusCode = 400, message }: FastifyError,
  bodyBytesMax: number,
): RequestError {
  if (statusCode === 413) {
    return new RequestError(413, 'body-too-large', `The body must have at most ${bodyBytesMax} bytes`)
  }
  if (statusCode === 415) {
    return new RequestError(415, 'bad-request', 'Send JSON, with the header content-type: application/json')
  }
  // The message starts with `body/` or `querystring/` and the path of the wrong field. Without a path, omit
  // this prefix.
  return new RequestError(statusCode, 'bad-request', message.replaceAll(/(body|querystring)\/ /g, ''))
}

const unparsable: { readonly [code: string]: readonly [status: number, message: string] } = {
  ERR_HTTP_REQUEST_TIMEOUT: [408, 'The request did not arrive completely in time'],
  HPE_HEADER_OVERFLOW: [431, 'The headers are too long'],
}

/** Responds to data that is not a complete HTTP request. Such data reaches neither hooks nor handlers. */
export function handleUnparsable(error: ConnectionError, socket: Socket, nodeid: number): void {
  const [status, message] = unparsable[error.code] ?? [400, 'This is not a valid HTTP request']
  const body = jsonLine({ error: { code: 'bad-request', message } })
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    'content-type: application/json',
    `content-length: ${body.length}`,
    'connection: close',
    `quorate-node: ${nodeid}`,
  ]
  if (socket.writable) socket.write(`${head.join('\r\n')}\r\n\r\n${body}`)
  socket.destroy(error)
}

/** Returns JSON with a line feed at the end. Without it, a shell would print its prompt on the same line. */
export const jsonLine = (body: object): string => `${JSON.stringify(body)}\n`

/** Appends the line feed to all JSON responses of an application. */
export function endLines(app: FastifyInstance): void {
  app.addHook('onSend', (_, reply, payload, done) => {
    const isJson = `${reply.getHeader('content-type')}`.startsWith('application/json')
    done(null, isJson && typeof payload === 'string' ? `${payload}\n` : payload)
  })
}
