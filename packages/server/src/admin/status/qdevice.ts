// Advice for a cluster of two hosts and a qdevice, an external arbiter that casts a vote in Corosync's
// quorum. The usual ways to regain a quorum do not work in such a cluster.
//
// test/deploy/hosts/qdevice.all.test.ts verifies this advice by following it.

import type { Obstacle } from '@quorate/core'

const cancelWaitCommand = 'corosync-cmapctl -s quorum.cancel_wait_for_all u8 1'

/**
 * Corosync never expects fewer votes than this host and the qdevice have together, so the qdevice has to lose
 * its vote first. Its daemon would not survive that, and is stopped beforehand. Giving this host a second
 * vote instead would only help without `wait_for_all`.
 */
const disableQdeviceCommand =
  'systemctl stop corosync-qdevice && corosync-cmapctl -s quorum.device.votes u32 0 && corosync-quorumtool -e 1'

export const enableQdeviceCommand = 'corosync-cfgtool -R && systemctl start corosync-qdevice'

/** This is process-wide state, like the CLI's name, because a process runs on only one Corosync. */
let hasQdevice = (): boolean => false

/** Installs the function that tells whether the cluster currently consists of two hosts and a qdevice. */
export function setQdeviceDetector(detector: () => boolean): void {
  hasQdevice = detector
}

/** Describes an obstacle in the form `cause: advice`, or returns `null` if the usual advice applies. */
export function describeWithQdevice(obstacle: Obstacle): string | null {
  if (obstacle.reason !== 'no-quorum' || !hasQdevice()) return null

  const [missingNode] = obstacle.missing
  if (missingNode === undefined) {
    return `Corosync has no quorum, although all voters are present: restore the qdevice, or stop waiting for it with \`${cancelWaitCommand}\``
  }

  // Continuing alone is only an option for a node that is known to have all the data.
  if (obstacle.evidence?.data !== 'complete') return null

  return (
    `this node has all data, but Corosync has no quorum without node ${missingNode}: start it, or restore the network. ` +
    `Continue alone only while its host is certainly off, and never if the group was forced there. If the qdevice works, run \`${cancelWaitCommand}\`. ` +
    `If the qdevice is down, run \`${disableQdeviceCommand}\`. As soon as node ${missingNode} is back, undo this with \`${enableQdeviceCommand}\``
  )
}
