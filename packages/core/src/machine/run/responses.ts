// A command's outcome, in two forms. The *response* is replicated: every replica stores it in the
// sender's session, so that a repeated command gets the same result. The *outcome* is local to the replica
// that sent the command. It is derived from the response, and also covers commands that were not applied.

import { types } from 'node:util'
import { Rejection } from '../../errors.ts'
import type { CommandsBody } from '../../model/entry.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import type { Session } from '../state/sessions.ts'
import type { MachineFailure } from './machine-failure.ts'

/** The response to a command: its result, a `RejectedResponse`, `failedResponse` or `notCalled`. */
export type CommandResponse = unknown

/** The reducer threw a `Rejection` with this content. */
export class RejectedResponse {
  readonly code: string
  readonly message: string
  readonly data: unknown

  constructor(code: string, message: string, data: unknown) {
    this.code = code
    this.message = message
    this.data = data
  }
}

/**
 * The reducer threw something other than a `Rejection`. The error itself is not stored, because its message
 * can differ between replicas (R3.6).
 */
export const failedResponse: unique symbol = Symbol('failed')

/**
 * No function was called, either because a due timer was cancelled, replaced or skipped before its turn, or
 * because a command has no input for the version that the group runs.
 */
export const notCalled: unique symbol = Symbol('not called')

/**
 * Converts a reducer's return value into a response.
 *
 * @throws {Error} if the result is a promise or cannot be serialized
 */
export function toResultResponse(result: unknown, command: string): CommandResponse {
  const isThenable = typeof (result as { then?: unknown } | null)?.then === 'function'
  if (isThenable) {
    // An unhandled rejection of this promise would crash every replica.
    if (types.isPromise(result)) result.catch(() => {})

    throw new TypeError(
      `'${command}' returned a promise, but reducers must be synchronous. Do asynchronous work before submit, and ` +
        'pass its result to the command as input',
    )
  }

  return frozenCopy(result, `The result of '${command}'`)
}

/**
 * Converts a reducer's rejection into a response.
 *
 * @throws {Error} if the rejection's data cannot be serialized
 */
export function toRejectedResponse({ code, message, data }: Rejection, command: string): RejectedResponse {
  return new RejectedResponse(
    String(code),
    String(message),
    frozenCopy(data, `The data of the Rejection of '${command}'`),
  )
}

/** The outcome of a command. `number` is its number in the session of the process that sent it. */
export type CommandOutcome =
  | { readonly type: 'result'; readonly number: number; readonly result: unknown }
  | { readonly type: 'rejected'; readonly number: number; readonly rejection: Rejection }
  /**
   * The reducer threw an error. `failure` is `null` if the entry only repeats a command that ran before, or
   * if the response comes from a snapshot.
   */
  | { readonly type: 'failed'; readonly number: number; readonly failure: MachineFailure | null }
  /** The command has no input for the version that the group ran, so it was not applied. */
  | { readonly type: 'other-version'; readonly number: number }
  /** The session has expired, so it is unknown whether the command was applied. */
  | { readonly type: 'expired'; readonly number: number }
  /** An earlier command is missing. The process must send this command and all later ones again (R10.5). */
  | { readonly type: 'passed-over'; readonly number: number }
  /** The process has already confirmed that it received the response, so the session no longer keeps it. */
  | { readonly type: 'ignored'; readonly number: number }

/**
 * Returns the outcomes of `count` consecutive commands, starting with the number `first`.
 *
 * @param session the sender's session, or `undefined` if it has expired
 * @param failures the errors that commands threw in the current entry, by command number
 */
export function listOutcomes(
  session: Session | undefined,
  { first, count }: Pick<CommandsBody, 'first' | 'count'>,
  failures: ReadonlyMap<number, MachineFailure>,
): CommandOutcome[] {
  const outcomes: CommandOutcome[] = []
  for (let number = first; number < first + count; number++) {
    outcomes.push(findOutcome(session, number, failures))
  }
  return outcomes
}

function findOutcome(
  session: Session | undefined,
  number: number,
  failures: ReadonlyMap<number, MachineFailure>,
): CommandOutcome {
  if (session === undefined) return { type: 'expired', number }

  const status = session.statusOf(number)
  if (status !== 'completed') return { type: status, number }

  const response = session.responseTo(number)
  if (response === notCalled) return { type: 'other-version', number }
  if (response === failedResponse) return { type: 'failed', number, failure: failures.get(number) ?? null }

  // Hand out copies. Freezing does not protect a Date or Uint8Array, so the caller could otherwise modify the
  // replicated state through it.
  if (response instanceof RejectedResponse) {
    const data = frozenCopy(response.data, 'The data of a Rejection')
    return { type: 'rejected', number, rejection: new Rejection(response.code, response.message, data) }
  }
  return { type: 'result', number, result: frozenCopy(response, 'A result') }
}
