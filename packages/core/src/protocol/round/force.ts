// Forced rounds, which start a new generation of the group, and members that join this generation later
// (docs/protocol/recovery.md).

import { compareBallots } from '../../model/ballot.ts'
import { beginning, type Position } from '../../model/entry.ts'
import { allVoters, unite } from '../../model/group.ts'
import type { Member } from '../../model/identity.ts'
import { noTimeOfDay } from '../../model/time-of-day.ts'
import type { Install } from '../../wire/messages.ts'
import { forgetDigests } from '../digests.ts'
import { dropSnapshot } from '../donor.ts'
import type { Force } from '../input.ts'
import { Log } from '../log.ts'
import { notify, type Obstacle } from '../output.ts'
import type { Claim, RoundState, State, ViewState } from '../state.ts'
import { enterGroup, expectVoters, giveUpLog } from '../transitions.ts'
import { absentVoters, candidatesOf, chooseLog, endOf, lastIndex, type Promised } from './choose-log.ts'
import { type Attendance, absentListed } from './primary.ts'
import { isLater } from './strangers.ts'
import { dropInstall, dropPartial, leaveEpoch } from './view.ts'

/**
 * Whether a forced round waits beyond its collection timeout, because it needs a node that is late (R5.30).
 * Each takeover doubles the timeout, so another node that hangs costs only some seconds.
 */
export function awaitsNeededNode(state: State, round: RoundState, { members }: ViewState): boolean {
  const { force, promises, refusals } = round
  if (force === null) return false

  const needed = force.logOf === null ? listNeededNodes(state, round, members) : [force.logOf]
  const responded = [...promises.values(), ...refusals.values()].map(({ from }) => from.nodeid)
  const isLate = ({ nodeid }: Member): boolean =>
    needed.includes(nodeid) && !force.missing.includes(nodeid) && !responded.includes(nodeid)
  return state.collectionMs < state.timeouts.collectionMsMax ? members.some(isLate) : isLate(state.self)
}

/**
 * Returns the nodes that an order without a chosen log needs. These are the voters, unless no PROMISE has
 * shown a log so far. The round would then start an empty group, although a standby or learner that is late
 * may have the data.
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
 * Whether a forced round has lost its order. The operator may know that it has failed, so it must stay undone
 * (R5.30).
 */
export function hasLapsed(state: State, round: RoundState): boolean {
  return round.install === null && round.force !== null && state.force === null
}

/** Returns the end of the log that a forced round takes, or why it fails (R5.30). */
export function forcedBase(attendance: Attendance, force: Force): Position | Obstacle {
  const { set, voters, all } = attendance
  if (force.logOf !== null) return logOf(all, force.logOf)

  const absent = unite(absentVoters(set, voters), absentListed(all))
  const missing = absent.filter((nodeid) => !force.missing.includes(nodeid))
  return missing.length > 0 ? { reason: 'no-quorum', missing } : bestOf(attendance)
}

function logOf(all: readonly Promised[], nodeid: number): Position | Obstacle {
  // Several processes of the node may have responded: a voter and learners.
  const ofNode = all.filter((promised) => promised.nodeid === nodeid)
  return ofNode.length === 0 ? { reason: 'no-such-log', nodeid } : newestOf(ofNode)
}

/** Returns the end of the log that `chooseLog` chooses. If it cannot decide, the newest log is taken. */
function bestOf({ set, voters, all }: Attendance): Position {
  if (candidatesOf(all).length > 0) {
    const choice = chooseLog(set, voters, all)
    if (choice.choice === 'base') return choice.base
  }
  return newestOf(all)
}

/** Returns the end of the longest log of the highest epoch. */
function newestOf(promised: readonly Promised[]): Position {
  const ranked = [...promised].sort(
    ({ promise: a }, { promise: b }) =>
      compareBallots(b.epoch.ballot, a.epoch.ballot) || lastIndex(b) - lastIndex(a),
  )
  return endOf((ranked[0] as Promised).promise)
}

export function isOfLaterGeneration(state: State, install: Install): boolean {
  return isLater(install, state)
}

/**
 * Archives the state of a member whose group may never have started. Called when the member's voters have
 * started another group (R5.27).
 */
export function archiveState(state: State, claim: Claim): void {
  leaveEpoch(state)
  dropInstall(state)
  // The pending PROMISE, and the responses of this replica's own round, describe the archived state.
  if (state.promise !== null) state.promise.pending = null
  if (state.round?.install === null) state.round = null
  startOver(state, claim)
}

/** Archives the state of an earlier generation, right before data of the later one replaces it (R5.31). */
export function archiveIfEarlier(state: State, install: Install): void {
  if (isOfLaterGeneration(state, install)) startOver(state, install)
}

/** Archives the state, and starts over as a blank member of `group`, or without a group (R5.27, R5.31). */
function startOver(state: State, { group, voters }: Claim): void {
  state.unsavedSnapshot = null
  enterGroup(state, group)
  giveUpLog(state)
  expectVoters(state, voters)
  state.log = new Log()
  state.unsavedBegin = beginning
  state.written = 0
  state.applied = 0
  state.source = state.storeId
  state.appliedTimeMs = 0
  state.timeOfDay = noTimeOfDay
  // A joiner keeps the time of the epoch that it joins (R11.6).
  if (state.installed === null) state.clusterOffsetMs = null
  dropPartial(state)
  forgetDigests(state)
  state.agreedIndex = 0
  state.savedDigest = null
  dropSnapshot(state)
  state.outputs.push({ type: 'archive' })
  notify(state, { notice: 'archived' })
}
