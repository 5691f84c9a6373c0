// The special rules for forced rounds. If a majority of the voters is lost for good, the group waits forever,
// because continuing could lose confirmed commands. An operator can accept that loss by ordering one member
// to force a round.
//
// This instruction, called the order, either names the node whose log to continue, or lists the missing
// voters and leaves the choice of the log to the protocol. In both cases, the round starts a new generation
// of the group (generations.ts). See R5.30 in docs/protocol/recovery.md.

import { compareBallots } from '../../model/ballot.ts'
import type { Position } from '../../model/entry.ts'
import { allVoters, unite } from '../../model/group.ts'
import type { Member } from '../../model/identity.ts'
import type { PromiseMessage } from '../../wire/messages.ts'
import type { Force } from '../input.ts'
import type { Obstacle } from '../output.ts'
import type { State } from '../state.ts'
import { type Attendance, listAbsentVoters, listForgottenVoters } from './attendance.ts'
import { chooseLog, endOf, findCandidates, lastIndex, type NodePromise } from './choose-log.ts'
import { isOpenRound, type RoundState, type ViewState } from './round-state.ts'

/** Whether a forced round must wait beyond its collection timeout, because a node that it needs is late. */
export function awaitsNeededNode(state: State, round: RoundState, { members }: ViewState): boolean {
  const { force, promises, refusals } = round
  if (force === null) return false

  const needed = force.logOf === null ? listNeededNodes(state, round, members) : [force.logOf]
  const responded = [...promises.values(), ...refusals.values()].map(({ from }) => from.nodeid)
  const isLate = ({ nodeid }: Member): boolean =>
    needed.includes(nodeid) && !force.missing.includes(nodeid) && !responded.includes(nodeid)

  // Each takeover doubles the timeout. Once it reaches its limit, the round waits only for this node, so that
  // a hung peer delays the order by only a few seconds.
  const canTimeoutGrow = state.collectionMs < state.timeouts.collectionMsMax
  return canTimeoutGrow ? members.some(isLate) : isLate(state.self)
}

/**
 * Returns the nodes to wait for if the order does not name a log. These are normally the voters. But as long
 * as no PROMISE has shown a log, the round waits for everybody, because it would otherwise start an empty
 * group even though a late standby or learner may have the data.
 */
function listNeededNodes(
  state: State,
  { promises }: RoundState,
  members: readonly Member[],
): readonly number[] {
  const hasLog = [...promises.values()].some(({ promise }) => !promise.blank)
  return hasLog ? allVoters(state.voters) : members.map(({ nodeid }) => nodeid)
}

/**
 * Whether a forced round is still open although its order is no longer pending. The operator may already have
 * been told that the order failed, so a late PROMISE must not carry it out after all.
 */
export function hasOrderLapsed(state: State, round: RoundState): boolean {
  return isOpenRound(round) && round.force !== null && state.force === null
}

/** Returns the end of the log that a forced round continues, or the reason why the order fails. */
export function chooseForcedBase(attendance: Attendance, force: Force): Position | Obstacle {
  const { set: voterSet, voters: voterPromises, all } = attendance
  if (force.logOf !== null) return chooseNodeLog(all, force.logOf)

  // The operator must explicitly give up every absent node that may be a voter.
  const absent = unite(listAbsentVoters(voterSet, voterPromises), listForgottenVoters(all))
  const unaccounted = absent.filter((nodeid) => !force.missing.includes(nodeid))
  if (unaccounted.length > 0) return { reason: 'no-quorum', missing: unaccounted }

  return chooseBestLog(attendance)
}

function chooseNodeLog(members: readonly NodePromise[], nodeid: number): Position | Obstacle {
  // Several processes on the node may have responded, such as a voter and some learners.
  const onNode = members.filter((member) => member.nodeid === nodeid)
  if (onNode.length === 0) return { reason: 'no-such-log', nodeid }

  return chooseNewestLog(onNode)
}

/** Chooses a log by the usual rules, and falls back to the newest one if they cannot decide. */
function chooseBestLog({ set: voterSet, voters: voterPromises, all }: Attendance): Position {
  if (findCandidates(all).length > 0) {
    const result = chooseLog(voterSet, voterPromises, all)
    if (result.choice === 'base') return result.base
  }

  return chooseNewestLog(all)
}

/** Returns the end of the longest log in the highest epoch. `members` must not be empty. */
function chooseNewestLog(members: readonly NodePromise[]): Position {
  const newestFirst = members
    .map(({ promise }) => promise)
    .sort((a, b) => compareBallots(b.epoch.ballot, a.epoch.ballot) || lastIndex(b) - lastIndex(a))

  return endOf(newestFirst[0] as PromiseMessage)
}
