// The error class of all clients, and how a response of a service becomes a result or an error.

import { recognizeCopies } from '@quorate/util'
import { NoResponse } from './channels/transport.ts'
import type { NodeResponse, Outcome } from './request.ts'

interface ServiceErrorOptions extends ErrorOptions {
  /** Default: `unknown`. */
  readonly outcome?: Outcome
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
   * - `login-ended`: `setToken` was called while the call was open.
   * - `unexpected-response`: the response does not come from the service, or the service has a bug.
   */
  readonly code: string
  /**
   * `unapplied`: the command was not applied, and never will be. `unknown`: it may have been applied, or may
   * be applied later.
   */
  readonly outcome: Outcome
  /** Further facts from the service, by name. */
  readonly details: Readonly<Record<string, unknown>>

  constructor(code: string, message: string, options: ServiceErrorOptions = {}) {
    super(message, options)
    this.code = code
    this.outcome = options.outcome ?? 'unknown'
    this.details = options.details ?? {}
  }
}

recognizeCopies(ServiceError, 'ServiceError')

export interface Failure {
  readonly code: string
  readonly message: string
  readonly [detail: string]: unknown
}

/**
 * Returns false for the response of a proxy, or of another server (C3.10 of docs/internals/calls.md). No
 * status and no body can tell, because a gateway's `200 ok` or its JSON may look like a node's.
 */
export const isFromNode = (response: NodeResponse): boolean => response.isOwn === true

/** Returns the failure that a node reports. */
export function failureOf(response: NodeResponse): Failure | null {
  const error = (response.body as { readonly error?: Failure } | null)?.error
  return isFromNode(response) && typeof error?.code === 'string' ? error : null
}

/** Returns whether a node, or a proxy in front of it, says that another node should be asked. */
export const isUnavailable = (status: number): boolean => status >= 502 && status <= 504

/**
 * Decides what became of a command that has failed (C4.2 and C4.3 of docs/internals/calls.md). No other code
 * of the client does.
 *
 * @param earlier the outcome of all attempts before this response
 * @param hasKey whether the group knows all copies of the command by one key or number
 */
export function decideOutcome(
  response: NodeResponse | NoResponse,
  earlier: Outcome = 'unapplied',
  hasKey = false,
): Outcome {
  if (response instanceof NoResponse) return response.mayHaveApplied ? 'unknown' : earlier
  const told = failureOf(response)?.['outcome']
  // A proxy may fail after it has passed the request on.
  if (told === 'unknown' || !isFromNode(response) || response.status === 504) return 'unknown'
  // Otherwise, this copy has done nothing. Only the group can vouch for the others.
  return told === 'unapplied' && hasKey && !isUnavailable(response.status) ? 'unapplied' : earlier
}

/** Returns the error of a call that may have changed something. Its cause may have changed nothing. */
export const inDoubt = (cause: unknown): unknown =>
  cause instanceof ServiceError && cause.outcome === 'unapplied'
    ? new ServiceError(cause.code, cause.message, { cause, details: cause.details })
    : cause

/** Returns the body of a response. @throws {ServiceError} the response reports a failure, or is unexpected */
export function resultOf<T>(response: NodeResponse): T {
  if (hasResult(response)) return response.body as T
  throw errorOf(response)
}

/** Some routes return 409 with a result instead of an error. A success without a body has the status 204. */
export function hasResult(response: NodeResponse): boolean {
  const { status, body } = response
  if (!isFromNode(response)) return false
  const hasBody = body !== null && (body as { readonly error?: unknown }).error === undefined
  return status === 204 || (hasBody && (status < 300 || (status === 409 && typeof body === 'object')))
}

/** Describes a response in one line, for error messages. */
export function describe(response: NodeResponse): string {
  const failure = failureOf(response)
  if (failure !== null) return `${failure.code}, ${failure.message}`
  return `status ${response.status}${isUnavailable(response.status) ? '' : '. Is this the address of a node?'}`
}

export function errorOf(response: NodeResponse): ServiceError {
  const { url, outcome = decideOutcome(response) } = response
  const {
    code,
    message,
    outcome: _,
    ...details
  }: Failure = failureOf(response) ?? { code: 'internal', message: '' }
  return code === 'internal'
    ? new ServiceError('unexpected-response', `${url} responded: ${describe(response)}`, { outcome })
    : new ServiceError(code, message, { outcome, details })
}
