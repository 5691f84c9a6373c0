// The codes with which the machine rejects commands, and the input checks that all commands share.

import { Rejection } from '@quorate/core'
import { findNameProblem, nameLengthMax } from './names.ts'

/** Clients match on these codes. A rejected command has changed nothing. */
export const rejections = [
  /** A name, a value or a number is not valid. */
  'bad-request',
  /** The session has ended, and holds nothing. */
  'session-ended',
  /** The session already has a higher `generation`. */
  'superseded',
  /** Another client has a session with this id. */
  'session-exists',
  /** The lock has no holder. */
  'no-lock',
  /** The request or the fencing token does not hold the lock, or has lost it. */
  'not-holder',
  /** The request would deadlock. `cycle` has the first 8 steps. */
  'deadlock',
  /** The owner holds the lock in shared mode. It must release it before it acquires it in exclusive mode. */
  'upgrade-rejected',
  /** The lock is in use with another number of permits. */
  'permits-differ',
  /** `locks.sessionsMax` or `locks.sessionsPerClientMax` is reached. */
  'too-many-sessions',
  /** The session has reached `locks.requestsPerSessionMax`. */
  'too-many-requests',
  /**
   * `locks.waitersMax` or `locks.waitersPerLockMax` is reached, or too many requests need a check for
   * deadlocks.
   */
  'too-many-waiters',
  /** `locks.locksMax` is reached. */
  'too-many-locks',
  /** The lock has too many named values. */
  'too-many-values',
  /** `locks.bytesMax` or `locks.bytesPerClientMax` is reached. */
  'too-many-bytes',
] as const

export type RejectionCode = (typeof rejections)[number]

/** Like `throw ctx.rejection(…)`, for the many checks that have no context. */
export function reject(code: RejectionCode, message: string, data?: unknown): never {
  throw new Rejection(code, message, data)
}

export const idLengthMax = 128
export const valueLengthMax = 4_096

/**
 * Validates a name. The operations' schemas do so too, but code within a node bypasses them.
 *
 * @throws {Rejection} `bad-request`
 */
export function checkName(field: string, name: string, lengthMax: number = nameLengthMax): void {
  const problem = findNameProblem(name, lengthMax)
  if (problem !== null) reject('bad-request', `${field} ${problem}`)
}

/**
 * @throws {Rejection} `bad-request` if the value is neither `null` nor a string of up to `valueLengthMax`
 * characters
 */
export function checkValue(value: string | null): void {
  if (value === null) return

  if (typeof value !== 'string' || value.length > valueLengthMax) {
    reject('bad-request', `value must be a string of at most ${valueLengthMax} characters`)
  }
}
