// Turns errors into what a client is told: a status, a code for applications, a message for people, and the
// outcome.

import { reasonOf } from '@quorate/client/base'
import type { Codec } from '@quorate/client/internal'
import type { QuorateErrorCode } from '@quorate/core'
import { QuorateError, Rejection } from '@quorate/core'
import { RequestError, ServiceBug } from '../errors.ts'
import type { Log } from '../overload/log-limits.ts'

/**
 * How far a call has got with its command. This alone decides the outcome of a failure, whatever the code of
 * the operation has made of the error (C4.1).
 *
 * - `untouched`: this copy of the call has done nothing. Only its client knows whether there was an earlier
 *   one.
 * - `rejected`: the group has rejected the command, and with it all copies that have the same key.
 * - `in-doubt`: the command may have been applied, or may be applied later.
 * - `applied`: it was applied, and the call has failed afterwards.
 */
export type Progress = 'untouched' | 'rejected' | 'in-doubt' | 'applied'

const outcomes = {
  untouched: undefined,
  rejected: 'unapplied',
  'in-doubt': 'unknown',
  applied: 'unknown',
} as const

/** The facts about a call that decide how its failure is reported. */
export interface CallFacts {
  /** Statuses of rejections, by their codes. Default: 409. */
  readonly statuses?: Readonly<Record<string, number | undefined>> | undefined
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

  /** Returns the failure of a call that has thrown an error. Logs the error if it is a bug. */
  describe(error: unknown, facts: CallFacts = {}): RequestError {
    const { status, code, message, headers, details, isInDoubt } = this.#classify(error, facts)
    const { progress = 'untouched' } = facts
    // 503 means that this request was not applied and never will be. 504 means that it may have been, or may
    // be later.
    const isUnsent = status === 503 && error instanceof QuorateError
    const outcome = isInDoubt ? 'unknown' : (outcomes[progress] ?? (isUnsent ? 'unapplied' : undefined))
    const isTimeout = status === 503 && outcome === 'unknown'
    return new RequestError(isTimeout ? 504 : status, code, isTimeout ? unknown : message, {
      ...(headers && { headers }),
      details: { ...details, ...(outcome && { outcome }) },
    })
  }

  #classify(error: unknown, facts: CallFacts): Failure {
    if (error instanceof ServiceBug) return this.#reportBug(error)
    if (error instanceof RequestError) return { ...error, message: error.message }
    if (error instanceof Rejection) return this.#describeRejection(error, facts)
    // Code that has failed in an unforeseen way may have changed anything.
    if (!(error instanceof QuorateError) || error.code === 'BadOption') {
      return { ...this.#reportBug(new ServiceBug(500, 'internal', 'Internal error', error)), isInDoubt: true }
    }
    const { code, message, outcome, cause = error } = error
    if (code === 'CommandFailed') {
      return this.#reportBug(
        new ServiceBug(500, 'reducer-failed', 'The reducer has failed, and changed nothing', cause),
      )
    }
    const failure = clientFailures[code]
    if (failure !== undefined) return { ...failure, message }
    if (outcome === 'unknown') return { status: 503, code: httpCode(code), message, isInDoubt: true }
    const named = code === 'DeadlineExceeded' && !this.#hasMajority() ? 'NoQuorum' : code
    return { status: 503, code: httpCode(named), message: hints[named] ?? message }
  }

  #describeRejection({ code, message, data }: Rejection, { statuses = {}, codec }: CallFacts): Failure {
    try {
      // Clients recognize a rejection by its field `data`.
      const details = codec === undefined ? (data as object) : { data: codec.encode(data) ?? null }
      return {
        status: code === memoryFull.code ? memoryFull.status : (statuses[code] ?? 409),
        code,
        message,
        details,
      }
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
    const { stack } = Object(cause) as Partial<Error>
    return { status, code, message: `${message}: ${reasonOf(cause)}`, details: { stack } }
  }
}

/** Returns how far a command has got whose submission has failed. */
export function progressAfter(error: unknown): Progress {
  if (error instanceof Rejection) return 'rejected'
  if (!(error instanceof QuorateError)) return 'in-doubt'
  if (error.code === 'CommandFailed') return 'rejected'
  // After its grace, the group has forgotten whether an earlier copy was applied (R10.8).
  if (error.code === 'CommandExpired') return error.outcome === 'unknown' ? 'untouched' : 'rejected'
  return error.outcome === 'unknown' || error.code === 'KeyReused' ? 'in-doubt' : 'untouched'
}

/**
 * Throws the error of a step that follows a change. The call was then partly applied, even if this step was
 * not. Clients repeat such a call for longer, as after a stall.
 */
export function failAfterChange(error: unknown): never {
  if (!(error instanceof QuorateError)) throw error
  throw new QuorateError(error.code, error.message, { cause: error, outcome: 'unknown' })
}

/** Returns the body of a response. The details come last, but cannot replace the code and the message. */
export const formatFailure = ({ code, message, details }: RequestError): object => ({
  error: Object.assign({ code, message }, details, { code, message }),
})

/** Returns the error that a client gets if the code of a query or watch throws. */
export function blameQuery(name: string, error: unknown): unknown {
  const isExpected =
    error instanceof QuorateError
      ? error.code !== 'BadOption'
      : error instanceof Rejection || error instanceof RequestError
  return isExpected
    ? error
    : new ServiceBug(500, 'query-failed', `The function of '${name}' has thrown an error`, error)
}

/** Errors for which the client is to blame. */
const clientFailures: { readonly [Code in QuorateErrorCode]?: Omit<Failure, 'message'> } = {
  InvalidInput: { status: 400, code: 'bad-request' },
  Unserializable: { status: 400, code: 'bad-request' },
  CommandExpired: { status: 410, code: 'command-expired' },
  // A retry gets this, too, if its operation submits another command than at first.
  KeyReused: { status: 422, code: 'key-reused' },
  MetadataFull: { status: 507, code: 'metadata-full' },
  TooManyKeys: { status: 429, code: 'too-many-keys' },
}

/** A rejection that the commands of every service can get. */
const memoryFull = { status: 507, code: 'memory-full' }

/** HTTP spells all codes alike: `NoQuorum` becomes `no-quorum`. */
const httpCode = (code: QuorateErrorCode): string => code.replace(/(?<=.)[A-Z]/g, '-$&').toLowerCase()

const unknown =
  'The group did not respond in time. The request may have been applied, or may be applied later. Check its effect before you repeat it, unless you repeat it with the same idempotency key'

/** Messages for HTTP clients. The errors' own messages are for programmers. */
const hints: { readonly [Code in QuorateErrorCode]?: string } = {
  NoQuorum:
    'This node has no majority, so it cannot respond. Ask another node, or wait until enough nodes are back',
  DeadlineExceeded:
    'This node was too slow, and nothing was done. Send the request again, or ask another node',
  Closed: 'This node is shutting down. Ask another node',
  Stopped: 'This node has stopped, and its log says why. Ask another node',
}
