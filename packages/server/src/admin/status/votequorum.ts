// The policy `votequorum` relies on its hosts: on Corosync's quorum settings, and on reports of fencing. This
// file warns of what a host lacks, before a failure shows it.

import { existsSync } from 'node:fs'
import type { QuorumSettings } from '@quorate/cmap-config'
import { cliName } from '../../service/cli-name.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { Finding } from './operator-messages.ts'
import { enableQdevice, followQdevice } from './qdevice.ts'

/**
 * Pacemaker's alert agent reports here. The socket exists only with Pacemaker: see
 * debian/quorate-fenced.socket.
 */
const fencingSocket = '/run/quorate-fenced'

export function watchVotequorum(node: ServiceNode, settings: { readonly value: QuorumSettings }): void {
  const applies = (): boolean => {
    const { policy, nodeids } = node.replica.status.voters
    return policy === 'votequorum' && nodeids.length > 1
  }
  const isPair = (): boolean => applies() && node.nodeList.length === 2
  const hasFencer = (): boolean => existsSync(fencingSocket) || node.identities.hasRole('fencer')
  followQdevice(() => isPair() && settings.value.device.model !== undefined)
  const isQdeviceDisabled = (): boolean => isPair() && settings.value.device.votes === 0
  node.addProblems(() => (isQdeviceDisabled() ? [qdeviceDisabled] : []), { scope: 'node' })
  node.addProblems(() => (applies() && !hasFencer() ? [noFencing()] : []))
}

const noFencing = (): Finding => ({
  code: 'no-fencing',
  message: `The group survives no failure unattended, because no Pacemaker reports fenced hosts to this node. After a failure, it waits for "${cliName()} fenced --all"`,
  hint: 'Use three voters with the policy majority, which needs no fencing. A host that serves a qdevice can be the third. See docs/operations/pacemaker.md',
})

const qdeviceDisabled: Finding = {
  code: 'qdevice-disabled',
  message: 'The qdevice has no vote on this host, which is safe only while the other host is off',
  hint: `As soon as that host is back, run "${enableQdevice}" on this one`,
}
