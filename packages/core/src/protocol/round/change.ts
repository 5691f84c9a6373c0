// Changes the voters of a running group. This is Raft's joint consensus, with epochs in place of log entries.
//
// An operator sends the request to one member, which waits for the new voters to catch up and then runs two
// ordinary rounds. The first installs a joint epoch, in which a quorum needs a majority of both the old
// voters (`nodeids`) and the new ones (`next`). Once that epoch has committed an entry, the second round
// installs the new voters alone. See docs/protocol/membership.md.

import { sameBallot } from '../../model/ballot.ts'
import { isMajority, sameNodes, type VoterSet } from '../../model/group.ts'
import type { InputOf, VoterChange } from '../input.ts'
import type { State } from '../state.ts'
import type { Attendance } from './attendance.ts'
import { findCandidates } from './choose-log.ts'
import { hasOpenRound } from './round-state.ts'

export function onChange(state: State, { change }: InputOf<'change'>): void {
  state.change = change === null ? null : { ...change, isInstalled: false }
}

/** Drops a requested change that does not apply to the voters of the current epoch (R5.39). */
export function dropOutdatedChange(state: State): void {
  const { change, active, voters } = state
  if (change !== null && active && !canStartFrom(voters, change)) state.change = null
}

/** Whether this replica must now run the round that starts a change (R5.39) or completes one (R5.40). */
export function isChangeDue(state: State): boolean {
  const { change, active, installed, view } = state
  if (!active || installed === null || hasOpenRound(view)) return false

  // The coordinator that installed the joint epoch also completes the change.
  const isCoordinator = Boolean(view?.round)
  if (mayCompleteChange(state)) return isCoordinator

  return change !== null && laggards(change, [...installed.upToDate]).length === 0
}

/** Whether this replica's epoch is joint and has committed an entry (R5.40). */
export function mayCompleteChange({ voters, sawCommit, epoch }: State): boolean {
  return voters.next !== undefined && sameBallot(sawCommit, epoch.ballot)
}

/**
 * Returns the nodes that keep a change from starting. Every added node must be up to date, and so must a
 * majority of the new voters (R5.39).
 */
export function laggards({ from, to }: VoterChange, upToDate: readonly number[]): number[] {
  const lagging = to.filter((nodeid) => !upToDate.includes(nodeid))
  if (!isMajority(to, upToDate)) return lagging

  return lagging.filter((nodeid) => !from.includes(nodeid))
}

/** Returns the voters of a new group (R5.23). `votequorum` needs all nodes, and so ignores `votersMax`. */
export function chooseFirstVoters(configured: VoterSet, votersMax: number | undefined): VoterSet {
  if (configured.policy !== 'majority') return configured
  return { ...configured, nodeids: configured.nodeids.slice(0, votersMax) }
}

/**
 * Returns the voter set that an ordinary round installs (R5.39, R5.40).
 *
 * @param change the change that the coordinator was asked to make, if any
 */
export function chooseNextVoters({ set, all }: Attendance, change: VoterChange | null): VoterSet {
  const candidates = findCandidates(all)

  // A change is never cancelled, because another round may already have installed the new voters.
  if (set.next !== undefined) {
    const isJointEpochCommitted = candidates.some(({ promise }) => promise.sawCommit)
    return isJointEpochCommitted ? finalVoters(set) : set
  }

  if (change === null || !canStartFrom(set, change)) return set

  const upToDate = candidates.filter(({ promise }) => promise.role !== 'learner').map(({ nodeid }) => nodeid)
  const areNewVotersReady = laggards(change, upToDate).length === 0
  return areNewVotersReady ? { ...set, next: change.to } : set
}

/** Returns the voter set that remains once any change in progress is complete. */
export function finalVoters({ nodeids, next, policy }: VoterSet): VoterSet {
  return { nodeids: next ?? nodeids, policy }
}

function canStartFrom({ nodeids, next, policy }: VoterSet, change: VoterChange): boolean {
  return policy === 'majority' && next === undefined && sameNodes(nodeids, change.from)
}
