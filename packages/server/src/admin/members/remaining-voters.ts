// Decides whether a group works without a node. All commands that stop a voter ask here. Those that take its
// vote go through `replica.admin.changeVoters`, which checks the new voters.

import type { NodeReport, Status } from '@quorate/client'

interface Group extends Pick<Status, 'group' | 'voters'> {
  readonly nodes: readonly Pick<NodeReport, 'node' | 'state' | 'drain'>[]
}

/** Why a group needs a node. */
export interface Dependence {
  /** The other voters that are not ready. Empty if the group has too few voters to spare one. */
  readonly away: readonly number[]
  /** A sentence without a full stop. */
  readonly message: string
}

/** Returns `null` if the node does not vote, or if the voters that remain can commit after its clean stop. */
export function findDependence({ group, voters, nodes }: Group, nodeid: number): Dependence | null {
  const sets = [voters.nodeids, voters.next ?? []].filter((set) => set.includes(nodeid))
  const remains = (voter: number): boolean =>
    voter !== nodeid &&
    nodes.some(({ node, state, drain }) => node === voter && state === 'ready' && drain?.until !== 'restart')
  // With `votequorum`, the node can hand over to a single voter (R5.44).
  const needed = ({ length }: readonly number[]): number =>
    voters.policy === 'majority' ? Math.floor(length / 2) + 1 : 1
  const lacking = sets.find((set) => set.filter(remains).length < needed(set))
  if (lacking === undefined) return null
  const away = lacking.filter((voter) => voter !== nodeid && !remains(voter))
  const cause =
    away.length > 0 ? `these voters are not ready: ${away.join(', ')}` : 'it has no voter to spare'
  return { away, message: `The group ${group} cannot work without node ${nodeid}, because ${cause}` }
}
