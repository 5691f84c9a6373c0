// Drains and upgrades, as the status and the operations that change them show them.

import type { Drain, UpgradeState } from '@quorate/client'
import type { Replica } from '@quorate/core'

/** Returns the drain of a node, as far as this replica knows it; `null` if the node is not draining. */
export function findDrain({ status }: Pick<Replica, 'status'>, nodeid: number): Drain | null {
  const found = status.drains.find((each) => each.nodeid === nodeid)
  return found === undefined
    ? null
    : { until: found.until, effects: [...found.effects], isLeading: found.isLeading }
}

export const showUpgrade = ({ status }: Pick<Replica, 'status'>): UpgradeState => ({
  machineVersion: status.versions.machine,
  isHeld: status.isUpgradeHeld,
})
