// Creates and compares the generations of a group. A group starts in its first generation, and enters a new
// one whenever an operator forces a round, which may give up committed entries. All generations share the
// `random` part of the group id, and each forced one is identified by the ballot of its round.
//
// A forced generation replaces only the generations that its round knew about, so the order is partial. If
// two parts of a group are forced separately, neither result replaces the other, and they are called siblings
// (siblings.ts). See R5.50 in docs/protocol/recovery.md.

import { type Ballot, compareBallots, noBallot, sameBallot } from '../../model/ballot.ts'
import { type GroupId, sameGroup } from '../../model/group.ts'
import type { Claim } from './round-state.ts'

/**
 * Maximum number of replaced generations that a group id lists. A generation that drops off the list counts
 * as a sibling, which may cost the operator a needless choice but never loses data.
 */
export const replacedMax = 16

export function firstGeneration(random: number): GroupId {
  return { random, generation: noBallot, replaced: [] }
}

/** Returns a generation that replaces `parents`, and also the newest of the generations that they replace. */
export function forcedGeneration(random: number, generation: Ballot, parents: readonly GroupId[]): GroupId {
  const forcedParents = parents.filter(isForced).map((parent) => parent.generation)
  const ancestors = parents.flatMap((parent) => parent.replaced).sort((a, b) => compareBallots(b, a))
  const replaced = removeDuplicates([...forcedParents, ...ancestors])

  return { random, generation, replaced: replaced.slice(0, replacedMax) }
}

export function isForced({ generation }: GroupId): boolean {
  return !sameBallot(generation, noBallot)
}

/** Whether an operator has given up the generation `earlier` in favor of `later`. */
export function replaces(later: GroupId, earlier: GroupId): boolean {
  if (later.random !== earlier.random) return false
  if (compareBallots(later.generation, earlier.generation) <= 0) return false

  // Every forced generation replaces the first one, which is therefore never listed.
  return !isForced(earlier) || later.replaced.some((ballot) => sameBallot(ballot, earlier.generation))
}

/** Whether both members have a group, and the generation in `claim` replaces the one in `other`. */
export function claimsLaterGeneration(claim: Claim, other: Claim): boolean {
  return claim.group !== null && other.group !== null && replaces(claim.group, other.group)
}

/** Whether these are two generations of the same group, and neither replaces the other. */
export function areSiblings(a: GroupId | null, b: GroupId | null): boolean {
  if (a === null || b === null || a.random !== b.random) return false
  return !sameGroup(a, b) && !replaces(a, b) && !replaces(b, a)
}

function removeDuplicates(ballots: readonly Ballot[]): Ballot[] {
  return ballots.filter((ballot, index) => ballots.findIndex((other) => sameBallot(other, ballot)) === index)
}
