// Turns errors into HTTP responses: a status, a code for applications, and a message for people.

import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import { QuorateError, type QuorateErrorCode, Rejection } from '@quorate/core'
import type { ConnectionError, FastifyError, FastifyInstance } from 'fastify'
import type { CallRequest } from './read-requests.ts'

/** A request that must be rejected, with its HTTP status. */
export class RequestError extends Error {
  override readonly name = 'RequestError'
  readonly status: number
  readonly code: string
  readonly headers: Readonly<Record<string, string>>
  /** Further fields of the error. */
  readonly details: object

  constructor(
    status: number,
    code: string,
    message: string,
    { headers, details = {} }: Partial<Pick<RequestError, 'headers' | 'details'>> = {},
  ) {
    super(message)
    this.status = status
    this.code = code
    this.headers = headers ?? (status === 429 || status === 503 ? retry : {})
    this.details = details
  }
}

/** The code of a service has failed, and the request has changed nothing. The log gets `cause`, and clients `message`. */
export class ServiceBug extends RequestError {
  constructor(status: 500, code: string, message: string, cause: unknown) {
    super(status, code, message)
    this.cause = cause
  }
}

declare module 'fastify' {
  interface FastifyInstance {
    /** See `AccessOptions.showsBugs`. */
    readonly showsBugs: boolean
    /** Returns whether this node is currently part of a majority. */
    hasMajority(): boolean
  }
  interface FastifyContextConfig {
    /** True if the route submits at most one command, so that a failed command leaves the request without effect. */
    isOneCommand?: boolean
    /** See `handleRejections`. */
    statuses?: Readonly<Record<string, number | undefined>>
  }
}

/** Logs a bug, and returns what its client may learn. */
export function reportBug(
  request: CallRequest,
  error: unknown,
): { readonly code: string; readonly message: string; readonly stack?: string | undefined } {
  const { code, message, cause } =
    error instanceof ServiceBug ? error : new ServiceBug(500, 'internal', 'Internal error', error)
  request.log.error(error)
  if (!request.server.showsBugs) return { code, message: `${message}. The log of this node has the details` }
  const { message: detail = String(cause), stack } = Object(cause) as Partial<Error>
  return { code, message: `${message}: ${detail}`, stack }
}

const retry = { 'retry-after': '1' }

/**
 * Sets the HTTP status for rejections of a service's machine, by their codes. All other codes have the status 409. This
 * applies only to the routes that are added to `app` afterwards.
 */
export function handleRejections(
  app: FastifyInstance,
  statuses: Readonly<Record<string, number | undefined>>,
): void {
  app.addHook('onRoute', (route) => {
    route.config = { ...route.config, statuses }
  })
}

/** Responds to all errors of an application, and to unknown routes. */
export function handleFailures(app: FastifyInstance, hasMajority: () => boolean, showsBugs = false): void {
  app.decorate('showsBugs', showsBugs)
  app.decorate('hasMajority', hasMajority)
  app.setErrorHandler((error, request, reply) => {
    const { status, headers, body } = describeFailure(error, request)
    return reply.code(status).headers(headers).send(body)
  })
  app.setNotFoundHandler(({ method, url }) => {
    const hint = 'see GET /openapi.json. If a name has a slash, send it in the query, as in /keys/-?name=a/b'
    throw new RequestError(404, 'no-such-route', `There is no ${method} ${url} here; ${hint}`)
  })
}

/** Returns the response to a request that has thrown an error. Logs the error if it is a bug. */
export function describeFailure(
  error: unknown,
  request: CallRequest,
): { readonly status: number; readonly headers: Readonly<Record<string, string>>; readonly body: object } {
  const { status, headers = {}, details, ...named } = failureOf(error as FastifyError, request)
  // The details come last, but cannot replace the code and the message.
  return { status, headers, body: { error: { ...named, ...details, ...named } } }
}

interface Failure {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  readonly code: string
  readonly message: string
  /**
   * Whether the command may have been applied. With the status 503 or 504, it concerns this request. Otherwise, it
   * concerns all requests with the same idempotency key.
   */
  readonly outcome?: 'unapplied' | 'unknown'
  /** Further fields, with any names. */
  readonly details?: object
}

/** Requests whose command was submitted with an idempotency key. If it is rejected, so are all its copies. */
export const keyedRequests: WeakSet<CallRequest> = new WeakSet()

