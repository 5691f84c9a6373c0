// The two errors that applications see. A `QuorateError` reports a failure in the framework or in the way it
// was used, while a `Rejection` is the machine's own decision to turn a command down.

import { inspect } from 'node:util'
import { recognizeCopies, summaryOf } from '@quorate/util'
import { isError } from './realms.ts'

/**
 * Whether a command that failed can still take effect:
 *
 * - `'unapplied'`: it never will.
 * - `'unknown'`: it may have been applied already, or may be applied later.
 */
export type Outcome = 'unapplied' | 'unknown'

/** Identifies the kind of error. Applications should check the code, as the message is meant for people. */
export type QuorateErrorCode =
  /** Too many commands or reads are in flight, or events were not read in time. */
  | 'Overloaded'
  /** The group expired this process's session. Open commands may or may not have been applied. */
  | 'SessionExpired'
  /** This replica has no quorum, or is still catching up, so it cannot serve linearizable reads. */
  | 'NoQuorum'
  /** `changeVoters` or `recover` would do harm, or cannot currently succeed. The message says why. */
  | 'Rejected'
  /** The call's deadline passed. */
  | 'DeadlineExceeded'
  /** The call's signal fired. */
  | 'Aborted'
  /** The replica was closed. */
  | 'Closed'
  /** The replica stopped itself, because it could not continue correctly. `cause` has the reason. */
  | 'Stopped'
  /** An option, an argument or a machine's definition is not valid. */
  | 'BadOption'
  /** The input does not fit the command's schema. `cause` has the schema's issues. */
  | 'InvalidInput'
  /** The idempotency key was already used for another command or input. */
  | 'KeyReused'
  /** The idempotency keys of this client, or of all clients together, have reached their limit. */
  | 'TooManyKeys'
  /** The records of `replica.metadata` have reached their limit. */
  | 'MetadataFull'
  /**
   * The command reached the log after its `notAfterMs`. The outcome applies to all copies with its
   * idempotency key.
   */
  | 'CommandExpired'
  /** A value cannot be encoded or compared. The message gives the path to the offending part. */
  | 'Unserializable'
  /** Encoded data is damaged, or was written by other software. */
  | 'Malformed'
  /** Stored data is intact, but another build wrote it in a format that this one cannot read. Keep the data. */
  | 'UnknownFormat'
  /** The reducer threw an error other than a `Rejection`: see `cause`. The command changed nothing. */
  | 'CommandFailed'
  /**
   * `initial` or `migrate` threw an error, or a function of the machine exhausted the stack or the memory.
   * The replica cannot continue.
   */
  | 'MachineFailed'
  /** A reducer used something that differs between replicas: a clock, randomness or I/O. */
  | 'Nondeterministic'
  /** The log contains a command for which this build has no reducer. */
  | 'UnknownReducer'
  /**
   * The machine was changed without a new version. It has different commands, timers, effects or indexes than
   * the stored data, or a replay of the log produces a different state than before the restart.
   */
  | 'MachineChanged'
  /** A snapshot or stored data belongs to another machine. `openReplica` throws `BadOption` for such data. */
  | 'WrongMachine'
  /** The group or stored data has a newer version than this build supports, or than `replica.previous`. */
  | 'VersionTooNew'
  /** The version of the group or of the stored data is too old for this build, or for the command or read. */
  | 'VersionTooOld'
  /** This replica's state differs from that of the majority. */
  | 'Diverged'
  /** The replicas' states differ and none has a majority, so commands and linearizable reads are rejected. */
  | 'StatesDiffer'
  /** The storage failed, or its content is not consistent. The replica has stopped. */
  | 'StorageFailed'

/** Properties of a `QuorateError` besides its code and message. */
export interface QuorateErrorOptions {
  readonly cause?: unknown
  readonly outcome?: Outcome | undefined
}

/**
 * The error that this package throws for everything except a machine's own `Rejection`.
 *
 * Transports and storage backends throw other errors. `openReplica` and `replica.close` pass these on. In
 * other calls, they are the `cause` of a `QuorateError`.
 *
 * ```ts
 * try {
 *   await replica.submit.add(5)
 * } catch (error) {
 *   if (error instanceof QuorateError && error.outcome === 'unapplied') retryLater()
 *   else throw error
 * }
 * ```
 */
export class QuorateError extends Error {
  override readonly name = 'QuorateError'
  readonly code: QuorateErrorCode

  /** Whether the command can still take effect. `undefined` if the error is not about a command. */
  readonly outcome: Outcome | undefined

  constructor(code: QuorateErrorCode, message: string, { cause, outcome }: QuorateErrorOptions = {}) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
    this.outcome = outcome
  }

  /** Includes the message, which `JSON.stringify` omits for errors. */
  toJSON(): object {
    const { name, code, message, outcome } = this
    return { name, code, message, outcome }
  }
}

recognizeCopies(QuorateError, 'QuorateError')

/**
 * A reducer throws this to reject a command: see `ctx.rejection`. The command then changes nothing, and the
 * caller of `submit` receives an equal `Rejection`: see `isRejection`. The handler of an effect throws it to
 * fail permanently, without further attempts.
 *
 * `code` and `data` are replicated state. The message is not, so it can change without a new machine version.
 *
 * Applications choose the codes. Three are reserved: `too-many-timers`, `too-many-effects` and `memory-full`.
 *
 * ```ts
 * if (state.balance < amount) throw ctx.rejection('insufficient-funds', 'The balance is too low', { amount })
 * ```
 */
export class Rejection<Code extends string = string, Data = unknown> extends Error {
  override readonly name = 'Rejection'
  readonly code: Code

  /** Details for the caller. May hold anything that the input of a command may hold. */
  readonly data: Data

  constructor(code: Code, message: string = code, data?: NoInfer<Data>) {
    super(message)
    this.code = code
    this.data = data as Data
  }
}

recognizeCopies(Rejection, 'Rejection')

/** Throws a `QuorateError` with the code `BadOption`. */
export function badOption(message: string): never {
  throw new QuorateError('BadOption', message)
}

/** The advice for data that is intact, but that this build cannot use. It never leads to an empty group. */
export const keepDataAdvice = 'Nothing in it was changed. Keep it, and open it with the build that wrote it'

/**
 * Creates the error for stored data whose checksums are right, but whose format is unknown.
 *
 * @param subject the start of the message, such as 'The stored log'
 * @param part what cannot be read, such as 'its record'
 */
export function otherBuildError(subject: string, part: string, cause?: unknown): QuorateError {
  const problem = `${subject} is intact, but another build of Quorate wrote it, and this one cannot read ${part}`
  return new QuorateError('UnknownFormat', `${problem}. ${keepDataAdvice}`, { cause })
}

/** The advice for a damaged data directory. Every node may get it, so it has to be safe on all. */
export const damageAdvice: string =
  'If another voter still has its data and starts without an error, move this directory away, keep it, and ' +
  'open the replica with an empty one, so that it fetches the state. ' +
  'Otherwise, restore a backup, because empty directories would start an empty group'

/**
 * Runs a callback without letting it interrupt the caller. Anything it throws becomes an uncaught exception.
 */
export function runIsolated(callback: () => void): void {
  try {
    callback()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}

/** Describes any thrown value, so that it can be quoted in another error message. */
export function messageOf(thrown: unknown): string {
  if (isError(thrown)) {
    if (typeof thrown.message !== 'string') return 'an error whose message is not text'
    return summaryOf(thrown)
  }

  if (typeof thrown === 'object') return inspect(thrown, { depth: 1, breakLength: Number.POSITIVE_INFINITY })
  return String(thrown)
}
