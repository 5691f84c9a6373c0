// Defines the error that all clients throw, and turns a response into either a result or an error.
//
// Every error has an outcome, which says whether the failed command may have taken effect. Because each retry
// sends another copy of the command, the outcome is `unapplied` only if no copy was or will be applied.
// Otherwise the command is in doubt, and its outcome is `unknown`.

import { recognizeCopies } from '@quorate/util'
import { NoResponse } from './channels/transport.ts'
import type { NodeResponse, Outcome } from './request.ts'

export interface ServiceErrorOptions extends ErrorOptions {
  /** Default: `unknown`. */
  readonly outcome?: Outcome

  readonly details?: ServiceError['details']
}

/** Thrown when a service rejects a request, or no node can respond to it. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError'

  /**
   * Machine-readable error code. Each service defines its own codes in addition to these:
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

  /** Additional fields that the service reported with the error, or that the client added. */
  readonly details: Readonly<Record<string, unknown>>

  constructor(code: string, message: string, options: ServiceErrorOptions = {}) {
    super(message, options)
    this.code = code
    this.outcome = options.outcome ?? 'unknown'
    this.details = options.details ?? {}
  }
}

recognizeCopies(ServiceError, 'ServiceError')

/** The `error` object in the body of a node's response. */
export interface Failure {
  readonly code: string
  readonly message: string
  readonly [detail: string]: unknown
}

/**
 * Returns whether a response came from a node, as opposed to a proxy or another server (C3.10 in
 * docs/internals/calls.md). Neither the status nor the body can prove this, because a gateway's `200 OK` or
 * its JSON may look like a node's.
 */
export const isFromNode = (response: NodeResponse): boolean => response.isOwn === true

/** Returns the failure that a node reported, or `null` for any other response. */
export function failureOf(response: NodeResponse): Failure | null {
  const error = (response.body as { readonly error?: Failure } | null)?.error
  return isFromNode(response) && typeof error?.code === 'string' ? error : null
}

/** Returns whether a node, or a proxy in front of it, says that another node should be asked. */
export const isUnavailable = (status: number): boolean => status >= 502 && status <= 504

/**
 * Determines the outcome of a failed command (C4.2 and C4.3 in docs/internals/calls.md). This is the only
 * place where the client makes that decision.
 *
 * @param earlier the combined outcome of all previous attempts
 * @param hasKey whether all copies of the command share an idempotency key or sequence number
 */
export function decideOutcome(
  response: NodeResponse | NoResponse,
  earlier: Outcome = 'unapplied',
  hasKey = false,
): Outcome {
  if (response instanceof NoResponse) return response.mayHaveApplied ? 'unknown' : earlier

  // A proxy may fail after it has forwarded the request.
  const reported = failureOf(response)?.['outcome']
  if (reported === 'unknown' || !isFromNode(response) || response.status === 504) return 'unknown'

  // This copy had no effect, but only a rejection by the group also rules out the earlier copies.
  const coversAllCopies = reported === 'unapplied' && hasKey && !isUnavailable(response.status)
  return coversAllCopies ? 'unapplied' : earlier
}

/**
 * Returns `cause` with its outcome weakened to `unknown`. Use this when a call may have changed something,
 * even though the step that failed did not.
 */
export function inDoubt(cause: unknown): unknown {
  const isUnapplied = cause instanceof ServiceError && cause.outcome === 'unapplied'
  if (!isUnapplied) return cause

  return new ServiceError(cause.code, cause.message, { cause, details: cause.details })
}

/**
 * Returns the body of a successful response.
 *
 * @throws {ServiceError} if the response reports a failure or is unexpected
 */
export function resultOf<T>(response: NodeResponse): T {
  if (hasResult(response)) return response.body as T
  throw errorOf(response)
}

/** Returns whether a node served the request. Only status 204 is a success without a body. */
export function hasResult(response: NodeResponse): boolean {
  const { status, body } = response
  if (!isFromNode(response)) return false
  if (status === 204) return true
  if (body === null || (body as { readonly error?: unknown }).error !== undefined) return false

  // Some routes respond with status 409 and a result instead of an error.
  return status < 300 || (status === 409 && typeof body === 'object')
}

/** Describes a response in one line, for error messages. */
export function describeResponse(response: NodeResponse): string {
  const failure = failureOf(response)
  if (failure !== null) return `${failure.code}, ${failure.message}`

  if (isUnavailable(response.status)) return `status ${response.status}`
  return `status ${response.status}. Is this the address of a node?`
}

/** Creates the error for a response that has no result. */
export function errorOf(response: NodeResponse): ServiceError {
  const { url, outcome = decideOutcome(response) } = response

  const failure = failureOf(response)
  if (failure === null || failure.code === 'internal') {
    const message = `${url} responded: ${describeResponse(response)}`
    const details = failure === null ? {} : { reportedCode: failure.code }
    return new ServiceError('unexpected-response', message, { outcome, details })
  }

  // The outcome in the failure is dropped because it may cover only the last attempt.
  const { code, message, outcome: _reportedOutcome, ...details } = failure
  return new ServiceError(code, message, { outcome, details })
}
