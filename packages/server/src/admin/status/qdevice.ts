// Advice for two hosts with a qdevice, where the usual ways to a quorum fail.
// test/deploy/hosts/qdevice.all.test.ts follows it.

import type { Obstacle } from '@quorate/core'

const cancelWait = 'corosync-cmapctl -s quorum.cancel_wait_for_all u8 1'

/**
 * Corosync never expects fewer votes than this host and the qdevice have together. So the qdevice must first
 * lose its vote, which its daemon does not survive. A second vote for this host would help only without
 * `wait_for_all`.
 */
const disableQdevice =
  'systemctl stop corosync-qdevice && corosync-cmapctl -s quorum.device.votes u32 0 && corosync-quorumtool -e 1'

export const enableQdevice = 'corosync-cfgtool -R && systemctl start corosync-qdevice'

/** Like the name of the CLI, this belongs to the process, which runs on one Corosync. */
let hasQdevice = (): boolean => false

/** @param check returns whether the cluster now consists of two hosts and a qdevice */
export function followQdevice(check: () => boolean): void {
  hasQdevice = check
}

/** Like `describeObstacle`. Returns `null` if no qdevice changes the advice. */
export function describeWithQdevice(obstacle: Obstacle): string | null {
  if (obstacle.reason !== 'no-quorum' || !hasQdevice()) return null
  const [other] = obstacle.missing
  if (other === undefined) {
    return `Corosync has no quorum, although all voters are present: restore the qdevice, or stop waiting for it with \`${cancelWait}\``
  }
  if (obstacle.evidence?.data !== 'complete') return null
  return (
    `this node has all data, but Corosync has no quorum without node ${other}: start it, or restore the network. ` +
    `Continue alone only while its host is certainly off, and never if the group was forced there. If the qdevice works, run \`${cancelWait}\`. ` +
    `If the qdevice is down, run \`${disableQdevice}\`. As soon as node ${other} is back, undo this with \`${enableQdevice}\``
  )
}
