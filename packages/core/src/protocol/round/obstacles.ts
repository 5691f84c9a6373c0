// Tells the operator why a round cannot start an epoch. Such a reason is called an obstacle. Only the
// coordinator decides a round, but PROMISEs are multicast, so every member can work out the same obstacle for
// its own status. No decision of the protocol depends on this file.

import { allVoters, isQuorum, type VoterSet } from '../../model/group.ts'
import { type Obstacle, reportObstacle } from '../output.ts'
import { memberKey, type PromiseState, type RoundResponses, type State } from '../state.ts'
import { absentVoters, type Choice, candidatesOf, chooseLog } from './choose-log.ts'
import { type Attendance, attendanceOf, judgeView, votersOf } from './primary.ts'
import { explainSplit } from './siblings.ts'
import { countable, explainStrangers, findStrangers, groupOf, mayNeverHaveStarted } from './strangers.ts'

/**
 * Reports the obstacle of a round that another member coordinates, once all members but known strangers have
 * promised (R5.10). If a member stays silent, this replica learns the obstacle only when it takes over as
 * coordinator (R5.4).
 */
export function observeRound(state: State, { delivered, isInstalled }: PromiseState): void {
  const { view, uncounted } = state
  if (view === null || isInstalled) return

  const strangers = findStrangers(state)
  const awaited = view.members.filter(({ nodeid }) => !strangers.has(nodeid))
  if (!awaited.every((member) => delivered.has(memberKey(member)))) return

  // The operator would mistake the obstacle of this round for the outcome of a pending order (R5.30).
  if (state.force !== null) return
  // A replica that is left out, or that has met a sibling generation, already has a better explanation.
  if (uncounted !== null || explainSplit(state) !== null) return

  const round: RoundResponses = { promises: delivered, refusals: new Map(), force: null }
  const responses = countable(state, round, view)
  const group = groupOf(state, round, responses)
  if (responses.length === 0 || group === 'two') return

  const attendance = attendanceOf(round, view, votersOf(state, group, responses), responses)
  // A bootstrap also depends on the REFUSEs of strangers, which only the coordinator collects (R5.23).
  if (attendance.silent.length > 0 && candidatesOf(attendance.all).length === 0) return

  const obstacle = findObstacle(state, attendance)
  if (obstacle !== null) reportObstacle(state, obstacle)
}

function findObstacle(state: State, attendance: Attendance): Obstacle | null {
  const { set, voters, all } = attendance
  const verdict = judgeView(attendance)
  if (verdict.primary === 'no') return explainMissing(state, set, verdict.obstacle)
  if (verdict.basis === 'bootstrap') return null

  const choice = chooseLog(set, voters, all)
  return choice.choice === 'base' ? null : explainFailedChoice(attendance, choice)
}

/** Returns the obstacle for logs among which no safe choice is possible (R6.5). */
export function explainFailedChoice(
  { set, voters }: Attendance,
  { choice: reason, index }: Exclude<Choice, { choice: 'base' }>,
): Obstacle {
  if (reason === 'broken-order') return { reason, index }
  return { reason, index, missing: absentVoters(set, voters) }
}

/**
 * Refines the obstacle that the operator sees when voters are missing. Some of them may in fact be in the
 * view, but as strangers. The obstacle names those strangers if there can be no quorum without them, and
 * otherwise names the voters that are really absent.
 */
export function explainMissing(state: State, voters: VoterSet, obstacle: Obstacle): Obstacle {
  if (obstacle.reason !== 'no-quorum' && obstacle.reason !== 'bootstrap') return obstacle

  const strangers = allVoters(voters).filter((nodeid) => findStrangers(state).has(nodeid))
  const estranged = obstacle.missing.filter((nodeid) => strangers.includes(nodeid))
  const missing = obstacle.missing.filter((nodeid) => !strangers.includes(nodeid))

  const others = allVoters(voters).filter((nodeid) => !estranged.includes(nodeid))
  const othersSuffice = obstacle.reason === 'no-quorum' && missing.length > 0 && isQuorum(voters, others)
  if (estranged.length > 0 && !othersSuffice) return explainStrangers(state, estranged)

  if (missing.length > 0 && isBystander(state, voters)) return { reason: 'cut-off', missing }
  return { ...obstacle, missing }
}

/** Whether this replica belongs to a group in which its node does not vote. */
function isBystander(state: State, voters: VoterSet): boolean {
  return state.group !== null && !mayNeverHaveStarted(state) && !allVoters(voters).includes(state.self.nodeid)
}
