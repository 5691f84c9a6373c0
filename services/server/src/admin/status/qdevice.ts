// Advice for a cluster with a qdevice, an external arbiter that casts a vote in Corosync's quorum. A qdevice
// can delay any new ring. If it arbitrates between two hosts, the usual ways to regain a quorum also do not
// work, and test/deploy/hosts/qdevice.all.test.ts verifies our advice for that case by following it.

import type { Obstacle } from '@quorate/core'
import type { Explanation } from '@quorate/util'

const cancelWaitCommand = 'corosync-cmapctl -s quorum.cancel_wait_for_all u8 1'

/**
 * Corosync never expects fewer votes than this host and the qdevice have together, so the qdevice has to lose
 * its vote first. Its daemon would not survive that, and is stopped beforehand. Giving this host a second
 * vote instead would only help without `wait_for_all`.
 */
const disableQdeviceCommand =
  'systemctl stop corosync-qdevice && corosync-cmapctl -s quorum.device.votes u32 0 && corosync-quorumtool -e 1'

export const enableQdeviceCommand = 'corosync-cfgtool -R && systemctl start corosync-qdevice'

interface QdeviceDetector {
  hasQdevice(): boolean

  /** True if the cluster has two hosts, and the group depends on their quorum. */
  isPair(): boolean
}

/** This is process-wide state, like the CLI's name, because a process runs on only one Corosync. */
let detector: QdeviceDetector = { hasQdevice: () => false, isPair: () => false }

export function setQdeviceDetector(newDetector: QdeviceDetector): void {
  detector = newDetector
}

/**
 * Adds the qdevice, if there is one, as a possible cause of a stall. After each new ring, Corosync waits for
 * the qdevice's vote. It delivers nothing and responds to nobody meanwhile, so we cannot ask it why.
 */
export function mentionQdevice<Stall extends Explanation>(stall: Stall): Stall {
  if (!detector.hasQdevice()) return stall

  return {
    ...stall,
    message: `${stall.message}. Corosync may also be waiting for its qdevice, by default for up to 30 s`,
    hint: `First check the qdevice with "corosync-qdevice-tool -s". ${stall.hint}`,
  }
}

/** Explains an obstacle, or returns `null` if the usual advice applies. */
export function explainWithQdevice(obstacle: Obstacle): Explanation | null {
  if (obstacle.reason !== 'no-quorum' || !detector.hasQdevice() || !detector.isPair()) return null

  if (obstacle.unresponsive !== undefined) return null

  const [missingNode] = obstacle.missing
  if (missingNode === undefined) {
    return {
      message: 'Corosync has no quorum, although all voters are present',
      hint: `restore the qdevice, or stop waiting for it with \`${cancelWaitCommand}\``,
    }
  }

  // Continuing alone is only an option for a node that is known to have all the data.
  if (obstacle.evidence?.data !== 'complete') return null

  return {
    message: `this node has all data, but Corosync has no quorum without node ${missingNode}`,
    hint:
      'start it, or restore the network. ' +
      `Continue alone only while its host is certainly off, and never if the group was recovered there. If the qdevice works, run \`${cancelWaitCommand}\`. ` +
      `If the qdevice is down, run \`${disableQdeviceCommand}\`. As soon as node ${missingNode} is back, undo this with \`${enableQdeviceCommand}\``,
  }
}
