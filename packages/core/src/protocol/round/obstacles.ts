// Tells the operator why a round cannot start an epoch. Such a reason is called an obstacle.
//
// Only the coordinator decides a round (decide.ts), but PROMISEs are multicast, so every member can repeat
// its reasoning and show the same obstacle in its own status. No decision of the protocol depends on this
// file.

import { allVoters, isQuorum, type VoterSet } from '../../model/group.ts'
import { type Obstacle, reportObstacle } from '../output.ts'
import type { State } from '../state.ts'
import { type Attendance, buildAttendance, findRoundVoters, listAbsentVoters } from './attendance.ts'
import { chooseLog, type FailedChoice, findCandidates } from './choose-log.ts'
import { evaluateView } from './primary.ts'
import { memberKey, type PromiseState, type RoundResponses, type ViewState } from './round-state.ts'
import { isSplit } from './siblings.ts'
import { explainStrangers, findStrangers, mayNeverHaveStarted } from './strangers.ts'
import { reportTallyConflicts, tallyResponses } from './tally.ts'

/**
 * Reports the obstacle in a round that another member coordinates, once everybody has promised (R5.10). If a
 * member stays silent, this replica learns the obstacle only when it takes over as coordinator (R5.4).
 */
export function observeRound(state: State, promise: PromiseState): void {
  const { view, uncounted } = state
  if (view === null || promise.isInstalled || !haveAllPromised(state, view, promise)) return

  // The operator would mistake this round's obstacle for the outcome of the pending order (R5.30).
  if (state.force !== null) return

  // A replica that is left out, or that has met a sibling generation, already has a better explanation.
  if (uncounted !== null || isSplit(state)) return

  const round: RoundResponses = { promises: promise.delivered, refusals: new Map(), force: null }
  const tally = tallyResponses(state, round, view)
  reportTallyConflicts(state, tally)
  if (tally.responses.length === 0 || tally.groupConflict !== null) return

  const voters = findRoundVoters(state, tally.group, tally.responses)
  const obstacle = findObstacle(state, buildAttendance(round, view, voters, tally.responses))
  if (obstacle !== null) reportObstacle(state, obstacle)
}

/** Whether all members have promised, apart from strangers, which belong to another group and never will. */
function haveAllPromised(state: State, view: ViewState, { delivered }: PromiseState): boolean {
  const strangers = findStrangers(state)
  return view.members.every((member) => strangers.has(member.nodeid) || delivered.has(memberKey(member)))
}

/** Returns the obstacle that the coordinator will run into, or `null` if none is apparent from here. */
function findObstacle(state: State, attendance: Attendance): Obstacle | null {
  const { set, voters, all, silent } = attendance

  // A bootstrap also depends on the REFUSEs of strangers, which only the coordinator collects (R5.23).
  if (silent.length > 0 && findCandidates(all).length === 0) return null

  const verdict = evaluateView(attendance)
  if (verdict.primary === 'no') return explainMissing(state, set, verdict.obstacle)
  if (verdict.basis === 'bootstrap') return null

  const choice = chooseLog(set, voters, all)
  return choice.choice === 'base' ? null : explainFailedChoice(attendance, choice)
}

/** Returns the obstacle for a round in which no log can be chosen safely (R6.5). */
export function explainFailedChoice(
  { set, voters }: Attendance,
  { choice: reason, index }: FailedChoice,
): Obstacle {
  if (reason === 'broken-order') return { reason, index }
  return { reason, index, missing: listAbsentVoters(set, voters) }
}

/**
 * Refines the obstacle that the operator sees when voters are missing. Some of them may in fact be in the
 * view, but as strangers. The obstacle names those strangers if there can be no quorum without them, and
 * otherwise names the voters that are really absent.
 */
export function explainMissing(state: State, voters: VoterSet, obstacle: Obstacle): Obstacle {
  if (obstacle.reason !== 'no-quorum' && obstacle.reason !== 'bootstrap') return obstacle

  const voterNodes = allVoters(voters)
  const strangers = findStrangers(state)
  const strangerVoters = obstacle.missing.filter(
    (nodeid) => voterNodes.includes(nodeid) && strangers.has(nodeid),
  )
  const absent = obstacle.missing.filter((nodeid) => !strangerVoters.includes(nodeid))

  const otherVoters = voterNodes.filter((nodeid) => !strangerVoters.includes(nodeid))
  const wouldOthersSuffice =
    obstacle.reason === 'no-quorum' && absent.length > 0 && isQuorum(voters, otherVoters)
  if (strangerVoters.length > 0 && !wouldOthersSuffice) return explainStrangers(state, strangerVoters)

  if (absent.length > 0 && isOnNonVotingNode(state, voters)) return { reason: 'cut-off', missing: absent }
  return { ...obstacle, missing: absent }
}

/** Whether this replica belongs to an established group in which its node does not vote. */
function isOnNonVotingNode(state: State, voters: VoterSet): boolean {
  const hasGroup = state.group !== null && !mayNeverHaveStarted(state)
  return hasGroup && !allVoters(voters).includes(state.self.nodeid)
}
