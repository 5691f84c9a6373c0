// Views, and the end of an epoch (docs/protocol, "Leaving an epoch").

import { noBallot } from '../../model/ballot.ts'
import { type Departed, sameMember, sameRing } from '../../model/identity.ts'
import type { InputOf } from '../input.ts'
import { notify } from '../output.ts'
import type { State } from '../state.ts'
import { endEpoch } from '../transitions.ts'
import { refuse } from './refuse.ts'
import { rememberSiblings } from './siblings.ts'
import { rankOf, resetTakeover } from './takeover.ts'

/** Starts a view, which ends the epoch and every round of the previous view (R5.1). */
export function onView(state: State, { members, left, ring, nodeids }: InputOf<'view'>): void {
  leaveEpoch(state, 'delivered-here')
  endView(state)
  noteDeparted(state, left)
  state.view = { members, ring, nodeids, claims: new Map() }
  state.roundWanted = true
  resetTakeover(state)
}

/** Notes why participants of the last epoch have left (R4.9). */
function noteDeparted({ epoch, departed }: State, left: readonly Departed[]): void {
  for (const { reason, ...member } of left) {
    const participant = epoch.participants.find((each) => sameMember(each, member))
    if (participant === undefined) continue
    const { nodeid, pid, incarnation } = participant
    departed.set(incarnation, { nodeid, pid, incarnation, reason })
  }
}

export function onUp(state: State, { self }: InputOf<'up'>): void {
  state.self = { ...self, incarnation: state.self.incarnation }
}

/** The local daemon has died. Others may already have counted all acks that this replica has sent (R7.7). */
export function onDown(state: State): void {
  leaveEpoch(state, 'sent')
  endView(state)
  // Forget why members left. Until the daemon is back, they may return, and leave again for another reason (R4.9).
  state.departed.clear()
  // The node may now be reported as fenced, so this process is no longer a witness (R5.21).
  state.sawCommit = noBallot
  state.view = null
  state.takeoverMs = null
}

/** Notes a quorum notification. With policy `votequorum`, a change requires a new round (R5.22). */
export function onQuorum(state: State, { quorate, ring }: InputOf<'quorum'>): void {
  state.quorum = { quorate, ring }
  if (state.voters.policy !== 'votequorum' || state.promise === null) return
  const known = state.promise.quorum
  if (known?.quorate === quorate && sameRing(known.ring, ring)) return
  if (rankOf(state) === 0) state.roundWanted = true
  else refuse(state, state.promised, 'quorum')
}

function endView(state: State): void {
  rememberSiblings(state)
  dropInstall(state)
  state.round = null
  state.force = null
  if (state.trial?.hasFailed && state.nowMs >= state.retryTrialMs) state.trial = null // R5.43
  state.promise = null
  state.collectionMs = state.timeouts.collectionMs
  state.lastCoordinator = null
  state.failedCoordinators.clear()
  state.waitBudgets.clear()
  state.pauseMs = 0
  state.roundWanted = false
  state.delayedRoundMs = null
  state.causedRounds = 0
  state.uncounted = null
  state.lagging = false
  state.obstacle = null
}

/**
 * Leaves the epoch, if this replica is in one (R5.1). Notes up to which index others may have counted its acks (R7.5).
 *
 * @param countedAcks the acks of this replica that others may have counted: only those that were delivered back to it,
 * or all that it has sent
 */
export function leaveEpoch(state: State, countedAcks: 'delivered-here' | 'sent'): void {
  resetTakeover(state)
  if (!state.active) return
  endEpoch(state, countedAcks === 'sent' ? (state.installed?.sentAck ?? 0) : state.certain)
  notify(state, { notice: 'left', ballot: state.epoch.ballot })
}

/** Forgets the accepted INSTALL, with its acks, queued proposals and fetched entries. */
export function dropInstall(state: State): void {
  state.installed = null
  state.joiner = null
}

export function dropPartial(state: State): void {
  if (state.partial === null) return
  state.partial = null
  state.outputs.push({ type: 'drop-restore' })
}
