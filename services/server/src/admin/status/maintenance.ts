// Converts a replica's drain and upgrade state to the form that clients see, both in the group's status and
// in the responses to maintenance commands.

import type { Drain, UpgradeState } from '@quorate/client'
import type { Replica } from '@quorate/core'

/** Returns a node's drain as this replica currently knows it, or `null` if the node is not draining. */
export function findDrain({ status }: Pick<Replica, 'status'>, nodeid: number): Drain | null {
  const drain = status.drains.find((candidate) => candidate.nodeid === nodeid)
  if (drain === undefined) return null

  return { until: drain.until, effects: [...drain.effects], isLeading: drain.isLeading }
}

/** Returns the versions that the group runs, and whether an operator has put upgrades on hold. */
export function describeUpgrade({ status }: Pick<Replica, 'status'>): UpgradeState {
  const { machine, protocol } = status.versions
  return { machineVersion: machine, protocolVersion: protocol, isHeld: status.isUpgradeHeld }
}
