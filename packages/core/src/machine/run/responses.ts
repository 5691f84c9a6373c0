// The result of a command in two forms: a response, which the session keeps, and an outcome for the process
// that sent the command.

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
 * The reducer threw an error that is no `Rejection`. Its text can differ between replicas, and is left out
 * (R3.6).
 */
export const failedResponse: unique symbol = Symbol('failed')

/**
 * The response of a timer that was due, but was cancelled, replaced or skipped before it ran. Also that of a
 * command that has no input for the version that the group runs.
 */
export const notCalled: unique symbol = Symbol('not called')

/** @throws {Error} the result is a promise, or cannot be stored */
export function resultResponse(result: unknown, command: string): CommandResponse {
  if (typeof (result as { then?: unknown } | null)?.then === 'function') {
    // Without this handler, a rejection of the promise would end every replica.
    if (types.isPromise(result)) result.catch(() => {})
    throw new TypeError(
      `'${command}' returned a promise, but reducers must be synchronous. Do asynchronous work before submit, and ` +
        'pass its result to the command as input',
    )
  }
  return frozenCopy(result, `The result of '${command}'`)
}

/** @throws {Error} the data of the rejection cannot be stored */
export function rejectedResponse({ code, message, data }: Rejection, command: string): RejectedResponse {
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
  /** The command has no input for the version that the group ran. It was not applied. */
  | { readonly type: 'other-version'; readonly number: number }
  /** The session has ended. Whether the command was applied is not known. */
  | { readonly type: 'expired'; readonly number: number }
  /** An earlier command is missing. The process must send this command and all later ones again (R10.5). */
  | { readonly type: 'passed-over'; readonly number: number }
  /** The process has already confirmed that it received the response, so the session no longer keeps it. */
  | { readonly type: 'ignored'; readonly number: number }

/** @param failures errors of this entry's commands, by command number */
export function outcomesOf(
  session: Session | undefined,
  { first, count }: Pick<CommandsBody, 'first' | 'count'>,
  failures: ReadonlyMap<number, MachineFailure>,
): CommandOutcome[] {
  return Array.from({ length: count }, (_, place) => outcomeOf(session, first + place, failures))
}

function outcomeOf(
  session: Session | undefined,
  number: number,
  failures: ReadonlyMap<number, MachineFailure>,
): CommandOutcome {
  if (session === undefined) return { type: 'expired', number }
  const status = session.statusOf(number)
  if (status !== 'completed') return { type: status, number }
  const response = session.respond(number)
  if (response === notCalled) return { type: 'other-version', number }
  if (response === failedResponse) return { type: 'failed', number, failure: failures.get(number) ?? null }
  // A Date or Uint8Array cannot be frozen. Without a copy, the caller could change it in the replicated
  // state.
  if (!(response instanceof RejectedResponse)) {
    return { type: 'result', number, result: frozenCopy(response, 'A result') }
  }
  const data = frozenCopy(response.data, 'The data of a Rejection')
  return { type: 'rejected', number, rejection: new Rejection(response.code, response.message, data) }
}
