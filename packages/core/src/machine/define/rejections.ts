// The codes with which a machine rejects commands. A machine may declare them in its `rejections` option, so
// that callers know every code that they can receive. The compiler checks calls to `ctx.rejection`, but it
// cannot see what a function throws, so each reducer is also checked at run time.

import { inspect } from 'node:util'
import { failOnProblem, unknownName } from '../../check-options.ts'
import { badOption, QuorateError, Rejection } from '../../errors.ts'
import type { UserFunction } from '../run/machine-functions.ts'
import { checkDeclaration, type EventDeclaration } from './declare-events.ts'
import type { Machine } from './machine.ts'
import type { Immutable } from './mutability.ts'

const reservedCodes = ['too-many-timers', 'too-many-effects', 'memory-full'] as const

/** The codes with which Quorate itself rejects a command of any machine when a limit is reached. */
export type ReservedRejectionCode = (typeof reservedCodes)[number]

export function isReservedCode(code: string): boolean {
  return reservedCodes.some((reserved) => reserved === code)
}

/** A machine's declared and reserved rejection codes, or `string` if it does not declare any. */
export type RejectionCodeOf<M> = M extends Machine ? NonNullable<M['rejections']>[number] : never

/**
 * Turns the option `rejectionData` into the type of each code's data. The condition makes the compiler spell the
 * result out, because an application's declaration files could not name this type.
 */
export type DeclaredData<Declarations> = unknown extends Declarations
  ? unknown
  : {
      readonly [Code in keyof Declarations]: Declarations[Code] extends EventDeclaration<infer Data>
        ? Immutable<Data>
        : never
    }

/** The type of `data` in a machine's rejections with this code. It is `unknown` unless the machine declares it. */
export type RejectionDataOf<M, Code> = M extends { readonly '~rejectionData'?: infer Data }
  ? Code extends keyof Data
    ? Data[Code]
    : unknown
  : unknown

/** One `Rejection` for each code, so that a check of `code` narrows `data`. */
type RejectionOf<M, Code extends string> = Code extends unknown
  ? Rejection<Code, RejectionDataOf<M, Code>>
  : never

/**
 * Returns whether `error` is a `Rejection` with the given code. Passing a code that the machine does not
 * declare is a compile error. If `code` is omitted, any of the machine's codes matches, and `error.code` is
 * narrowed to their union. `error.data` has the type that `rejectionData` declares.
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
): error is RejectionOf<M, Code> {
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

export function checkRejectionData(declarations: unknown, codes: readonly string[] | null): void {
  if (declarations === undefined) return

  if (typeof declarations !== 'object' || declarations === null || '~standard' in declarations) {
    badOption(
      `rejectionData must be an object with a declaration for each code (got ${inspect(declarations)})`,
    )
  }

  for (const [code, declaration] of Object.entries(declarations)) {
    if (codes === null || !codes.includes(code) || isReservedCode(code)) {
      badOption(`rejectionData has the code ${inspect(code)}, which the option rejections must list`)
    }
    checkDeclaration(`rejectionData.${code}`, declaration, 'declareData')
  }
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
