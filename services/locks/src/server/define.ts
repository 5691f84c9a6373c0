// The parts that all operations of the lock service share: their builder, and who may use a session.

import { type Identity, operationsOf, RequestError, type ServiceNode } from '@quorate/server'
import type { locks } from '../machine/machine.ts'
import type { Renewals } from './renewals.ts'

export type LockNode = ServiceNode<typeof locks>

/** `call.context` returns the renewals that a session's next renewal joins. */
export const define = operationsOf<typeof locks, (session: string) => Renewals, 'locks'>()

/**
 * Returns a session's full name. Two clients that choose the same `id` get different sessions. It starts with
 * the client's name, so that a node can check the owner even if its state is out of date. The names of users
 * contain colons, which are escaped: otherwise, `user:eve` would own the sessions of `user:eve:x`.
 */
export const sessionName = ({ name }: Identity, id: string): string =>
  `${name.replace(/[%:]/g, encodeURIComponent)}:${id}`

/** @throws {RequestError} `forbidden`: the session belongs to another client */
export function checkOwner(identity: Identity, session: string): void {
  const prefix = sessionName(identity, '')
  if (session.startsWith(prefix)) return
  const message = `'${session}' is not a session of ${identity.name}, whose sessions start with '${prefix}'`
  throw new RequestError(403, 'forbidden', message)
}

/** Like `checkOwner`, but an identity without restrictions may read all sessions. */
export function checkReader(identity: Identity, session: string): void {
  if (identity.prefixes !== null) checkOwner(identity, session)
}
