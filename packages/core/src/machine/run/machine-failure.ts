// Errors that a machine's functions throw. Most undo one command. A few stop the replica: see
// `isDeterministic`.

import { messageOf, QuorateError, Rejection } from '../../errors.ts'
import { isError } from '../../realms.ts'

/** The phases in which an entry runs functions of the machine, in this order. */
export type Phase = 'timers' | 'migration' | 'membership' | 'commands' | 'effects'
export const phases: readonly Phase[] = ['timers', 'migration', 'membership', 'commands', 'effects']

/**
 * An error that a function of the machine threw, except for a command's `Rejection`. The changes were undone.
 */
export interface MachineFailure {
  readonly phase: Phase
  /** Index of the command among those of its phase. */
  readonly place: number
  /** Name of the command, or of the machine's function, such as `onMembership`. */
  readonly name: string
  readonly error: unknown
}

/** Names a function of the machine at the start of a sentence. */
export function describeFunction({ phase, name }: Pick<MachineFailure, 'phase' | 'name'>): string {
  if (phase === 'commands') return `The reducer '${name}'`
  if (phase === 'timers') return `The timer '${name}'`
  return phase === 'effects' ? `The function 'done' of the effect '${name}'` : name
}

/**
 * Returns whether every replica gets this error. Replicas may differ in stack, memory and reducers (R3.6).
 */
export function isDeterministic(error: unknown): boolean {
  if (!isError(error)) return true
  const isUnknown = error instanceof QuorateError && error.code === 'UnknownReducer'
  return !isUnknown && !isExhaustion(error) && !isExhaustion(error.cause)
}

/**
 * Matches only whole messages, because some messages quote a client's input. Otherwise, a client could stop
 * the replicas by sending one of these messages.
 */
const isExhaustion = (error: unknown): boolean =>
  isError(error) &&
  error.name === 'RangeError' &&
  /^(Maximum call stack size exceeded|Array buffer allocation failed)$/.test(error.message)

/**
 * Returns `thrown`, or a `TypeError` if `thrown` has properties that cannot be read, such as a getter that
 * throws.
 */
export function readable(thrown: unknown): unknown {
  try {
    messageOf(thrown)
    isDeterministic(thrown)
    return thrown
  } catch {
    return new TypeError('The thrown value cannot be read. Throw an Error with a message, or a Rejection')
  }
}

const frozen =
  /^Cannot (assign to read only property|add property|delete property|define property|redefine property|set property)|^\[Immer\] This object has been frozen/

/** Matches errors about a draft that was used after its reducer or `Table.update` had ended. */
const revoked = /a proxy that has been revoked/

/**
 * Returns the message of an error that a machine threw. For common mistakes, adds a hint on how to fix them.
 */
export function explain(thrown: unknown): string {
  const message = messageOf(thrown)
  const hint = hintFor(thrown, message)
  return hint === '' ? message : `${message} (${hint})`
}

function hintFor(thrown: unknown, message: string): string {
  if (thrown instanceof Rejection) return 'only commands can be rejected'
  if (message.endsWith(' could not be cloned.')) {
    return "the state of a reducer is a draft. Copy it with spread syntax, or clone the result of immer's current()"
  }
  if (!isError(thrown)) return ''
  if (revoked.test(message)) {
    return (
      'a part of the state was used after its reducer or Table.update had returned. ' +
      'Copy what you want to keep'
    )
  }
  return frozen.test(message)
    ? 'a reducer may change the draft that it gets as state, but not its context, replica.state, or objects that ' +
        'existed before the command. Copy what you want to change'
    : ''
}
