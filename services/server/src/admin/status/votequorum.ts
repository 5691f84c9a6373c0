// Warns if a host is not set up for the `votequorum` policy, before a failure reveals it.
//
// The policy relies on Corosync's quorum settings, which may include an external arbiter called a qdevice,
// and on a cluster manager that reports when it has fenced a failed host.

import { existsSync } from 'node:fs'
import type { QuorumSettings } from '@quorate/cmap-config'
import type { Finding } from '@quorate/core/internal'
import { cliName } from '../../service/cli-name.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { enableQdeviceCommand, setQdeviceDetector } from './qdevice.ts'

/** The socket for Pacemaker's alert agent, on hosts with Pacemaker (see debian/quorate-fenced.socket). */
const fencingSocketPath = '/run/quorate-fenced'

/** Adds the policy's checks to the node's status, and enables the advice in qdevice.ts where it applies. */
export function watchVotequorum(node: ServiceNode, settings: { readonly value: QuorumSettings }): void {
  setQdeviceDetector({
    hasQdevice: () => settings.value.device.model !== undefined,
    isPair: () => isVotequorumPair(node),
  })

  node.addProblems(() => findDisabledQdevice(node, settings.value), { scope: 'node' })
  node.addProblems(() => findMissingFencing(node))
}

function* findDisabledQdevice(node: ServiceNode, { device }: QuorumSettings): Iterable<Finding> {
  if (!isVotequorumPair(node) || device.votes !== 0) return

  yield {
    code: 'qdevice-disabled',
    message: 'The qdevice has no vote on this host, which is safe only while the other host is off',
    hint: `As soon as that host is back, run "${enableQdeviceCommand}" on this one`,
  }
}

function* findMissingFencing(node: ServiceNode): Iterable<Finding> {
  if (!reliesOnVotequorum(node) || canReceiveFencingReports(node)) return

  yield {
    code: 'no-fencing',
    message: `The group survives no failure unattended, because no Pacemaker reports fenced hosts to this node. After a failure, it waits for "${cliName()} fenced --all"`,
    hint: 'Use three voters with the policy majority, which needs no fencing. A host that serves a qdevice can be the third. See docs/operate/two-hosts.md',
  }
}

function reliesOnVotequorum(node: ServiceNode): boolean {
  const { policy, nodeids } = node.replica.status.voters
  return policy === 'votequorum' && nodeids.length > 1
}

function isVotequorumPair(node: ServiceNode): boolean {
  return reliesOnVotequorum(node) && node.nodeList.length === 2
}

function canReceiveFencingReports(node: ServiceNode): boolean {
  return existsSync(fencingSocketPath) || node.identities.hasRole('fencer')
}
