// Enters an epoch and commits its entries. An epoch is the period of normal operation between two rounds,
// like a term in Raft, and a replica adopts it once its log matches the one that the round chose. From then
// on, each voter multicasts an ACK when new entries reach its disk, and every replica counts these acks for
// itself. When a majority of the voters have acked an entry, it is committed and goes to the state machine
// (replica/loop/apply.ts). Each ack also carries the chain, a running hash of the sender's log, so a replica
// notices when logs have diverged and asks for a new round. See "Acks and commit" in docs/protocol.

import { type Ballot, sameBallot } from '../model/ballot.ts'
import {
  type Chain,
  chainAfter,
  type Index,
  type Position,
  type Unchained,
  type ViewBody,
} from '../model/entry.ts'
import { sameGroup } from '../model/group.ts'
import type { Process } from '../model/identity.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import type { Install } from '../wire/messages.ts'
import { currentEpoch, epochOfVoter, participantOf, quorumAckedIndex } from './counting.ts'
import { forgetDigests } from './digests.ts'
import { notify, send } from './output.ts'
import { noteCommitted, noteUncommitted, scheduleOpenCommands } from './proposals.ts'
import { retryOpenReads, serveReads } from './reads.ts'
import { refuse } from './round/refuse.ts'
import { resetTakeover } from './round/takeover.ts'
import { mayContinueUpgrade } from './round/upgrade.ts'
import { dropInstall, dropPartial, leaveEpoch } from './round/view.ts'
import type { InstalledState, QueuedProposal, State } from './state.ts'
import { advanceCommit, confirmAck, enterEpoch } from './transitions.ts'

/**
 * Adopts the installed epoch (R5.15, R5.18). The log must end at the base, which is the last entry before the
 * epoch, unless it was restored from a snapshot that already covers the epoch's first entries (R8.6).
 *
 * @param queue the epoch's proposals that were delivered while this replica was catching up
 */
export function adopt(state: State, queue: readonly QueuedProposal[]): void {
  const installed = state.installed as InstalledState
  const { install } = installed
  // Skip any entries that a snapshot already covers, or they would be applied twice (R8.6).
  const entries = epochEntries(install, queue).slice(state.log.last - install.base)
  if (state.group !== null && !sameGroup(state.group, install.group)) forgetDigests(state) // R13.3
  enterEpoch(state, install)
  state.departed.clear()
  installed.sentAck = install.base
  for (const { body, payload } of entries) state.log.append(body, payload)
  dropPartial(state)
  notify(state, { notice: 'adopted', ballot: install.ballot, base: install.base })
  // Acks that arrived while this replica was catching up could not be checked against its log until now
  // (R7.2).
  if ([...installed.acks.values()].every((ack) => fits(state, ack))) {
    noteUncommitted(state)
    scheduleOpenCommands(state)
    retryOpenReads(state)
    tryCommit(state)
  } else leaveAfterLoss(state)
}

/** Returns the first entries of the epoch, which follow the base. */
function epochEntries(install: Install, queue: readonly QueuedProposal[]): Unchained[] {
  return [viewEntry(install), ...queue]
}

/**
 * Builds the VIEW entry that opens the epoch. It depends on the INSTALL alone, so that every replica appends
 * exactly the same bytes (R4.4).
 */
function viewEntry(install: Install): Unchained {
  const { ballot, group, voters, participants, members, left, versions, timeMs, clocks, guard } = install
  const shared = { ballot, group, voters, participants, members, left, versions, timeMs, clocks, guard }
  const body: ViewBody = { type: 'view', ...shared }
  return { body, payload: encodeBody(body) }
}

/**
 * Whether a joiner whose log ends at `end` can adopt the epoch. Normally `end` must be the base itself. A
 * snapshot can reach past the base, in which case the extra entries must be the epoch's first ones, as this
 * replica received them (R8.6).
 */
