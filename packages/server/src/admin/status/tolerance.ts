// Warns if a group survives fewer failures than its cluster suggests. Otherwise, only the first failure would
// show this.

import type { QuorumSettings } from '@quorate/cmap-config'
import type { VoterSet } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import { type Finding, forceVotersHint, nameNodes } from './operator-messages.ts'

const restoreWith = (policy: VoterSet['policy']): string =>
  `restore a backup with "--policy ${policy}": see docs/operations/pacemaker.md`

/** @param listed the node ids in corosync.conf */
export function* findToleranceProblems(
  { nodeids, next: voters = nodeids, policy }: VoterSet,
  listed: readonly number[],
  { twoNode, device }: Pick<QuorumSettings, 'twoNode' | 'device'>,
): Iterable<Finding> {
  const others = listed.filter((nodeid) => !voters.includes(nodeid))
  if (policy === 'votequorum' && others.length > 0) {
    yield {
      code: 'fixed-voters',
      message: `A group with the policy votequorum keeps its voters, so ${nameNodes(others)} cannot vote`,
      // Two hosts would survive no failure with the policy majority. More hosts then need no fencing.
      hint: `To let all hosts vote, ${listed.length > 2 ? restoreWith('majority') : forceVotersHint(listed)}`,
    }
  }
  if (listed.length < 2 || voters.length > 2) return
  const hasTieBreaker = twoNode === true || device.model !== undefined
  if (policy === 'majority') {
    yield {
      code: 'no-tolerance',
      message: `The group survives no failure of a voter, because the policy majority needs ${nameNodes(voters)}${hasTieBreaker ? '. Neither two_node nor a qdevice changes this' : ''}`,
      hint:
        listed.length > 2
          ? `Let three nodes vote: see "${cliName()} members"`
          : `Add a third host. Or, if Pacemaker fences the hosts, ${restoreWith('votequorum')}`,
    }
  } else if (listed.length === 2 && !hasTieBreaker) {
    yield {
      code: 'no-tolerance',
      message: 'The group may survive no failure, because corosync.conf has neither two_node nor a qdevice',
      hint: 'Set "two_node: 1" in the section "quorum" on both hosts, and run "corosync-cfgtool -R"',
    }
  }
}
