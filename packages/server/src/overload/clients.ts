// The names under which limits count clients. A service can have any number of users, and a stranger any
// number of addresses. So each kind of client has its own totals, and cannot use up what the group's own
// identities need (C6.7).

import type { Identity } from '@quorate/client'

/** `strangers` are not admitted yet, were rejected, or use a route that needs no token. */
export type ClientKind = 'identities' | 'users' | 'strangers'

/**
 * The part of a memory limit that all strangers get. A client with a token is one only until its first call
 * is admitted.
 */
export const strangersShare = 1 / 16

/** Returns the name of a client until it is admitted. */
export const nameStranger = (address: string | undefined): string => `address ${address}`

/** Returns the name of an admitted client. Those of an insecure node differ only by their addresses. */
export const nameAdmitted = ({ name, isProven }: Identity, address: string | undefined): string =>
  isProven ? `identity ${name}` : `anybody ${address}`

export function findKind(client: string): ClientKind {
  if (client.startsWith('address ')) return 'strangers'
  return client.startsWith('identity user:') ? 'users' : 'identities'
}
