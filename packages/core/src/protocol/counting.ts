// Decides which messages count in an epoch, and when enough voters have responded (docs/protocol, "Acks and
// commit").

import { type Ballot, sameBallot } from '../model/ballot.ts'
import type { Index, Participant } from '../model/entry.ts'
import { electorates, majorityOf } from '../model/group.ts'
import { type Process, sameProcess } from '../model/identity.ts'
import type { Install } from '../wire/messages.ts'
import type { InstalledState, State } from './state.ts'

/** Returns the participant that sent a message; `undefined` if no participant did (R4.8). */
export function participantOf({ install }: InstalledState, from: Process): Participant | undefined {
  return install.participants.find((participant) => sameProcess(participant, from))
}

/**
 * Returns the installed epoch if it has this ballot, and this replica is in it or joins it; otherwise `null`.
 */
export function currentEpoch({ installed, active, joiner }: State, ballot: Ballot): InstalledState | null {
  if (installed === null || (!active && joiner === null)) return null
  return sameBallot(installed.install.ballot, ballot) ? installed : null
}

/**
 * Returns the installed epoch if it has this ballot, and `from` is one of its voters; otherwise `null`
 * (R7.2).
 */
export function epochOfVoter(state: State, from: Process, ballot: Ballot): InstalledState | null {
  const installed = currentEpoch(state, ballot)
  return installed !== null && participantOf(installed, from)?.role === 'voter' ? installed : null
}

/**
 * Returns the highest number, such as an acked index, reached by as many voters as a commit needs (R7.3,
 * R5.37).
 */
export function reachedByEnough(
  { voters, participants }: Pick<Install, 'voters' | 'participants'>,
  reachedBy: (nodeid: number) => number,
): number {
  if (voters.policy === 'votequorum') {
    const voting = participants.filter(({ role }) => role === 'voter')
    return voting.length === 0 ? 0 : Math.min(...voting.map(({ nodeid }) => reachedBy(nodeid)))
  }
  let lowest = Number.POSITIVE_INFINITY
  for (const electorate of electorates(voters)) {
    const reached = electorate.map(reachedBy).sort((a, b) => b - a)
    lowest = Math.min(lowest, reached[majorityOf(electorate) - 1] as number)
  }
  return lowest
}

/** Whether the voters for which `has` returns true are as many as a commit needs. */
export const isEnough = (install: Install, has: (nodeid: number) => boolean): boolean =>
  reachedByEnough(install, (nodeid) => Number(has(nodeid))) === 1

/**
 * Returns the highest index for which this replica has delivered the acks of a quorum (R7.3). A joiner
 * delivers acks, too, so this can be far above its `commit`.
 */
export function quorumAckedIndex({ install, acks }: InstalledState): Index {
  return reachedByEnough(install, (nodeid) => acks.get(nodeid)?.index ?? 0)
}
