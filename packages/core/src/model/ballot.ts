import type { Incarnation } from './identity.ts'

/**
 * Identifies a round (the attempt of a coordinator to start an epoch), and the epoch itself. Ballots are
 * ordered by number, node id and incarnation.
 */
export interface Ballot {
  readonly number: number
  readonly nodeid: number
  readonly incarnation: Incarnation | 0
}

/** Lower than the ballot of every round. */
export const noBallot: Ballot = { number: 0, nodeid: 0, incarnation: 0 }

export function compareBallots(a: Ballot, b: Ballot): number {
  return a.number - b.number || a.nodeid - b.nodeid || a.incarnation - b.incarnation
}

export function sameBallot(a: Ballot, b: Ballot): boolean {
  return a.number === b.number && a.nodeid === b.nodeid && a.incarnation === b.incarnation
}

/** Returns `number.nodeid`, for logs and error messages. */
export function describeBallot({ number, nodeid }: Ballot): string {
  return `${number}.${nodeid}`
}
