// Turns any error into the failure that a client sees: an HTTP status, a code for applications, a message for
// people, and an outcome.
//
// The outcome tells the client whether a failed command may have taken effect. Status 503 promises that the
// request was not applied and never will be, while 504 means that it may have been applied or still could be.

import type { Codec } from '@quorate/client/internal'
import { QuorateError, type QuorateErrorCode, Rejection } from '@quorate/core'
import { reasonOf, stackOf } from '@quorate/util'
import { RequestError, ServiceBug } from '../errors.ts'
import type { Log } from '../overload/log-limits.ts'
import type { RejectionOptions } from '../service/rejection-options.ts'

/**
 * How far a call got with its command. This determines the outcome of a failure, regardless of how the
 * operation handled or replaced the error (C4.1).
 *
 * - `untouched`: this copy of the call did nothing. Only the client knows whether it sent an earlier copy.
 * - `rejected`: the group rejected the command, and with it all copies that have the same key.
 * - `in-doubt`: the command may have been applied, or may be applied later.
 * - `applied`: the command was applied, and the call failed afterwards.
 */
export type Progress = 'untouched' | 'rejected' | 'in-doubt' | 'applied'

const outcomeByProgress = {
  untouched: undefined,
  rejected: 'unapplied',
  'in-doubt': 'unknown',
  applied: 'unknown',
} as const

/** The facts about a call that decide how its failure is reported. */
export interface CallFacts {
  /** The version of the service that handled the call. By default, each rejection has the status 409. */
  readonly service?: RejectionOptions

  /** Encodes the data of a rejection as the field `data`. Default: its fields become those of the error. */
  readonly codec?: Codec

  /** Default: `untouched`. */
  readonly progress?: Progress | undefined
}

interface Failure
  extends Pick<RequestError, 'status' | 'code' | 'message'>,
    Partial<Pick<RequestError, 'headers' | 'details'>> {
  /** True if the error itself says that something may have changed, even without `call.submit`. */
  readonly isInDoubt?: boolean
}

const defaultRejectionStatus = 409

export class Failures {
  /** The log for errors that clients can cause. */
  readonly log: Log

  readonly #hasMajority: () => boolean
  readonly #showsBugs: boolean

  /** @param showsBugs whether clients get the message and the stack of a bug */
  constructor(log: Log, hasMajority: () => boolean, showsBugs = false) {
    this.log = log
    this.#hasMajority = hasMajority
    this.#showsBugs = showsBugs
  }

  /** Returns the failure to send for an error that a call threw, and logs the error if it is a bug. */
  describe(error: unknown, facts: CallFacts = {}): RequestError {
    const failure = this.#classify(error, facts)
    const { status, code, message, headers } = failure

    const outcome = determineOutcome(error, failure, facts)
    const details = outcome === undefined ? { ...failure.details } : { ...failure.details, outcome }
    const extras = headers === undefined ? { details } : { headers, details }

    if (status === 503 && outcome === 'unknown') return new RequestError(504, code, timeoutMessage, extras)
    return new RequestError(status, code, message, extras)
  }

  #classify(error: unknown, facts: CallFacts): Failure {
    if (error instanceof ServiceBug) return this.#reportBug(error)
    if (error instanceof RequestError) return { ...error, message: error.message }
    if (error instanceof Rejection) return this.#describeRejection(error, facts)
    if (isOperationalError(error)) return this.#describeReplicaError(error)

    // Code that failed in an unforeseen way may have changed anything.
    const failure = this.#reportBug(new ServiceBug(500, 'internal', 'Internal error', error))
    return { ...failure, isInDoubt: true }
  }

  #describeReplicaError(error: QuorateError): Failure {
    const { code, message, outcome, cause = error } = error
    if (code === 'CommandFailed') {
      return this.#reportBug(
        new ServiceBug(500, 'reducer-failed', 'The reducer has failed, and changed nothing', cause),
      )
    }

    const clientFailure = clientFailures[code]
    if (clientFailure !== undefined) return { ...clientFailure, message }
    if (outcome === 'unknown') return { status: 503, code: toHttpCode(code), message, isInDoubt: true }

    const rootCause = code === 'DeadlineExceeded' && !this.#hasMajority() ? 'NoQuorum' : code
    return { status: 503, code: toHttpCode(rootCause), message: clientMessages[rootCause] ?? message }
  }

  #describeRejection({ code, message, data }: Rejection, { service = {}, codec }: CallFacts): Failure {
    try {
      // Clients recognize a rejection by its `data` field, so it is `null` rather than absent.
      const details = codec === undefined ? (data as object) : { data: codec.encode(data) ?? null }
      if (code === memoryFull.code) return { ...memoryFull, message, details }

      const failure = {
        status: findByCode(service.statuses, code) ?? defaultRejectionStatus,
        code,
        message,
        details,
      }
      const computeWait = findByCode(service.retryAfterMs, code)
      if (computeWait === undefined) return failure

      return { ...failure, headers: { 'retry-after': formatRetryAfter(computeWait(data as never)) } }
    } catch (cause) {
      return this.#reportBug(
        new ServiceBug(500, 'bad-result', `The data of the rejection '${code}' cannot be sent`, cause),
      )
    }
  }

  #reportBug(bug: ServiceBug): Failure {
    const { status, code, message, cause } = bug
    this.log.error(code === 'internal' ? cause : bug)

    if (!this.#showsBugs) return { status, code, message: `${message}. The log of this node has the details` }

    return { status, code, message: `${message}: ${reasonOf(cause)}`, details: { stack: stackOf(cause) } }
  }
}

