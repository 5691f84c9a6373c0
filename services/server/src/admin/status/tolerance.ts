// Warns if a group tolerates fewer failures than the size of its cluster suggests, which an operator would
// otherwise only discover when a host fails.
//
// Under the `majority` policy, it takes three voters to survive a failure. The `votequorum` policy manages
// with two, if Corosync has a tiebreaker: its `two_node` option, or an external arbiter called a qdevice.

import type { QuorumSettings } from '@quorate/cmap-config'
import type { VoterSet } from '@quorate/core'
import { describeNodes, type Finding, spellActions } from '@quorate/core/internal'
import { cliName } from '../../service/cli-name.ts'

type TiebreakerSettings = Pick<QuorumSettings, 'twoNode' | 'device'>

/** @param hosts the node ids in corosync.conf */
export function* findToleranceProblems(
  { nodeids, next, policy }: VoterSet,
  hosts: readonly number[],
  settings: TiebreakerSettings,
): Iterable<Finding> {
  // While the voters are changing, assess the set that the group is moving to.
  const voters = next ?? nodeids

  const nonVoters = hosts.filter((nodeid) => !voters.includes(nodeid))
  if (policy === 'votequorum' && nonVoters.length > 0) yield describeFixedVoters(nonVoters, hosts)

  // A single host is not expected to survive a failure, and three voters are enough to do so.
  if (hosts.length < 2 || voters.length > 2) return

  if (policy === 'majority') {
    yield describeTooFewVoters(voters, hosts, settings)
  } else if (hosts.length === 2 && !hasTiebreaker(settings)) {
    yield {
      code: 'no-tolerance',
      message: 'The group may survive no failure, because corosync.conf has neither two_node nor a qdevice',
      hint: 'Set "two_node: 1" in the section "quorum" on both hosts, and run "corosync-cfgtool -R"',
    }
  }
}

function describeFixedVoters(nonVoters: readonly number[], hosts: readonly number[]): Finding {
  // Three or more hosts are better off with `majority`, which needs no fencing. With two, it would tolerate
  // no failure.
  const fix = hosts.length > 2 ? switchPolicyHint('majority') : spellActions(cliName()).recoverVoters(hosts)

  return {
    code: 'fixed-voters',
    message: `A group with the policy votequorum keeps its voters, so ${describeNodes(nonVoters)} cannot vote`,
    hint: `To let all hosts vote, ${fix}`,
  }
}

function describeTooFewVoters(
  voters: readonly number[],
  hosts: readonly number[],
  settings: TiebreakerSettings,
): Finding {
  let message = `The group survives no failure of a voter, because the policy majority needs ${describeNodes(voters)}`
  if (hasTiebreaker(settings)) message += '. Neither two_node nor a qdevice changes this'

  const hint =
    hosts.length > 2
      ? `Let three nodes vote: see "${cliName()} members"`
      : `Add a third host. Or, if Pacemaker fences the hosts, ${switchPolicyHint('votequorum')}`

  return { code: 'no-tolerance', message, hint }
}

function hasTiebreaker({ twoNode, device }: TiebreakerSettings): boolean {
  return twoNode === true || device.model !== undefined
}

function switchPolicyHint(policy: VoterSet['policy']): string {
  return `restore a backup with "--policy ${policy}": see docs/operate/two-hosts.md`
}
