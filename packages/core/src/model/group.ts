// The name and the identity of a group, and its voters.

import { inspect } from 'node:util'
import { badOption } from '../errors.ts'
import { type Ballot, sameBallot } from './ballot.ts'
import type { Role } from './identity.ts'

/** Longest name of a CPG group, in bytes. See cpg_overview(8). */
const groupNameBytesMax = 127

/**
 * Returns `group` if it is a valid group name: 1 to 127 bytes of UTF-8 without NUL.
 *
 * @throws {QuorateError} `BadOption` if it is not
 */
export function checkGroupName(group: string): string {
  if (typeof group !== 'string') {
    badOption(`group must be a string, the name of the group (got ${inspect(group)})`)
  }
  const bytes = Buffer.byteLength(group)
  if (bytes === 0) badOption('The group name is empty. Give it 1 to 127 bytes')
  if (bytes > groupNameBytesMax) {
    badOption(`The group name must have at most ${groupNameBytesMax} bytes (got ${bytes}): ${group}`)
  }
  if (group.includes('\0')) badOption(`The group name must not contain a NUL byte: ${JSON.stringify(group)}`)
  return group
}

/** Distinguishes groups that have the same name. */
export interface GroupId {
  /** 53 random bits, drawn at bootstrap. Never 0. */
  readonly random: number
  /** Ballot of the last forced INSTALL; `noBallot` if there was none (R5.30). */
  readonly generation: Ballot
  /** The forced generations that this one replaces: at most `replacedMax` (R5.50). */
  readonly replaced: readonly Ballot[]
}

/**
 * When a group can continue. `majority`: when more than half of its voters participate. `votequorum`: when
 * Corosync's quorum service allows it. This requires fencing and storage (R5.21).
 */
export type QuorumPolicy = 'majority' | 'votequorum'

/** The nodes that vote, and the quorum policy. Each epoch has one voter set (R5.36). */
export interface VoterSet {
  /** In ascending order. */
  readonly nodeids: readonly number[]
  readonly policy: QuorumPolicy
  /**
   * The nodes that will vote when a change of the voters is done, in ascending order. Present only during a
   * change. The set is then *joint*: a quorum needs a majority of `nodeids` and a majority of `next`.
   */
  readonly next?: readonly number[]
}

export const sameNodes = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((nodeid, i) => nodeid === b[i])

export function sameVoters(a: VoterSet, b: VoterSet): boolean {
  return a.policy === b.policy && sameNodes(a.nodeids, b.nodeids) && sameNodes(a.next ?? [], b.next ?? [])
}

export function sameGroup(a: GroupId, b: GroupId): boolean {
  return a.random === b.random && sameBallot(a.generation, b.generation)
}

/** Returns the distinct node ids of the lists, in ascending order. */
export const unite = (...lists: readonly (readonly number[])[]): number[] =>
  [...new Set(lists.flat())].sort((a, b) => a - b)

/** Returns the nodes that vote. In a joint set, these are the old and the new voters. */
export const allVoters = ({ nodeids, next }: VoterSet): readonly number[] =>
  next === undefined ? nodeids : unite(nodeids, next)

/**
 * Returns the lists of nodes of which a quorum needs a majority each: one list, or two in a joint set
 * (R5.37).
 */
export const electorates = ({ nodeids, next }: VoterSet): readonly (readonly number[])[] =>
  next === undefined ? [nodeids] : [nodeids, next]

export const majorityOf = (nodeids: readonly number[]): number => Math.floor(nodeids.length / 2) + 1

/** Whether `nodeids` contains more than half of `electorate`. */
export const isMajority = (electorate: readonly number[], nodeids: readonly number[]): boolean =>
  electorate.filter((nodeid) => nodeids.includes(nodeid)).length >= majorityOf(electorate)

/**
 * Whether these nodes are a majority of the voters. During a change, that needs the old and the new ones
 * (R5.37).
 */
export const isQuorum = (voters: VoterSet, nodeids: readonly number[]): boolean =>
  electorates(voters).every((electorate) => isMajority(electorate, nodeids))

/**
 * Returns the role of a process under these voters. `mayVote` is true if the process holds its node's vote
 * (R2.1).
 */
export function roleUnder({ nodeids, next }: VoterSet, nodeid: number, mayVote: boolean): Role {
  if (!mayVote) return 'learner'
  return nodeids.includes(nodeid) || next?.includes(nodeid) ? 'voter' : 'standby'
}
