// Shared by the lock service's operations: the builder that defines them, and the session ownership checks.

import { type Identity, operationsOf, RequestError, type ServiceNode } from '@quorate/server'
import type { locks } from '../machine/machine.ts'
import type { Renewals } from './renewals.ts'

export type LockNode = ServiceNode<typeof locks>

/** Defines an operation, in which `call.context(session)` returns the batcher for that session's renewals. */
export const define = operationsOf<typeof locks, (session: string) => Renewals, 'locks'>()

/**
 * Returns a session's full name, `client:id`. The prefix keeps clients that choose the same `id` apart, and
 * lets a node check ownership even if its state is out of date.
 */
export function sessionName({ name }: Identity, id: string): string {
  // User names contain colons. Without escaping, `user:eve` would own the sessions of `user:eve:x`.
  const escapedName = name.replace(/[%:]/g, encodeURIComponent)
  return `${escapedName}:${id}`
}

/** @throws {RequestError} `forbidden` if the session belongs to another client */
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
