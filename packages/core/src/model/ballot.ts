// Ballots put the rounds of a group in order. A *round* is a coordinator's attempt to start a new *epoch*,
// which is a period in which a fixed set of replicas appends to the log (docs/protocol, "Terms").

import type { Incarnation } from './identity.ts'

/** Identifies a round and, if the round succeeds, the epoch that it starts. */
export interface Ballot {
  readonly number: number

  /** The coordinator's node. */
  readonly nodeid: number

  /** The coordinator's incarnation, or 0 in `noBallot`. */
  readonly incarnation: Incarnation | 0
}

/** Lower than the ballot of every round. */
export const noBallot: Ballot = { number: 0, nodeid: 0, incarnation: 0 }

/** Orders ballots by number, and breaks ties by node id and then by incarnation. */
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
