// Handles INSTALL, the message with which a coordinator (coordinator.ts) concludes a round and starts an
// epoch. It lists the participants and names the base, the last entry of the chosen log. A replica accepts it
// if it sent a PROMISE for that round's ballot, is listed as a participant, and has received the PROMISE of
// every participant; otherwise it normally sends REFUSE to ask for another round. If its log contains the
// base, the replica truncates whatever follows and adopts the epoch immediately (../epoch.ts), and if not, it
// catches up first (../joiner.ts). The remaining code handles the rare INSTALL that comes from another group
// or from a forced recovery. See "Installing" in docs/protocol.

import { type Ballot, compareBallots, describeBallot, sameBallot } from '../../model/ballot.ts'
import type { Participant } from '../../model/entry.ts'
import { isQuorum, sameVoters } from '../../model/group.ts'
import { type Process, sameMember, sameProcess } from '../../model/identity.ts'
import type { Install, RefuseReason } from '../../wire/messages.ts'
import { serveEarlyFetches } from '../donor.ts'
import { adopt } from '../epoch.ts'
import { beginJoining } from '../joiner.ts'
import { chooseDataAdvice, stop } from '../output.ts'
import { memberKey, type PromiseState, type State } from '../state.ts'
import { beginTime } from '../time.ts'
import { archiveState, isOfLaterGeneration } from './force.ts'
import { areSiblings } from './generations.ts'
import { checkVersions, refuse } from './refuse.ts'
import { reserveIfLate } from './slow-members.ts'
import { isStranger, mayNeverHaveStarted } from './strangers.ts'
import { resetTakeover } from './takeover.ts'

export function onInstall(state: State, _: Process, install: Install): void {
  state.highestBallotNumber = Math.max(state.highestBallotNumber, install.ballot.number)
  if (isOfLaterGeneration(state, install)) {
    // An operator forced a generation that replaces this replica's. The replica keeps its state until data of
    // the new generation arrives, because it is possible that nobody ever adopts this epoch (R5.31).
    if (mayAccept(state, install)) accept(state, install)
    return
  }
  if (areSiblings(state.group, install.group)) {
    // Tell the coordinator that a sibling generation is present. It may not know yet, because messages can be
    // missed when rings merge (F2).
    refuse(state, install.ballot, 'stranger')
    return
  }
  if (isNewGroupOfOurVoters(state, install)) archiveState(state, { group: null, voters: install.voters })
  if (isStranger(state, install) && !isFirstGroup(state, install)) {
    meetStranger(state, install)
    return
  }
  // This replica may have stopped sending PREPARE and REFUSE after a stranger rejected its round. This
  // INSTALL comes from a group that it can join, so it may send them again and, if it is not listed, ask to
  // be included (R5.6).
  if (state.uncounted === 'beside-strangers') state.uncounted = null
  if (state.view === null || !mayAccept(state, install)) return
  if (contradictsCommit(state, install)) return
  accept(state, install)
}

/**
 * Whether this replica has no group yet and took part in the INSTALL's round, in which case it accepts the
 * INSTALL even if the voters differ from its configuration (R5.28).
 */
function isFirstGroup(state: State, install: Install): boolean {
  return state.group === null && isListed(state, install) && promisedHere(state, install)
}

/**
 * Whether this replica should abandon its group for the INSTALL's. It does so if its own voters have started
 * that other group, and there is no evidence that its own group ever got past bootstrap (R5.26, R5.27).
 */
function isNewGroupOfOurVoters(state: State, install: Install): boolean {
  if (state.group === null || !isStranger(state, install) || !mayNeverHaveStarted(state)) return false
  return sameVoters(state.voters, install.voters) || hasOurQuorum(state, install.participants)
}

/** Whether these participants hold the votes of a quorum of this replica's voters. */
function hasOurQuorum({ voters }: State, participants: readonly Participant[]): boolean {
  const nodeids = participants.filter(({ role }) => role !== 'learner').map(({ nodeid }) => nodeid)
  return isQuorum(voters, nodeids)
}

const hasBase = ({ log, commit }: State, { base, chain }: Install): boolean =>
  log.chainAt(base) === chain && commit <= base

/**
 * Handles an INSTALL from another group. It is ignored unless a majority of this replica's own voters takes
 * part, in which case the replica stops, because that group will never accept it (R5.27).
 */