/** A reducer may choose any code, even the name of a method of `Object`. */
function findByCode<Value>(values: Readonly<Record<string, Value>> = {}, code: string): Value | undefined {
  return Object.hasOwn(values, code) ? values[code] : undefined
}

/** @throws {TypeError} if the service's function has not returned a duration */
function formatRetryAfter(waitMs: number): string {
  const seconds = Math.max(0, Math.ceil(waitMs / 1000))
  if (typeof waitMs !== 'number' || !Number.isSafeInteger(seconds)) {
    throw new TypeError(`retryAfterMs must return milliseconds (got ${waitMs})`)
  }
  return `${seconds}`
}

function determineOutcome(
  error: unknown,
  { status, isInDoubt }: Failure,
  { progress = 'untouched' }: CallFacts,
): 'unapplied' | 'unknown' | undefined {
  if (isInDoubt) return 'unknown'

  const outcome = outcomeByProgress[progress]
  if (outcome !== undefined) return outcome

  const wasNeverSent = status === 503 && error instanceof QuorateError
  return wasNeverSent ? 'unapplied' : undefined
}

/** Returns whether correct code can get this error from the replica. `BadOption` always indicates a bug. */
function isOperationalError(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code !== 'BadOption'
}

/** Returns how far a command got, given the error with which its submission failed. */
export function progressAfter(error: unknown): Progress {
  if (error instanceof Rejection) return 'rejected'
  if (!(error instanceof QuorateError)) return 'in-doubt'
  if (error.code === 'CommandFailed') return 'rejected'

  // After the grace period, the group no longer knows whether an earlier copy was applied (R10.8).
  if (error.code === 'CommandExpired') return error.outcome === 'unknown' ? 'untouched' : 'rejected'

  return error.outcome === 'unknown' || error.code === 'KeyReused' ? 'in-doubt' : 'untouched'
}

/**
 * Rethrows an error with the outcome `unknown`. Use it for a step that follows a change, because the call is
 * then partly applied even if this step was not. Clients retry such a call for longer, as during a stall.
 */
export function failAfterChange(error: unknown): never {
  if (!(error instanceof QuorateError)) throw error
  throw new QuorateError(error.code, error.message, { cause: error, outcome: 'unknown' })
}

/** Returns the body of an error response. */
export function formatFailure({ code, message, details }: RequestError): object {
  // `code` and `message` appear twice so that they come first in the JSON and no detail can overwrite them.
  return { error: Object.assign({ code, message }, details, { code, message }) }
}

/** Wraps an unexpected error from a query or watch in a `ServiceBug`, and returns other errors unchanged. */
export function wrapQueryError(name: string, error: unknown): unknown {
  const isExpected = isOperationalError(error) || error instanceof Rejection || error instanceof RequestError
  if (isExpected) return error

  return new ServiceBug(500, 'query-failed', `The function of '${name}' has thrown an error`, error)
}

/** The log allows 500 levels, some of which go to the envelopes of a command and to the operation's fields. */
const safeInputLevels = 450

/**
 * Wraps the error for a command that the log cannot carry in a `ServiceBug`, and returns other errors unchanged.
 * The log carries all types that a client can send, so the client is to blame only if its input is too deep.
 */
export function wrapEncodingError(command: string, clientInput: unknown, error: unknown): unknown {
  const isUnserializable = error instanceof QuorateError && error.code === 'Unserializable'
  if (!isUnserializable || isDeeperThan(clientInput, safeInputLevels)) return error

  const message = `The service has given the command '${command}' an input that the log cannot carry`
  return new ServiceBug(500, 'bad-command', message, error)
}

function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return false
  if (levels === 0) return true

  const children = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
  return children.some((child) => isDeeperThan(child, levels - 1))
}

/** The replica's errors that the client caused. */
const clientFailures: { readonly [Code in QuorateErrorCode]?: Omit<Failure, 'message'> } = {
  InvalidInput: { status: 400, code: 'bad-request' },
  Unserializable: { status: 400, code: 'bad-request' },
  CommandExpired: { status: 410, code: 'command-expired' },
  // A retry also gets this if its operation submits a different command than it did the first time.
  KeyReused: { status: 422, code: 'key-reused' },
  MetadataFull: { status: 507, code: 'metadata-full' },
  TooManyKeys: { status: 429, code: 'too-many-keys' },
}

/** A rejection that the commands of every service can get. */
const memoryFull = { status: 507, code: 'memory-full' }

/** Converts a code to the kebab case that HTTP responses use: `NoQuorum` becomes `no-quorum`. */
const toHttpCode = (code: QuorateErrorCode): string => code.replace(/(?<=.)[A-Z]/g, '-$&').toLowerCase()

const timeoutMessage =
  'The group did not respond in time. The request may have been applied, or may be applied later. Check its effect before you repeat it, unless you repeat it with the same idempotency key'

/** Messages for clients. They replace the replica's own messages, which are written for programmers. */
const clientMessages: { readonly [Code in QuorateErrorCode]?: string } = {
  NoQuorum:
    'This node has no majority, so it cannot respond. Ask another node, or wait until enough nodes are back',
  DeadlineExceeded:
    'This node was too slow, and nothing was done. Send the request again, or ask another node',
  StatesDiffer:
    'The nodes have different states, and no majority tells which is right. Until an operator repairs the group, it serves only stale reads',
  Closed: 'This node is shutting down. Ask another node',
  Stopped: 'This node has stopped, and its log says why. Ask another node',
}
