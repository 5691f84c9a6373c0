// The names under which limits track clients. There are three kinds of client:
//
// - Identities are managed by the group itself.
// - Users are authenticated by a service.
// - Outsiders have not been authenticated yet, were denied, or use a route that needs no token.
//
// A service can have any number of users, and an outsider can have any number of addresses. Each kind
// therefore has its own totals, so that neither can use up what the group's identities need (C6.7).

import type { Identity } from '@quorate/client'

export type ClientKind = 'identities' | 'users' | 'outsiders'

/**
 * The fraction of a memory limit that all outsiders share. A client with a token is an outsider only until its
 * first call is admitted.
 */
export const outsidersShare = 1 / 16

/** Returns the name of a client until it is admitted. */
export const nameOutsider = (address: string | undefined): string => `address ${address}`

/** Returns an admitted client's name. Anonymous clients of an insecure node are told apart by address. */
export const nameAdmitted = ({ name, isProven }: Identity, address: string | undefined): string =>
  isProven ? `identity ${name}` : `anybody ${address}`

/** Returns the kind of client for a name from `nameOutsider` or `nameAdmitted`. */
export function findKind(client: string): ClientKind {
  if (client.startsWith('address ')) return 'outsiders'
  return client.startsWith('identity user:') ? 'users' : 'identities'
}
