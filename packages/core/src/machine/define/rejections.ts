// The codes with which a machine rejects commands. The compiler checks `ctx.rejection`, but it cannot check
// what a function throws. So each reducer is also checked when it runs.

import { inspect } from 'node:util'
import { failOnProblem, unknownName } from '../../check-options.ts'
import { badOption, QuorateError, Rejection } from '../../errors.ts'
import type { ReducerFunction } from '../run/machine-functions.ts'
import type { Machine } from './machine.ts'

const reservedCodes = ['too-many-timers', 'too-many-effects', 'memory-full'] as const

/** The codes with which Quorate rejects a command of any machine at a limit. */
export type ReservedRejectionCode = (typeof reservedCodes)[number]

export const isReservedCode = (code: string): boolean => reservedCodes.some((each) => each === code)

/**
 * The codes that a machine declares in `rejections`, and the reserved ones. `string` if it has no
 * `rejections`.
 */
export type RejectionCodeOf<M> = M extends Machine ? NonNullable<M['rejections']>[number] : never

/**
 * Returns whether `error` is a `Rejection` with this code. A code that the machine does not declare does not
 * compile. Without `code`, any code of the machine matches, and `error.code` has their type.
 *
 * ```ts
 * try {
 *   await replica.submit.withdraw(50)
 * } catch (error) {
 *   if (!isRejection(error, account, 'insufficient-funds')) throw error
 * }
 * ```
 *
 * @throws {QuorateError} `BadOption`: the machine does not declare `code`
 */
export function isRejection<M extends Machine, Code extends RejectionCodeOf<M> = RejectionCodeOf<M>>(
  error: unknown,
  { rejections }: M,
  code?: Code,
): error is Rejection<Code> {
  if (code !== undefined && rejections !== null) {
    failOnProblem('isRejection: ', unknownName([code], rejections, 'code '))
  }
  const codes: readonly string[] | null = code === undefined ? rejections : [code]
  return error instanceof Rejection && (codes?.includes(error.code) ?? true)
}

/** Returns the declared codes and the reserved ones; `null` if the machine declares none. */
export function checkRejections(declared: unknown): readonly string[] | null {
  if (declared === undefined) return null
  if (!Array.isArray(declared) || !declared.every((code) => typeof code === 'string' && code !== '')) {
    badOption(`rejections must be a list of codes, such as ['not-found'] (got ${inspect(declared)})`)
  }
  return Object.freeze([...new Set<string>([...declared, ...reservedCodes])])
}

/** Returns a reducer that fails if it rejects a command with a code that is not in `codes`. */
export function forbidUndeclaredCodes(
  name: string,
  reducer: ReducerFunction,
  codes: readonly string[] | null,
): ReducerFunction {
  if (codes === null) return reducer
  return (state, input, context) => {
    try {
      return reducer(state, input, context)
    } catch (cause) {
      if (!(cause instanceof Rejection) || codes.includes(cause.code)) throw cause
      const message =
        `'${name}' rejected a command with the code ${inspect(cause.code)}, which the machine does not declare. ` +
        "Correct the code, or add it to the machine's rejections"
      throw new QuorateError('BadOption', message, { cause })
    }
  }
}
