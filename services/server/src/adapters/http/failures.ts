// Turns errors into JSON responses of the form `{ error: { code, message } }`, whether they come from our own
// code, from Fastify or from Node.js's HTTP parser.

import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { ConnectionError, FastifyError, FastifyInstance, FastifyRequest } from 'fastify'
import type { Failures } from '../../dispatch/failures.ts'
import { formatFailure } from '../../dispatch/failures.ts'
import { RequestError } from '../../errors.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Returns the message for a body that exceeds `bodyLimit`, if the real limit is lower. */
    explainTooLarge?: () => string | undefined
  }
}

/** Installs the handlers for errors and unknown routes. */
export function handleFailures(app: FastifyInstance, failures: Failures): void {
  app.setErrorHandler<FastifyError>((error, request, reply) => {
    // A handler can throw anything, including `null`.
    const { code, statusCode = 500 } = Object(error) as FastifyError

    // A client that hangs up during a long response is not a server error, and will not read this response.
    const hasDisconnected = code === 'ERR_STREAM_PREMATURE_CLOSE' && request.raw.socket.destroyed

    // Fastify also sets a `statusCode` on the errors that our validators return.
    const isFromFramework = statusCode < 500 && !(error instanceof RequestError)
    const failure =
      isFromFramework || hasDisconnected
        ? describeFrameworkError(error, request.routeOptions)
        : failures.describe(error)

    return reply.code(failure.status).headers(failure.headers).send(formatFailure(failure))
  })

  app.setNotFoundHandler(({ method, url }) => {
    const hint =
      'see GET /openapi.json and /admin/openapi.json. If a name has a slash, send it in the query, as in /keys/-?name=a/b'
    throw new RequestError(404, 'no-such-route', `There is no ${method} ${url} here; ${hint}`)
  })
}

/** Describes a Fastify error, such as a body that is not JSON or is too large. */
function describeFrameworkError(
  { statusCode = 400, message }: FastifyError,
  { bodyLimit, config }: FastifyRequest['routeOptions'],
): RequestError {
  if (statusCode === 413) {
    const explanation = config.explainTooLarge?.() ?? `The body must have at most ${bodyLimit} bytes`
    return new RequestError(413, 'body-too-large', explanation)
  }
  if (statusCode === 415) {
    return new RequestError(415, 'bad-request', 'Send JSON, with the header content-type: application/json')
  }

  return new RequestError(statusCode, 'bad-request', message)
}

function describeParserError({ code }: ConnectionError): { status: number; message: string } {
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return { status: 408, message: 'The request did not arrive completely in time' }
    case 'HPE_HEADER_OVERFLOW':
      return { status: 431, message: 'The headers are too long' }
    default:
      return { status: 400, message: 'This is not a valid HTTP request' }
  }
}

/** Responds to data that is not a complete HTTP request. Such data reaches neither hooks nor handlers. */
export function handleUnparsable(error: ConnectionError, socket: Socket, nodeid: number): void {
  const { status, message } = describeParserError(error)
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

/** Returns JSON with a trailing newline, so that a shell does not print its prompt on the same line. */
export const jsonLine = (body: object): string => `${JSON.stringify(body)}\n`

/** Gives every JSON response a trailing newline, as `jsonLine` does. */
export function appendJsonNewlines(app: FastifyInstance): void {
  app.addHook('onSend', (_, reply, payload, done) => {
    const isJson = `${reply.getHeader('content-type')}`.startsWith('application/json')
    done(null, isJson && typeof payload === 'string' ? `${payload}\n` : payload)
  })
}