export function leadsTo(install: Install, queue: readonly QueuedProposal[], end: Position): boolean {
  const covered = epochEntries(install, queue).slice(0, end.index - install.base)
  let { chain } = install
  for (const { payload } of covered) chain = chainAfter(chain, payload)
  return chain === end.chain
}

/**
 * Counts a voter's ack and commits whatever it can. If the ack contradicts this replica's log, the replica
 * leaves the epoch instead (R7.2, R7.3).
 */
export function onAck(state: State, from: Process, ballot: Ballot, ack: Position): void {
  noteUpToDate(state, from, ballot)
  const installed = epochOfVoter(state, from, ballot)
  if (installed === null) return
  if (state.active && !fits(state, ack)) {
    leaveAfterLoss(state)
    return
  }
  const counted = installed.acks.get(from.nodeid)
  if (counted === undefined || ack.index > counted.index) installed.acks.set(from.nodeid, ack)
  if (from.incarnation === state.self.incarnation && state.active) confirmAck(state, ack.index)
  tryCommit(state)
}

/** Notes that the sender of an ACK has caught up (R5.38). */
function noteUpToDate(state: State, from: Process, ballot: Ballot): void {
  const installed = currentEpoch(state, ballot)
  if (installed === null || installed.upToDate.has(from.nodeid)) return
  const role = participantOf(installed, from)?.role ?? 'learner'
  if (role !== 'learner') installed.upToDate.add(from.nodeid)
  if (mayContinueUpgrade(state)) resetTakeover(state) // R5.43
}

/**
 * Whether an ack agrees with this replica's log. If it does not, either this replica or the sender missed a
 * message. An ack for an entry that was already dropped from memory is accepted, because that entry is
 * committed (R7.2).
 */
function fits(state: State, { index, chain }: Position): boolean {
  if (index > state.log.last) return false
  const own: Chain | undefined = state.log.chainAt(index)
  return own === undefined || own === chain
}

/** Leaves the epoch after a lost message, and asks for a new round (R7.2). */
function leaveAfterLoss(state: State): void {
  leaveEpoch(state)
  dropInstall(state)
  refuse(state, state.epoch.ballot, 'lost')
}

/**
 * Acks the log up to `index`, which must already be on disk (R7.1, R9.2). A standby has no vote in the epoch,
 * and acks only once to show that it has caught up (R5.38).
 */
export function sendAck(state: State, index: number): void {
  const { active, installed, role, log } = state
  if (role === 'learner' || !active || installed === null || index <= installed.sentAck) return
  if (role === 'standby' && installed.sentAck > installed.install.base) return
  installed.sentAck = index
  send(state, { type: 'ack', ballot: installed.install.ballot, index, chain: log.chainAt(index) as Chain })
}

/** Commits the log up to the highest index that a quorum of the voters has acked (R7.3). */
function tryCommit(state: State): void {
  const { active, installed, log } = state
  if (!active || installed === null) return
  const acked = quorumAckedIndex(installed)
  const index = Math.min(acked, log.last)
  if (index > installed.install.base && !sameBallot(state.sawCommit, state.epoch.ballot)) {
    noteFirstCommit(state)
  }
  if (index <= state.commit) return
  commitUpTo(state, index)
  serveReads(state)
}

/**
 * Records that the epoch has committed its first entry. If the voters are being changed, the round that
 * completes the change is now due, so the takeover timer starts in case the coordinator fails to run it
 * (R5.40).
 */
function noteFirstCommit(state: State): void {
  state.sawCommit = state.epoch.ballot
  if (state.voters.next !== undefined) resetTakeover(state)
}

/** Commits the log up to `index`, and hands the newly committed entries to the state machine. */
export function commitUpTo(state: State, index: Index): void {
  const { log, commit } = state
  const entries = log.slice(commit, index)
  advanceCommit(state, index)
  state.outputs.push({ type: 'apply', first: commit + 1, entries })
  noteCommitted(state, entries)
}