/** Errors for which the client is to blame. */
const clientFailures: { readonly [Code in QuorateErrorCode]?: Omit<Failure, 'message'> } = {
  InvalidInput: { status: 400, code: 'bad-request' },
  Unserializable: { status: 400, code: 'bad-request' },
  CommandExpired: { status: 410, code: 'command-expired' },
  KeyReused: { status: 422, code: 'key-reused', outcome: 'unapplied' },
  MetadataFull: { status: 507, code: 'metadata-full' },
  TooManyKeys: { status: 429, code: 'too-many-keys', headers: retry },
}

/** A rejection that the commands of every service can get. */
const memoryFull = { status: 507, code: 'memory-full' }

function failureOf(error: FastifyError, request: CallRequest): Failure {
  const { code, message, statusCode } = Object(error) as FastifyError
  // An earlier copy of a request with a key may have been applied through a node with another build.
  if (error instanceof ServiceBug) return bug(request, error, !('idempotency-key' in request.headers))
  if (error instanceof RequestError) {
    const { status, headers, details } = error
    return { status, headers, code, message, details }
  }
  if (error instanceof Rejection) {
    const { statuses = {} } = request.routeOptions.config
    const status = code === memoryFull.code ? memoryFull.status : (statuses[code] ?? 409)
    const rejected = { status, code, message, details: error.data as object }
    return keyedRequests.has(request) ? { ...rejected, outcome: 'unapplied' } : rejected
  }
  const failure = error instanceof QuorateError ? clientFailures[error.code] : undefined
  if (failure !== undefined) {
    const { outcome } = error as unknown as QuorateError
    return { ...failure, message, ...(code === 'CommandExpired' && outcome && { outcome }) }
  }
  if (code === 'CommandFailed') {
    const failed = new ServiceBug(
      500,
      'reducer-failed',
      'The reducer has failed, and changed nothing',
      error.cause ?? error,
    )
    // The group remembers this failure with the key. A hand-written route may have applied other commands before.
    return bug(
      request,
      failed,
      keyedRequests.has(request) || request.routeOptions.config.isOneCommand === true,
    )
  }
  if (error instanceof QuorateError && code !== 'BadOption')
    return unavailable(error, request.server.hasMajority())
  if (statusCode !== undefined && statusCode < 500) return ofFramework(error, request.routeOptions.bodyLimit)
  // The client has hung up during a long response, so nobody reads this one.
  if (code === 'ERR_STREAM_PREMATURE_CLOSE' && request.raw.socket.destroyed) return ofFramework(error, 0)
  return bug(request, error, false)
}

const bug = (request: CallRequest, error: Error, isUnapplied: boolean): Failure => ({
  status: 500,
  ...reportBug(request, error),
  ...(isUnapplied && { outcome: 'unapplied' }),
})

/** Describes an error of fastify: a body that is not JSON, is too large, or does not match the schema. */
function ofFramework({ statusCode: status = 400, message }: FastifyError, bodyBytesMax: number): Failure {
  if (status === 413)
    return { status, code: 'body-too-large', message: `The body must have at most ${bodyBytesMax} bytes` }
  if (status === 415)
    return {
      status,
      code: 'bad-request',
      message: 'Send JSON, with the header content-type: application/json',
    }
  // The message starts with `body/` or `querystring/` and the path of the wrong field. Without a path, omit this
  // prefix.
  return { status, code: 'bad-request', message: message.replaceAll(/(body|querystring)\/ /g, '') }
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

/**
 * 503 means that the command was not applied and never will be. 504 means that it may have been applied, or may
 * be applied later.
 */
function unavailable({ code, message, outcome = 'unapplied' }: QuorateError, hasMajority: boolean): Failure {
  if (outcome === 'unknown')
    return { status: 504, headers: retry, code: httpCode(code), message: unknown, outcome }
  const named = code === 'DeadlineExceeded' && !hasMajority ? 'NoQuorum' : code
  return { status: 503, headers: retry, code: httpCode(named), message: hints[named] ?? message, outcome }
}

/** HTTP spells all codes alike: `NoQuorum` becomes `no-quorum`. */
const httpCode = (code: QuorateErrorCode): string => code.replace(/(?<=.)[A-Z]/g, '-$&').toLowerCase()

const unknown =
  'The group did not respond in time. The request may have been applied, or may be applied later. If it has an Idempotency-Key, send it again. Otherwise, check its effect first'

/** Messages for HTTP clients. The errors' own messages are for programmers. */
const hints: { readonly [Code in QuorateErrorCode]?: string } = {
  NoQuorum:
    'This node has no majority, so it cannot respond. Ask another node, or add ?stale=true to read the last state of this one',
  DeadlineExceeded:
    'This node was too slow, and nothing was done. Send the request again, or ask another node',
  Closed: 'This node is shutting down. Ask another node',
  Stopped: 'This node has stopped, and its log says why. Ask another node',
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
