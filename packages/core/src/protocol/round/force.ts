// The special rules for forced rounds. If a majority of the voters is lost for good, the group waits forever,
// because continuing could lose confirmed commands. An operator can accept that loss by ordering one member
// to force a round.
//
// This instruction, called the order, either names the node whose log to continue, or lists the missing
// voters and leaves the choice of the log to the protocol. In both cases, the round starts a new generation
// of the group (generations.ts). The member keeps the order until then (order.ts). See R5.30 in
// docs/protocol/recovery.md.

import { compareBallots } from '../../model/ballot.ts'
import type { Position } from '../../model/entry.ts'
import { unite } from '../../model/group.ts'
import type { PromiseMessage } from '../../wire/messages.ts'
import type { Force } from '../input.ts'
import type { Obstacle } from '../output.ts'
import type { State } from '../state.ts'
import { type Attendance, listAbsentVoters, listForgottenVoters } from './attendance.ts'
import { chooseLog, endOf, findCandidates, lastIndex, type NodePromise } from './choose-log.ts'
import type { RoundState } from './round-state.ts'

/**
 * Whether a forced round must wait beyond its collection timeout, because the node that received the order
 * has not responded yet. The order would otherwise fail, or give up the data on the operator's own node.
 */
export function awaitsOwnNode({ self }: State, { force, promises, refusals }: RoundState): boolean {
  if (force === null || force.missing.includes(self.nodeid)) return false
  if (force.logOf !== null && force.logOf !== self.nodeid) return false

  const responses = [...promises.values(), ...refusals.values()]
  return !responses.some(({ from }) => from.nodeid === self.nodeid)
}

/** Returns the end of the log that a forced round continues, or the reason why the order fails. */
export function chooseForcedBase(attendance: Attendance, force: Force): Position | Obstacle {
  const { set: voterSet, voters: voterPromises, all } = attendance
  if (force.logOf !== null) return chooseNodeLog(all, force.logOf)

  // The operator must explicitly give up every absent node that may be a voter.
  const absent = unite(listAbsentVoters(voterSet, voterPromises), listForgottenVoters(all))
  const unaccounted = absent.filter((nodeid) => !force.missing.includes(nodeid))
  if (unaccounted.length > 0) return { reason: 'no-quorum', missing: unaccounted }

  // As in any bootstrap, the group must not start empty while a silent member may have its data (R5.23).
  const hasLog = all.some(({ promise }) => !promise.blank)
  const silentNodes = attendance.silent.filter((nodeid) => !force.missing.includes(nodeid))
  if (!hasLog && silentNodes.length > 0) return { reason: 'bootstrap', missing: silentNodes }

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
