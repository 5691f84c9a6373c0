// The obstacle that a replica reports: the protocol's reason why no epoch can start, refined by the view.
//
// A round counts every voter whose response it lacks as missing, even one that is in the view and merely waits
// for its disk. An operator must not take such a voter for lost.

import type { Member } from '../../model/identity.ts'
import type { Obstacle as RoundObstacle } from '../../protocol/output.ts'

/** Why no epoch can start in this view. */
export type Obstacle = RoundObstacle & {
  /** The nodes in `missing` that are in the view, but have not responded yet. Absent if there are none. */
  readonly unresponsive?: readonly number[]
}

export function listMissing(obstacle: Obstacle): readonly number[] {
  return 'missing' in obstacle ? obstacle.missing : []
}

/** @param members the members of the view that may be voters */
export function markUnresponsive(obstacle: RoundObstacle, members: readonly Member[]): Obstacle {
  const unresponsive = listMissing(obstacle).filter((missing) =>
    members.some(({ nodeid }) => nodeid === missing),
  )
  return unresponsive.length === 0 ? obstacle : { ...obstacle, unresponsive }
}
