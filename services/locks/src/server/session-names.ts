// A client may use only its own sessions. Their names begin with the client's name, so that a node can check this even
// if its state is out of date.

import { type Identity, RequestError, type Routes } from '@quorate/server'

/** Returns a session's full name. Two clients that choose the same `id` get different sessions. */
export const sessionName = ({ name }: Identity, id: string): string => `${name}:${id}`

/** The fields of a request that can name a session. */
interface Naming {
  readonly session?: unknown
  readonly losses?: unknown
}

/** Refuses requests that name a session of another client. An identity without restrictions may still read it. */
export function checkSessions(app: Routes): void {
  app.addHook('preHandler', async ({ routeOptions, identity, params, query, body }) => {
    if (routeOptions.config.role !== 'client' && identity.prefixes === null) return
    for (const given of [params, query, body] as readonly (Naming | undefined)[])
      for (const session of [given?.session, given?.losses]) checkSession(identity, session)
  })
}

function checkSession(identity: Identity, session: unknown): void {
  if (typeof session !== 'string' || session.startsWith(sessionName(identity, ''))) return
  throw new RequestError(
    403,
    'forbidden',
    `'${session}' is not a session of ${identity.name}, whose sessions begin with '${sessionName(identity, '')}'`,
  )
}
