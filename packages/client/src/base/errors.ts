// The error class of all clients, and how a response of a service becomes a result or an error.

import type { NodeResponse } from './node.ts'

interface ServiceErrorOptions extends ErrorOptions {
  /** Default: `unapplied`. */
  readonly outcome?: ServiceError['outcome']
  readonly details?: ServiceError['details']
}

/** Thrown when a service rejects a request, or no node can respond to it. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError'
  /**
   * Kind of the error, for programs. Each service has its own codes, besides these:
   *
   * - `unavailable`: no node could respond in time.
   * - `unauthorized`, `forbidden`, `bad-request`: the token or the request is wrong.
   * - `unexpected-response`: the response does not come from the service, or the service has a bug.
   */
  readonly code: string
  /**
   * `unapplied`: the command was not applied, and never will be. `unknown`: it may have been applied, or may be
   * applied later.
   */
  readonly outcome: 'unapplied' | 'unknown'
  /** Further facts from the service, by name. */
  readonly details: Readonly<Record<string, unknown>>

  constructor(code: string, message: string, options: ServiceErrorOptions = {}) {
    super(message, options)
    this.code = code
    this.outcome = options.outcome ?? 'unapplied'
    this.details = options.details ?? {}
  }
}

interface Failure {
  readonly code: string
  readonly message: string
  readonly [detail: string]: unknown
}

/** Code of a failure that does not come from the service. */
const unknownError = 'unknown-error'

/** Returns the failure that a response reports, or `null` if it reports none. */
export function failureOf({ body }: NodeResponse): Failure | null {
  const error = (body as { readonly error?: Failure } | null)?.error ?? null
  if (error === null || typeof error.code === 'string') return error
  // Other web servers return, for example, `{"error": "Not Found"}`.
  return { code: unknownError, message: JSON.stringify(error) }
}

/** Returns whether a response reports a failure in the format of our services. */
export const isFromService = (response: NodeResponse): boolean =>
  (failureOf(response)?.code ?? unknownError) !== unknownError

/** Returns the body of a response. @throws {ServiceError} the response reports a failure, or is unexpected */
export function resultOf<T>(response: NodeResponse): T {
  if (hasResult(response)) return response.body as T
  throw errorOf(response)
}

/** Some routes return 409 with a result instead of an error. A success without a body has the status 204. */
export function hasResult(response: NodeResponse): boolean {
  const { status, body } = response
  return (
    failureOf(response) === null && (status === 204 || (body !== null && (status < 300 || status === 409)))
  )
}

/**
 * Returns the message of an error of a connection. If a host name has several addresses, and none can be reached, the
 * error has no message, but an error for each address.
 */
export const reasonOf = ({ message, errors = [] }: Error & { readonly errors?: readonly Error[] }): string =>
  message || errors.map((error) => error.message).join(', ')

/** Describes a response in one line, for error messages. */
export function describe(response: NodeResponse): string {
  const failure = failureOf(response)
  return failure === null ? `status ${response.status}` : `${failure.code}, ${failure.message}`
}

/** @param mayHaveApplied whether an earlier copy of the request had no response */
export function errorOf(response: NodeResponse, mayHaveApplied = false): ServiceError {
  const {
    code,
    message,
    outcome: told,
    ...details
  } = failureOf(response) ?? { code: unknownError, message: '' }
  const outcome = told === 'unknown' || (told === undefined && mayHaveApplied) ? 'unknown' : 'unapplied'
  if (!['internal', unknownError].includes(code)) return new ServiceError(code, message, { outcome, details })
  const hint = code === unknownError ? '. Is this the address of a node?' : ''
  const text = `${response.node.url} responded: ${describe(response)}${hint}`
  return new ServiceError('unexpected-response', text, {
    outcome: response.status < 500 || told === 'unapplied' ? outcome : 'unknown',
  })
}
