// The group ids of the *prerelease*, the last format before 0.1.0 (docs/reference/compatibility.md). In place
// of a recovery, it had a forced round, which started a new *generation* of the group.
//
// Its VIEW entries cannot be rewritten, because they are hashed into the log's chain. A state whose last VIEW
// entry is one of them therefore keeps the old id, and follows the prerelease's rules until the next one.

import { digestOf } from '../digest.ts'
import type { Ballot } from './ballot.ts'
import { firstGroup, type GroupId } from './group.ts'

export interface PrereleaseGroupId {
  readonly random: number

  /** Ballot of the last forced round. Its number is 0 if there was none. */
  readonly generation: Ballot

  readonly replaced: readonly Ballot[]
}

/** The id under which a group of the prerelease continues, along with the id that it had. */
export interface ConvertedGroupId extends GroupId {
  readonly prerelease: PrereleaseGroupId
}

/**
 * Converts an id, with the same result on every replica. A forced generation becomes a recovered group, and
 * its ballot number stands in for the time of the recovery. It thus replaces the generations before it, and
 * any real recovery replaces it in turn (R5.59).
 */
export function convertGroupId(prerelease: PrereleaseGroupId): ConvertedGroupId {
  const { random, generation } = prerelease
  const { number, nodeid, incarnation } = generation
  if (number === 0) return { ...firstGroup(random), prerelease }

  const forcedRandom = digestOf([random, number, nodeid, incarnation].join(',')) || 1
  return { random: forcedRandom, origin: random, startedMs: number, prerelease }
}

export function isPrerelease(id: GroupId | null): id is ConvertedGroupId {
  return id !== null && 'prerelease' in id
}
