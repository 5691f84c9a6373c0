// Argument validation that all transports share, so that callers without TypeScript get the same clear errors
// from every implementation.

import { inspect } from 'node:util'
import { badOption } from '../errors.ts'
import { checkGroupName } from '../model/group.ts'
import { isBytes } from '../realms.ts'
import type { DirectListener, Member, TransportListener } from './transport.ts'

/** Formats an invalid value briefly enough to quote it in an error message. */
function preview(value: unknown): string {
  return inspect(value, { depth: 0, maxArrayLength: 3, maxStringLength: 40 })
}

/**
 * Checks the arguments of `Transport.join`.
 *
 * @throws {QuorateError} `BadOption` if the group name or a listener is invalid
 */
export function checkJoin(group: string, listener: TransportListener, direct?: DirectListener): void {
  checkGroupName(group)
  checkListener('The listener of join', listener)
  if (direct !== undefined) checkListener('The direct listener of join', direct)
}

/**
 * Checks a callback argument.
 *
 * @param subject what the error message calls the argument, such as `'The listener of join'`
 * @throws {QuorateError} `BadOption` if `listener` is not a function
 */
export function checkListener(subject: string, listener: unknown): void {
  if (typeof listener !== 'function') badOption(`${subject} must be a function (got ${preview(listener)})`)
}

/**
 * Checks a message that was passed to `send` or `sendTo`.
 *
 * @throws {QuorateError} `BadOption` if `bytes` is not a Uint8Array
 * @throws {RangeError} if it is longer than `bytesMax`
 */
export function checkMessage(bytes: Uint8Array, bytesMax: number): void {
  if (!isBytes(bytes)) {
    badOption(
      `A message must be one Uint8Array or Buffer (got ${preview(bytes)}). Convert it with Buffer.from or Buffer.concat`,
    )
  }

  if (bytes.length > bytesMax) {
    throw new RangeError(`A message can have at most ${bytesMax} bytes (got ${bytes.length}). Split it.`)
  }
}

/**
 * Checks the recipient that was passed to `sendTo`.
 *
 * @throws {QuorateError} `BadOption` if its node id or pid is not an integer
 */
export function checkMember(member: Member): void {
  if (!Number.isInteger(member?.nodeid) || !Number.isInteger(member.pid)) {
    badOption(`sendTo needs a member of a view, such as { nodeid: 1, pid: 4711 } (got ${preview(member)})`)
  }
}
