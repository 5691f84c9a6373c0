// The policy `votequorum` relies on its hosts: on Corosync's quorum settings, and on reports of fencing. This file warns
// of what a host lacks, before a failure shows it.

import { existsSync } from 'node:fs'
import type { QuorumSettings } from '@quorate/cmap-config'
import { cliName } from '../../service/cli-name.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { Finding } from './operator-messages.ts'
import { enableQdevice, followQdevice } from './qdevice.ts'

/** Pacemaker's alert agent reports here. The socket exists only with Pacemaker: see debian/quorate-fenced.socket. */
const fencingSocket = '/run/quorate-fenced'

export function watchVotequorum(node: ServiceNode, settings: { readonly value: QuorumSettings }): void {
  const applies = (): boolean => {
    const { policy, nodeids } = node.replica.status.voters
    return policy === 'votequorum' && nodeids.length > 1
  }
  const isPair = (): boolean => applies() && node.nodeList.length === 2
  const hasFencer = (): boolean => existsSync(fencingSocket) || node.identities.hasRole('fencer')
  followQdevice(() => isPair() && settings.value.device.model !== undefined)
  // Each host boots with its own corosync.conf.
  node.addProblems(() => (isPair() ? findPairProblems(settings.value) : []), { scope: 'node' })
  node.addProblems(() => (applies() && !hasFencer() ? [noFencing()] : []))
}

const noFencing = (): Finding => ({
  code: 'no-fencing',
  message: `The group survives no failure unattended, because no Pacemaker reports fenced hosts to this node. After a failure, it waits for "${cliName()} fenced --all"`,
  hint: 'Use three voters with the policy majority, which needs no fencing. A host that serves a qdevice can be the third. See docs/pacemaker.md',
})

type PairSettings = Partial<QuorumSettings> & Pick<QuorumSettings, 'device'>

/** Yields the problems in the quorum settings of one of two hosts. */
export function* findPairProblems(settings: PairSettings): Iterable<Finding> {
  if (settings.device.votes === 0)
    yield {
      code: 'qdevice-disabled',
      message: 'The qdevice has no vote on this host, which is safe only while the other host is off',
      hint: `As soon as that host is back, run "${enableQdevice}" on this one`,
    }
  const lines = listMissingLines(settings).map((line) => `"${line}"`)
  if (lines.length > 0)
    yield {
      code: 'no-wait-for-all',
      message: `After a boot, this host does not wait for the other one. If "${cliName()} force" was used there meanwhile, both hosts can confirm changes`,
      hint: `Set ${lines.join(' and ')} in the section "quorum" of corosync.conf on both hosts, and run "corosync-cfgtool -R"`,
    }
}

/**
 * Returns the lines of corosync.conf without which a host that boots alone can get a quorum.
 *
 * `wait_for_all` waits for the expected votes, and not for hosts. If `device.votes` is set, as `ffsplit` demands,
 * Corosync starts by expecting only the two votes of the hosts. One host and the qdevice then end the wait.
 */
function listMissingLines(settings: PairSettings): string[] {
  const { twoNode, autoTieBreaker, device, waitForAll = twoNode } = settings
  const hasQdevice = device.model !== undefined
  if (!hasQdevice && !twoNode && !autoTieBreaker) return []
  const votes = 2 + (hasQdevice ? (device.votes ?? 1) : 0)
  const expected = settings.expectedVotes ?? (device.votes === undefined ? votes : 2)
  return [
    ...(waitForAll ? [] : ['wait_for_all: 1']),
    ...(expected < votes ? [`expected_votes: ${votes}`] : []),
  ]
}
