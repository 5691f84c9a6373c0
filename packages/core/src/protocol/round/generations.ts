// The partial order of a group's generations (docs/protocol, R5.50).

import { type Ballot, compareBallots, noBallot, sameBallot } from '../../model/ballot.ts'
import { type GroupId, sameGroup } from '../../model/group.ts'

/**
 * Maximum number of generations that a group id lists. One that has dropped out counts as a sibling, which is
 * safe.
 */
export const replacedMax = 16

export const firstGeneration = (random: number): GroupId => ({ random, generation: noBallot, replaced: [] })

export const isForced = ({ generation }: GroupId): boolean => !sameBallot(generation, noBallot)

/** Returns a forced generation that replaces `parents`, and the newest of those that they replace (R5.50). */
export function forcedGeneration(random: number, generation: Ballot, parents: readonly GroupId[]): GroupId {
  const ancestors = parents.flatMap(({ replaced }) => replaced).sort((a, b) => compareBallots(b, a))
  const all = [...parents.filter(isForced).map((parent) => parent.generation), ...ancestors]
  const distinct = all.filter((ballot, place) => all.findIndex((each) => sameBallot(each, ballot)) === place)
  return { random, generation, replaced: distinct.slice(0, replacedMax) }
}

/** Whether an operator has given up the generation `earlier` for `later` (R5.50). */
export function replaces(later: GroupId, earlier: GroupId): boolean {
  if (later.random !== earlier.random || compareBallots(later.generation, earlier.generation) <= 0) {
    return false
  }
  return !isForced(earlier) || later.replaced.some((each) => sameBallot(each, earlier.generation))
}

/** Whether these are two generations of one group, of which neither replaces the other (R5.50). */
export function areSiblings(a: GroupId | null, b: GroupId | null): boolean {
  if (a === null || b === null || a.random !== b.random) return false
  return !sameGroup(a, b) && !replaces(a, b) && !replaces(b, a)
}
