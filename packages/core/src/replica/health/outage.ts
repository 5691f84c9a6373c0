// Explains why a replica does not respond, and what to do about it.
//
// After each change of membership, the nodes hold a round to agree on how to continue. An obstacle is why such
// a round failed. Some obstacles need a decision from the operator; see docs/operate/incidents.md.

import { type Explanation, formatBytes } from '@quorate/util'
import { unite } from '../../model/group.ts'
import type { Obstacle } from '../members/obstacle.ts'
import { describeNodes, explainObstacle } from '../reports/describe.ts'
import type { StatusFacts } from '../reports/status.ts'
import type { Actions } from './actions.ts'

/** A problem's cause and fix, without its location or severity. */
export interface Finding extends Explanation {
  readonly code: string
}

/** If the replica is part of a majority, this explains why a read may still have timed out. */
export function explainOutage(status: StatusFacts, actions: Actions): Finding {
  const { ended, catchingUp } = status

  switch (status.availability) {
    case 'serving':
    case 'halted':
      return {
        code: 'no-response',
        message: 'This replica is part of a majority, but gets no response from it',
        hint: 'Wait: either a node has just died, which Corosync notices after its token timeout, or the group is overloaded. If this lasts, check whether Corosync hangs on this host',
      }

    case 'agreeing':
    case 'blocked': {
      const obstacle = status.obstacle ?? findUnreadable(status) ?? status.conflict
      if (obstacle === null) return explainUnfinishedRound(status)
      return toFinding('Nothing can be committed here', obstacle, actions)
    }

    case 'catching-up':
      return explainCatchUp(catchingUp as NonNullable<typeof catchingUp>)

    case 'down':
      return {
        code: 'corosync-down',
        message: 'Corosync is down on this host',
        hint: 'Start it: systemctl start corosync',
      }

    case 'stopped': {
      const { code, message } = ended as NonNullable<typeof ended>
      return { code, message: `This replica has stopped: ${message}`, hint: 'Restart the service' }
    }
  }
}

/** Describes the members whose messages this build cannot read, even if the group works without them. */
export function findUnreadable({ unreadableMembers }: StatusFacts): Obstacle | null {
  if (unreadableMembers.length === 0) return null

  const nodeids = [...new Set(unreadableMembers.map(({ nodeid }) => nodeid))]
  const causes = [...new Set(unreadableMembers.map(({ cause }) => cause))]
  return { reason: 'unreadable', nodeids, causes, absent: [] }
}

/** Turns an obstacle into a finding, whose message states `consequence` and then the cause. */
export function toFinding(consequence: string, obstacle: Obstacle, actions: Actions): Finding {
  const { message, hint } = explainObstacle(obstacle, actions)
  return { code: obstacle.reason, message: `${consequence}: ${message}`, hint: capitalize(hint) }
}

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

function explainCatchUp({ from, to, bytes, donor }: NonNullable<StatusFacts['catchingUp']>): Finding {
  let message = `This replica is catching up from entry ${from} to ${to}`
  if (donor !== null) message += `, and has received ${formatBytes(bytes)} from node ${donor}`

  return { code: 'catching-up', message, hint: 'Wait, and do not restart any node meanwhile' }
}

function explainUnfinishedRound({ members, voters }: StatusFacts): Finding {
  if (members.length === 0) {
    const message = 'Nothing can be committed here: this replica has not joined its group yet'
    return { code: 'no-quorum', message, hint: 'Wait. If this lasts, check that Corosync is running' }
  }

  const present = unite(members.map(({ nodeid }) => nodeid))
  const missing = voters.nodeids.filter((nodeid) => !present.includes(nodeid))

  let round = `the round of ${describeNodes(present)}`
  if (missing.length > 0) round += ` without ${describeNodes(missing)}`

  return {
    code: 'no-quorum',
    message: `Nothing can be committed here: ${round} has not finished yet`,
    hint: 'Wait: a round stalls while Corosync excludes a dead host. If this lasts, look for a node whose process or disk hangs',
  }
}