function meetStranger(state: State, { group, participants }: Install): void {
  if (state.group === null) return
  const isPresent = (participant: Participant): boolean =>
    !sameMember(participant, state.self) &&
    state.view?.members.some((member) => sameMember(member, participant)) === true
  // Ignore the INSTALL as forged if it lists this replica, or a process that is not in the view (R5.27).
  if (!participants.every(isPresent)) return
  const others = participants.filter(
    (each) => !state.epoch.participants.some((own) => sameProcess(own, each)),
  )
  if (!hasOurQuorum(state, others)) return
  const text = `A majority of the voters has started another group of the same name (group id ${group.random}). This replica belongs to group id ${state.group.random}. Its state is kept. ${chooseDataAdvice}`
  stop(state, 'other-group', text)
}

/**
 * Whether this replica accepts the INSTALL (R5.12). If not, it sends REFUSE where another round is needed
 * (R5.13, R5.14). Having received every participant's PROMISE matters because a member can miss a sender's
 * first messages when rings merge, but misses none after the first one that it receives, until the ring
 * breaks (F2).
 */
function mayAccept(state: State, install: Install): boolean {
  const { ballot, participants } = install
  if (!promisedHere(state, install)) {
    const higher = compareBallots(state.promised, ballot) > 0
    if (!higher) refuseInstall(state, ballot, 'missed')
    return false
  }
  if (state.installed !== null && sameBallot(state.installed.install.ballot, ballot)) return false
  const promise = state.promise as PromiseState
  promise.isInstalled = true
  if (!isListed(state, install)) {
    if (!checkVersions(state, install.versions)) return false
    reserveIfLate(state)
    // If this replica's PROMISE is still waiting for the disk, no REFUSE is needed, because the late PROMISE
    // will itself cause another round (R5.14).
    if (promise.pending !== null) resetTakeover(state)
    else refuseInstall(state, ballot, 'unlisted')
    return false
  }
  const delivered = state.promise?.delivered
  if (participants.every((participant) => delivered?.has(memberKey(participant)))) return true
  refuseInstall(state, ballot, 'missed')
  return false
}

/**
 * Rejects an INSTALL, and restarts the takeover timer to give the coordinator time for another round (R5.5).
 */
function refuseInstall(state: State, ballot: Ballot, reason: RefuseReason): void {
  resetTakeover(state)
  refuse(state, ballot, reason)
}

const isListed = ({ self }: State, { participants }: Install): boolean =>
  participants.some((participant) => sameProcess(participant, self))

const promisedHere = ({ promise }: State, { ballot }: Install): boolean =>
  promise !== null && sameBallot(promise.ballot, ballot)

/**
 * Whether the chosen log lacks entries that this replica has committed. If so, the replica stops rather than
 * let them be overwritten (R5.17).
 */
function contradictsCommit(state: State, { base, chain, ballot }: Install): boolean {
  const { commit, log } = state
  const differs = base === commit && log.chainAt(commit) !== chain
  if (base >= commit && !differs) return false
  const conflict = differs
    ? `differs at index ${base} from the entry that this replica has committed`
    : `ends at index ${base}, but this replica has committed up to ${commit}`
  const text = `The log chosen for epoch ${describeBallot(ballot)} ${conflict}. This replica keeps its state. Find out whether a majority of the voters lost their data, or an operator forced a log. ${chooseDataAdvice}`
  stop(state, 'commit-cut', text)
  return true
}

/** Adopts the epoch if the log contains the base, and catches up otherwise (R5.15, R5.16). */
function accept(state: State, install: Install): void {
  state.force = null // R5.30
  state.installed = {
    install,
    acks: new Map(),
    upToDate: new Set(),
    tried: new Set(),
    trialStartMs: null,
    sentAck: 0,
    seen: new Map(),
    probes: new Map(),
    owesSeen: false,
    ask: null,
    askedEnd: 0,
    ringEnd: 0,
    confirmed: [],
    silent: new Set(),
    timeMs: install.timeMs,
    voterTimes: new Map(),
    votersMs: 0,
    isSkewed: false,
    commitWait: null,
    chunksFor: [],
  }
  state.obstacle = null
  state.uncounted = null
  state.failedCoordinators.delete(state.lastCoordinator ?? '') // R5.4
  beginTime(state, install)
  resetTakeover(state)
  if (hasBase(state, install)) {
    state.log.truncate(install.base)
    state.written = Math.min(state.written, install.base)
    adopt(state, [])
    serveEarlyFetches(state)
  } else beginJoining(state)
}
