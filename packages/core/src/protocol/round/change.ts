// Changes of the voters (docs/protocol/voters.md). A change is two ordinary rounds: the first installs
// an epoch with the old and the new voters, and the second one with only the new voters.

import { sameBallot } from '../../model/ballot.ts'
import { isMajority, sameNodes, type VoterSet } from '../../model/group.ts'
import type { InputOf, VoterChange } from '../input.ts'
import type { State } from '../state.ts'
import { candidatesOf } from './choose-log.ts'
import type { Attendance } from './primary.ts'

export function onChange(state: State, { change }: InputOf<'change'>): void {
  state.change = change && { ...change, isInstalled: false }
}

/** Whether an order can start from these voters (R5.39). */
function appliesTo({ nodeids, next, policy }: VoterSet, { from }: VoterChange): boolean {
  return policy === 'majority' && next === undefined && sameNodes(nodeids, from)
}

/** Returns the nodes that must catch up before a change can start (R5.39). */
export function laggards({ from, to }: VoterChange, upToDate: readonly number[]): number[] {
  const lagging = to.filter((nodeid) => !upToDate.includes(nodeid))
  return isMajority(to, upToDate) ? lagging.filter((nodeid) => !from.includes(nodeid)) : lagging
}

/**
 * Whether this replica must start a round now. It starts a change once the epoch's ACKs show that the round
 * can carry out its order (R5.39). It ends a change if it has installed the joint epoch, and that epoch is
 * committed (R5.40).
 */
export function isChangeDue(state: State): boolean {
  const { change, active, installed, round } = state
  if (!active || installed === null || round?.install === null) return false
  if (mayEndChange(state)) return round !== null
  return change !== null && laggards(change, [...installed.upToDate]).length === 0
}

/** Drops an order that does not apply to the voters of this replica's epoch (R5.39). */
export function dropOutdatedChange(state: State): void {
  const { change, active, voters } = state
  if (change !== null && active && !appliesTo(voters, change)) state.change = null
}

/** Returns the voters of a new group (R5.23). The policy `votequorum` needs all nodes of the cluster. */
export const firstVoters = (configured: VoterSet, most: number | undefined): VoterSet =>
  configured.policy === 'majority'
    ? { ...configured, nodeids: configured.nodeids.slice(0, most) }
    : configured

/**
 * Returns the voter set of the epoch that a round installs without force (R5.39, R5.40).
 *
 * @param change the coordinator's order, if it has one
 */
export function nextVoters({ set, all }: Attendance, change: VoterChange | null): VoterSet {
  const candidates = candidatesOf(all)
  if (set.next !== undefined) return candidates.some(({ promise }) => promise.sawCommit) ? ended(set) : set
  if (change === null || !appliesTo(set, change)) return set
  const upToDate = candidates.map(({ nodeid }) => nodeid)
  return laggards(change, upToDate).length === 0 ? { ...set, next: change.to } : set
}

/** Returns the voter set that remains when a change has ended. A set that is not joint stays as it is. */
export const ended = ({ nodeids, next = nodeids, policy }: VoterSet): VoterSet => ({ nodeids: next, policy })

/** Whether this replica is in a joint epoch that can end (R5.40). */
export const mayEndChange = ({ voters, sawCommit, epoch }: State): boolean =>
  voters.next !== undefined && sameBallot(sawCommit, epoch.ballot)
