// Turns errors into what a client is told: a status, a code for applications, a message for people, and the outcome.

import type { Codec } from '@quorate/client/base'
import type { QuorateErrorCode } from '@quorate/core'
import { QuorateError, Rejection } from '@quorate/core'
import { RequestError, ServiceBug } from '../errors.ts'
import type { Log } from '../overload/log-limits.ts'
/** The facts about a call that decide how its failure is reported. */
export interface CallFacts {
  /** Statuses of rejections, by their codes. Default: 409. */
  readonly statuses?: Readonly<Record<string, number | undefined>> | undefined
  /** Encodes the data of a rejection as the field `data`. Default: its fields become those of the error. */
  readonly codec?: Codec
  /** True if the call has an idempotency key, so that an earlier copy may have been applied. */
  readonly hasKey?: boolean
  /** True if a command was submitted with this key. If it is rejected, so are all its copies. */
  readonly isRemembered?: boolean
  /** True if a command of this call was applied, or still may be. Default: nobody has kept track. */
  readonly mayHaveApplied?: boolean
  /** True if this copy of the call has done nothing. Only its client knows whether there was an earlier one. */
  readonly isOnlyLate?: boolean
}

interface Failure
  extends Pick<RequestError, 'status' | 'code' | 'message'>,
    Partial<Pick<RequestError, 'headers' | 'details'>> {
  /**
   * Whether the command may have been applied. With the status 503 or 504, it concerns this request. Otherwise, it
   * concerns all requests with the same idempotency key.
   */
  readonly outcome?: 'unapplied' | 'unknown' | undefined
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

  /**
   * Returns the failure of a call that has thrown an error. Logs the error if it is a bug.
   * The detail `hasSubmitted` tells a client that it must not send the call again with a new key.
   */
  describe(error: unknown, facts: CallFacts = {}): RequestError {
    const found = this.#classify(error, facts)
    const { status, code, message, outcome, headers, details } = facts.mayHaveApplied
      ? markUnknown({ ...found, details: { ...found.details, hasSubmitted: !facts.isOnlyLate } })
      : found
    return new RequestError(status, code, message, {
      ...(headers && { headers }),
      details: { ...details, ...(outcome && { outcome }) },
    })
  }

  #classify(error: unknown, facts: CallFacts): Failure {
    // An earlier copy of a request with a key may have been applied through a node with another build.
    if (error instanceof ServiceBug) return this.#reportBug(error, !facts.hasKey)
    if (error instanceof RequestError) return { ...error, message: error.message }
    if (error instanceof Rejection) return this.#describeRejection(error, facts)
    if (!(error instanceof QuorateError) || error.code === 'BadOption')
      return this.#reportBug(new ServiceBug(500, 'internal', 'Internal error', error), false)
    const { code, message, outcome, cause = error } = error
    if (code === 'CommandFailed') {
      const bug = new ServiceBug(500, 'reducer-failed', 'The reducer has failed, and changed nothing', cause)
      return this.#reportBug(bug, facts.mayHaveApplied === false && (facts.isRemembered || !facts.hasKey))
    }
    const failure = clientFailures[code]
    if (failure !== undefined) return { ...failure, message, ...(code === 'CommandExpired' && { outcome }) }
    if (outcome === 'unknown') return markUnknown({ status: 503, code: httpCode(code), message })
    const named = code === 'DeadlineExceeded' && !this.#hasMajority() ? 'NoQuorum' : code
    return { status: 503, code: httpCode(named), message: hints[named] ?? message, outcome: 'unapplied' }
  }

  #describeRejection(
    { code, message, data }: Rejection,
    { statuses = {}, codec, isRemembered }: CallFacts,
  ): Failure {
    try {
      // Clients recognize a rejection by its field `data`.
      const details = codec === undefined ? (data as object) : { data: codec.encode(data) ?? null }
      return {
        status: code === memoryFull.code ? memoryFull.status : (statuses[code] ?? 409),
        code,
        message,
        details,
        outcome: isRemembered ? 'unapplied' : undefined,
      }
    } catch (cause) {
      return this.#reportBug(
        new ServiceBug(500, 'bad-result', `The data of the rejection '${code}' cannot be sent`, cause),
        false,
      )
    }
  }

  #reportBug(bug: ServiceBug, isUnapplied: boolean): Failure {
    const { status, code, message, cause } = bug
    const outcome = isUnapplied ? 'unapplied' : undefined
    this.log.error(code === 'internal' ? cause : bug)
    if (!this.#showsBugs)
      return { status, code, outcome, message: `${message}. The log of this node has the details` }
    const { message: detail = String(cause), stack } = Object(cause) as Partial<Error>
    return { status, code, outcome, message: `${message}: ${detail}`, details: { stack } }
  }
}

/** 503 means that the command was not applied and never will be. 504 means that it may have been, or may be later. */
const markUnknown = (failure: Failure): Failure => ({
  ...failure,
  ...(failure.status === 503 && { status: 504, message: unknown }),
  outcome: 'unknown',
})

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
  KeyReused: { status: 422, code: 'key-reused', outcome: 'unknown' },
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
