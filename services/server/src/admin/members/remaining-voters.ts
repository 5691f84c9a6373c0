// Decides whether a group can keep working without one of its nodes.
//
// Every command that stops a voter checks this first. Commands that take away its vote do not have to,
// because `replica.admin.changeVoters` checks the new voters itself.

import type { NodeReport, Status } from '@quorate/client'

interface Group extends Pick<Status, 'group' | 'voters'> {
  readonly nodes: readonly Pick<NodeReport, 'node' | 'state' | 'drain'>[]
}

/** The reason why a group cannot do without a node. */
export interface Dependence {
  /** The other voters that are not ready. Empty if the group has too few voters to spare one. */
  readonly away: readonly number[]

  /** An explanation for the operator, without a final period. */
  readonly message: string
}

/**
 * Returns why the group needs a node, or `null` if the node does not vote or the other voters can still
 * commit after it stops cleanly.
 */
export function findDependence({ group, voters, nodes }: Group, nodeid: number): Dependence | null {
  // While the voters are changing, both the old and the new set need a quorum.
  for (const voterSet of [voters.nodeids, voters.next ?? []]) {
    if (!voterSet.includes(nodeid)) continue

    const others = voterSet.filter((voter) => voter !== nodeid)
    const away = others.filter((voter) => !isAvailable(nodes, voter))
    const availableCount = others.length - away.length

    if (availableCount < countRequiredVoters(voters.policy, voterSet.length)) {
      const cause = describeCause(away)
      return { away, message: `The group ${group} cannot work without node ${nodeid}, because ${cause}` }
    }
  }

  return null
}

/** Returns whether a node is ready and not about to stop. */
function isAvailable(nodes: Group['nodes'], nodeid: number): boolean {
  return nodes.some(
    ({ node, state, drain }) => node === nodeid && state === 'ready' && drain?.until !== 'restart',
  )
}

function countRequiredVoters(policy: Group['voters']['policy'], voterCount: number): number {
  if (policy === 'majority') return Math.floor(voterCount / 2) + 1

  // Under `votequorum`, a node that stops cleanly can hand over to a single voter (R5.44).
  return 1
}

function describeCause(away: readonly number[]): string {
  if (away.length === 0) return 'it has no voter to spare'
  return `these voters are not ready: ${away.join(', ')}`
}
