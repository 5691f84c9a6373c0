// How transports, messages and the protocol identify processes, stores and rings.
//
// A *node* is a host that runs Corosync, and a *ring* is a set of nodes that can currently reach each other.
// Corosync identifies a process only by its node id and pid. Because pids are reused, the protocol adds a
// random *incarnation*.

/** A process in a group. Both numbers are unsigned 32-bit integers. */
export interface Member {
  readonly nodeid: number
  readonly pid: number
}

/** Identifies one configuration of Corosync's ring. No two configurations of a cluster have the same id. */
export interface RingId {
  /** The node that formed the ring. */
  readonly nodeid: number

  /** Increases with each configuration. */
  readonly seq: bigint
}

/**
 * Why a process is no longer a member:
 *
 * - `'left'`: it closed its replica or channel.
 * - `'process-died'`: it lost its connection to Corosync without closing its channel. Either the process
 *   died, or Corosync was stopped on its node, in which case the process may still be running and rejoin.
 * - `'node-lost'`: its node crashed or was cut off, or the reason is unknown. The process may still be
 *   running and rejoin.
 */
export type LeaveReason = 'left' | 'process-died' | 'node-lost'

/** A former member. */
export type Departed<M extends Member = Member> = M & { readonly reason: LeaveReason }

declare const incarnationBrand: unique symbol
declare const storeBrand: unique symbol

/**
 * A random, non-zero 53-bit number that a process draws at startup, to distinguish itself from earlier
 * processes with the same node id and pid. Among a million processes, the collision chance is 1 in 18,000.
 */
export type Incarnation = number & { readonly [incarnationBrand]: true }

/**
 * A random, non-zero 53-bit number that identifies a voter's storage. A voter without storage gets a new id
 * every time it starts.
 */
export type StoreId = number & { readonly [storeBrand]: true }

/** A process, distinguished from earlier ones with the same node id and pid. */
export interface Process extends Member {
  readonly incarnation: Incarnation
}

/**
 * All members receive everything, but only a voter counts towards majorities. A standby becomes a voter when
 * its node is added to the voters. A learner never votes.
 */
export type Role = 'voter' | 'standby' | 'learner'

export function sameMember(a: Member, b: Member): boolean {
  return a.nodeid === b.nodeid && a.pid === b.pid
}

export function sameProcess(a: Process, b: Process): boolean {
  return a.incarnation === b.incarnation && sameMember(a, b)
}

export function sameRing(a: RingId, b: RingId): boolean {
  return a.nodeid === b.nodeid && a.seq === b.seq
}

/** Returns the id in hexadecimal, as Corosync prints it. */
export const describeRing = ({ nodeid, seq }: RingId): string => `${nodeid.toString(16)}.${seq.toString(16)}`

/** Orders members by node id and then by pid, as they are listed in a view. */
export const compareMembers = (a: Member, b: Member): number => a.nodeid - b.nodeid || a.pid - b.pid
