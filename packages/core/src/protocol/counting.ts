// Decides whose messages count in an epoch, and when they add up to a quorum.
//
// An epoch's participants are the members listed in its INSTALL, and only the voters among them count toward
// a quorum. Under the `majority` policy, a quorum is a majority of the voter set. While the voters are being
// changed, the old and the new voters form two electorates, and a quorum needs a majority of each (R5.37).
// Under the `votequorum` policy, it needs all of the epoch's voters (R7.3).

import { type Ballot, sameBallot } from '../model/ballot.ts'
import type { Index, Participant } from '../model/entry.ts'
import { electorates, majorityOf } from '../model/group.ts'
import { type Process, sameProcess } from '../model/identity.ts'
import type { Install } from '../wire/messages.ts'
import type { InstalledState } from './epoch-state.ts'
import type { State } from './state.ts'

/** Looks up a process among the participants. Its node, pid and incarnation must all match (R4.8). */
export function findParticipant({ install }: InstalledState, sender: Process): Participant | undefined {
  return install.participants.find((participant) => sameProcess(participant, sender))
}

export function isParticipant(installed: InstalledState, sender: Process): boolean {
  return findParticipant(installed, sender) !== undefined
}

export function isVoter(installed: InstalledState, sender: Process): boolean {
  return findParticipant(installed, sender)?.role === 'voter'
}

/** Returns the participants that vote in an epoch. */
export function votersIn({ participants }: Pick<Install, 'participants'>): Participant[] {
  return participants.filter(({ role }) => role === 'voter')
}

/** Returns the node ids of the voters that already had the chosen log when the epoch was installed. */
export function listVotingDonors(install: Install): number[] {
  return votersIn(install)
    .filter(({ incarnation }) => install.donors.includes(incarnation))
    .map(({ nodeid }) => nodeid)
}

/** Returns the epoch with this ballot if this replica is in it or is joining it, and otherwise `null`. */
export function findEpoch({ installed, active, joiner }: State, ballot: Ballot): InstalledState | null {
  const isTakingPart = active || joiner !== null
  if (installed === null || !isTakingPart) return null

  return sameBallot(installed.install.ballot, ballot) ? installed : null
}

/** Like `findEpoch`, but also requires `sender` to be one of the epoch's voters (R7.2). */
export function findVoterEpoch(state: State, sender: Process, ballot: Ballot): InstalledState | null {
  const installed = findEpoch(state, ballot)
  return installed !== null && isVoter(installed, sender) ? installed : null
}

/**
 * Returns the highest value that a quorum has reached. For example, if three voters have acked the indexes 9,
 * 7 and 4, a majority has reached 7.
 *
 * @param reachedBy returns the value that one voter has reached
 */
export function reachedByQuorum(
  epoch: Pick<Install, 'voters' | 'participants'>,
  reachedBy: (nodeid: number) => number,
): number {
  if (epoch.voters.policy === 'votequorum') {
    const reached = votersIn(epoch).map(({ nodeid }) => reachedBy(nodeid))
    return reached.length === 0 ? 0 : Math.min(...reached)
  }

  let lowest = Number.POSITIVE_INFINITY
  for (const electorate of electorates(epoch.voters)) {
    const reached = electorate.map(reachedBy).sort((a, b) => b - a)
    const reachedByMajority = reached[majorityOf(electorate) - 1] as number
    lowest = Math.min(lowest, reachedByMajority)
  }
  return lowest
}

/** Whether the voters that satisfy `predicate` form a quorum. */
export function holdsForQuorum(install: Install, predicate: (nodeid: number) => boolean): boolean {
  const quorumScore = reachedByQuorum(install, (nodeid) => (predicate(nodeid) ? 1 : 0))
  return quorumScore === 1
}

/**
 * Returns the highest index for which this replica has received acks from a quorum (R7.3). A replica also
 * receives acks while it is catching up, so this can be far above its `commit`.
 */
export function quorumAckedIndex({ install, acks }: InstalledState): Index {
  return reachedByQuorum(install, (nodeid) => acks.get(nodeid)?.index ?? 0)
}
