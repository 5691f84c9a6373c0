// The checks of arguments that all transports share, for callers without TypeScript.

import { inspect } from 'node:util'
import { badOption } from '../errors.ts'
import { checkGroupName } from '../model/group.ts'
import { isBytes } from '../realms.ts'
import type { DirectListener, Member, TransportListener } from './transport.ts'

const show = (value: unknown): string => inspect(value, { depth: 0, maxArrayLength: 3, maxStringLength: 40 })

/** Checks the arguments of `Transport.join`. @throws {QuorateError} `BadOption` */
export function checkJoin(group: string, listener: TransportListener, direct?: DirectListener): void {
  checkGroupName(group)
  checkListener('The listener of join', listener)
  if (direct !== undefined) checkListener('The direct listener of join', direct)
}

/** @param subject starts the message. @throws {QuorateError} `BadOption`: `listener` is not a function */
export function checkListener(subject: string, listener: unknown): void {
  if (typeof listener !== 'function') badOption(`${subject} must be a function (got ${show(listener)})`)
}

/** Checks the message of `send` or `sendTo`, and throws the errors that `Channel.send` describes. */
export function checkMessage(bytes: Uint8Array, bytesMax: number): void {
  if (!isBytes(bytes)) {
    badOption(
      `A message must be one Uint8Array or Buffer (got ${show(bytes)}). Convert it with Buffer.from or Buffer.concat`,
    )
  }
  if (bytes.length > bytesMax) {
    throw new RangeError(`A message can have at most ${bytesMax} bytes (got ${bytes.length}). Split it.`)
  }
}

/** Checks the receiver of `sendTo`. @throws {QuorateError} `BadOption` */
export function checkMember(member: Member): void {
  if (!Number.isInteger(member?.nodeid) || !Number.isInteger(member.pid)) {
    badOption(`sendTo needs a member of a view, such as { nodeid: 1, pid: 4711 } (got ${show(member)})`)
  }
}
