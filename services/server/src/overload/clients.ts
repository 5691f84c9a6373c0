// The names under which limits track clients. There are three kinds of client:
//
// - Identities are managed by the group itself.
// - Users are authenticated by a service.
// - Strangers have not been authenticated yet, were denied, or use a route that needs no token.
//
// A service can have any number of users, and a stranger can have any number of addresses. Each kind
// therefore has its own totals, so that neither can use up what the group's identities need (C6.7).

import type { Identity } from '@quorate/client'

export type ClientKind = 'identities' | 'users' | 'strangers'

/**
 * The fraction of a memory limit that all strangers share. A client with a token is a stranger only until its
 * first call is admitted.
 */
export const strangersShare = 1 / 16

/** Returns the name of a client until it is admitted. */
export const nameStranger = (address: string | undefined): string => `address ${address}`

/** Returns an admitted client's name. Anonymous clients of an insecure node are told apart by address. */
export const nameAdmitted = ({ name, isProven }: Identity, address: string | undefined): string =>
  isProven ? `identity ${name}` : `anybody ${address}`

/** Returns the kind of client for a name from `nameStranger` or `nameAdmitted`. */
export function findKind(client: string): ClientKind {
  if (client.startsWith('address ')) return 'strangers'
  return client.startsWith('identity user:') ? 'users' : 'identities'
}
