// Classifies and explains the errors that a machine's functions throw.
//
// Most errors are deterministic: every replica gets them at the same point, so each one can undo the call and
// carry on. A replica that gets an error that its peers might not get, such as a stack overflow, has to stop
// instead, because its state could otherwise diverge (R3.6).

import { messageOf, QuorateError, Rejection } from '../../errors.ts'
import { isError } from '../../realms.ts'

/** The phases in which an entry runs functions of the machine, in this order. */
export type Phase = 'timers' | 'migration' | 'membership' | 'commands' | 'effects'
export const phases: readonly Phase[] = ['timers', 'migration', 'membership', 'commands', 'effects']

/**
 * An error thrown by one of the machine's functions, whose changes were undone. A command's `Rejection` is a
 * normal outcome and does not count as a failure.
 */
export interface MachineFailure {
  readonly phase: Phase

  /** Position of the call within its phase. */
  readonly place: number

  /** Name of the command, or of the machine's function, such as `onMembership`. */
  readonly name: string

  readonly error: unknown
}

/**
 * V8's messages for running out of stack or memory. The pattern is anchored because other messages may quote
 * a client's input, and a client must not be able to stop the replicas by sending one of these phrases.
 */
const exhaustionPattern = /^(Maximum call stack size exceeded|Array buffer allocation failed)$/

/** V8's and immer's messages for an attempt to modify a frozen object. */
const frozenObjectPattern =
  /^Cannot (assign to read only property|add property|delete property|define property|redefine property|set property)|^\[Immer\] This object has been frozen/

/** V8's message for a draft that is used after its reducer or `Table.update` has returned. */
const revokedDraftPattern = /a proxy that has been revoked/

/** Describes one of the machine's functions, in a form that can start a sentence. */
export function describeFunction({ phase, name }: Pick<MachineFailure, 'phase' | 'name'>): string {
  switch (phase) {
    case 'commands':
      return `The reducer '${name}'`
    case 'timers':
      return `The timer '${name}'`
    case 'effects':
      return `The function 'done' of the effect '${name}'`
    default:
      return name
  }
}

/**
 * Returns whether every replica gets this error. Replicas may differ in how much stack and memory they have,
 * and in which reducers their builds define (R3.6).
 */
export function isDeterministic(error: unknown): boolean {
  if (!isError(error)) return true

  const isUnknownReducer = error instanceof QuorateError && error.code === 'UnknownReducer'
  return !isUnknownReducer && !isExhaustion(error) && !isExhaustion(error.cause)
}

function isExhaustion(error: unknown): boolean {
  return isError(error) && error.name === 'RangeError' && exhaustionPattern.test(error.message)
}

function isStackOverflow(error: Error): boolean {
  return isExhaustion(error) && error.message.includes('call stack')
}

/**
 * Returns `thrown` if it is safe to inspect, and a `TypeError` otherwise. A reducer can throw any value,
 * including an object whose getters throw in turn.
 */
export function toReadableError(thrown: unknown): unknown {
  try {
    // Probe the properties that error handling is going to read.
    messageOf(thrown)
    isDeterministic(thrown)
    return thrown
  } catch {
    return new TypeError('The thrown value cannot be read. Throw an Error with a message, or a Rejection')
  }
}

/** Returns the message of an error that a machine threw, with a hint if it points to a common mistake. */
export function explain(thrown: unknown): string {
  const message = messageOf(thrown)
  const hint = findHint(thrown, message)
  return hint === null ? message : `${message} (${hint})`
}

function findHint(thrown: unknown, message: string): string | null {
  if (thrown instanceof Rejection) return 'only commands can be rejected'
  if (message.endsWith(' could not be cloned.')) {
    return "the state of a reducer is a draft. Copy it with spread syntax, or clone the result of immer's current()"
  }
  if (!isError(thrown)) return null

  if (isStackOverflow(thrown)) {
    return (
      'unless the recursion is endless, a larger stack can be enough. Start every replica with ' +
      '"node --stack-size=KB", and stay below the limit that "ulimit -s" shows'
    )
  }
  if (revokedDraftPattern.test(message)) {
    return (
      'a part of the state was used after its reducer or Table.update had returned. ' +
      'Copy what you want to keep'
    )
  }
  if (frozenObjectPattern.test(message)) {
    return (
      'a reducer may change the draft that it gets as state, but not its context, replica.state, or objects that ' +
      "existed before the command. Change a table's row with table.update, and copy anything else"
    )
  }
  return null
}
