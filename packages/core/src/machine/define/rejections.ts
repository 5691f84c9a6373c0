// The codes with which a machine rejects commands. A machine may declare them in its `rejections` option, so
// that callers know every code that they can receive. The compiler checks calls to `ctx.rejection`, but it
// cannot see what a function throws, so each reducer is also checked at run time.

import { inspect } from 'node:util'
import { failOnProblem, unknownName } from '../../check-options.ts'
import { badOption, QuorateError, Rejection } from '../../errors.ts'
import type { UserFunction } from '../run/machine-functions.ts'
import type { Machine } from './machine.ts'

const reservedCodes = ['too-many-timers', 'too-many-effects', 'memory-full'] as const

/** The codes with which Quorate itself rejects a command of any machine when a limit is reached. */
export type ReservedRejectionCode = (typeof reservedCodes)[number]

export function isReservedCode(code: string): boolean {
  return reservedCodes.some((reserved) => reserved === code)
}

/** A machine's declared and reserved rejection codes, or `string` if it does not declare any. */
export type RejectionCodeOf<M> = M extends Machine ? NonNullable<M['rejections']>[number] : never

/**
 * Returns whether `error` is a `Rejection` with the given code. Passing a code that the machine does not
 * declare is a compile error. If `code` is omitted, any of the machine's codes matches, and `error.code` is
 * narrowed to their union.
 *
 * ```ts
 * try {
 *   await replica.submit.withdraw(50)
 * } catch (error) {
 *   if (!isRejection(error, account, 'insufficient-funds')) throw error
 * }
 * ```
 *
 * @throws {QuorateError} `BadOption` if the machine does not declare `code`
 */
export function isRejection<M extends Machine, Code extends RejectionCodeOf<M> = RejectionCodeOf<M>>(
  error: unknown,
  { rejections }: M,
  code?: Code,
): error is Rejection<Code> {
  if (code !== undefined && rejections !== null) {
    failOnProblem('isRejection: ', unknownName([code], rejections, 'code '))
  }

  if (!(error instanceof Rejection)) return false
  if (code !== undefined) return error.code === code
  return rejections?.includes(error.code) ?? true
}

/** Validates the `rejections` option and adds the reserved codes. Returns `null` if it was omitted. */
export function resolveRejectionCodes(declared: unknown): readonly string[] | null {
  if (declared === undefined) return null

  if (!Array.isArray(declared) || !declared.every((code) => typeof code === 'string' && code !== '')) {
    badOption(`rejections must be a list of codes, such as ['not-found'] (got ${inspect(declared)})`)
  }

  const codes = new Set<string>([...declared, ...reservedCodes])
  return Object.freeze([...codes])
}

/** Wraps a reducer so that a rejection whose code is not in `codes` becomes a failure of the command. */
export function forbidUndeclaredCodes(
  name: string,
  reducer: UserFunction,
  codes: readonly string[] | null,
): UserFunction {
  if (codes === null) return reducer

  return (state, input, context) => {
    try {
      return reducer(state, input, context)
    } catch (cause) {
      const isUndeclared = cause instanceof Rejection && !codes.includes(cause.code)
      if (!isUndeclared) throw cause

      const message =
        `'${name}' rejected a command with the code ${inspect(cause.code)}, which the machine does not declare. ` +
        "Correct the code, or add it to the machine's rejections"
      throw new QuorateError('BadOption', message, { cause })
    }
  }
}
