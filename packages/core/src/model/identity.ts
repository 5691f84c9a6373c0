// Identities of nodes, processes and rings, as transports, messages and the protocol use them.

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
 * - `'left'`: it has closed its replica or channel.
 * - `'process-died'`: it lost its connection to Corosync without closing its channel. The process has died,
 *   or Corosync was stopped on its node. If Corosync was stopped, the process may still run, and return.
 * - `'node-lost'`: its node has crashed or was cut off, or the reason is unknown. The process may still run,
 *   and return.
 */
export type LeaveReason = 'left' | 'process-died' | 'node-lost'

/** A former member. */
export type Departed<M extends Member = Member> = M & { readonly reason: LeaveReason }

declare const incarnationBrand: unique symbol
declare const storeBrand: unique symbol

/**
 * Distinguishes a process from earlier ones with the same node id and pid: 53 random bits, drawn at its
 * start. Never 0. The probability that two of a million processes draw the same bits is 1 in 18,000.
 */
export type Incarnation = number & { readonly [incarnationBrand]: true }

/**
 * Identifies a voter's storage: 53 random bits, never 0. A voter without storage gets a new id at each start.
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

export const compareMembers = (a: Member, b: Member): number => a.nodeid - b.nodeid || a.pid - b.pid
