// The parts that all operations of the lock service share: their builder, their topics, and who may use a session.

import { type Identity, operationsOf, RequestError, type ServiceNode } from '@quorate/server'
import type { LockEvent } from '../machine/events.ts'
import type { locks } from '../machine/machine.ts'
import { requestKey } from '../machine/state.ts'
import type { Renewals } from './renewals.ts'

export type LockNode = ServiceNode<typeof locks>

/** `call.context` returns the renewals that a session's next renewal joins. */
export const define = operationsOf<typeof locks, (session: string) => Renewals, 'locks'>()

export const topic = {
  anyGrant: 'grants',
  anyLock: 'locks',
  lock: (lock: string): string => `lock ${lock}`,
  request: (session: string, id: string): string => `request ${requestKey(session, id)}`,
  losses: (session: string): string => `losses ${session}`,
}

export function topicsOf(event: LockEvent): readonly string[] {
  if (event.type === 'changed') return [topic.lock(event.lock), topic.anyLock]
  // Each request of the session gets an event, too.
  if (event.type === 'session-ended') return [topic.losses(event.session)]
  const request = topic.request(event.session, event.id)
  if (event.type === 'dropped') return [request]
  return [request, event.type === 'lost' ? topic.losses(event.session) : topic.anyGrant]
}

/**
 * Returns a session's full name. Two clients that choose the same `id` get different sessions. It starts with the
 * client's name, so that a node can check the owner even if its state is out of date. The names of users contain
 * colons, which are escaped: otherwise, `user:eve` would own the sessions of `user:eve:x`.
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
