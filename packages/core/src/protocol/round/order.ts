// Tracks an operator's order to force a round (force.ts), so that it takes effect even if another round
// interrupts it, but never twice (R5.54).
//
// Interruptions are normal, because the members of a blocked group keep starting rounds. An order is
// *pending* until its round sends INSTALL, and the replica simply repeats a round that does not get that far.
// Afterwards, the order is *in doubt*. Another member's PREPARE may have overtaken the INSTALL, in which case
// nothing was forced. But it is just as possible that the new generation is already confirming commands,
// which a second forced round could give up.
//
// The donors settle the question. They are the participants that have the chosen log, so the others can only
// enter the new generation after a donor has. If each donor promises a higher ballot without having entered
// it, the INSTALL is void, and the order is pending again.

import { type Ballot, compareBallots } from '../../model/ballot.ts'
import { type GroupId, sameGroup } from '../../model/group.ts'
import type { Process } from '../../model/identity.ts'
import type { Install } from '../../wire/messages.ts'
import type { Force } from '../input.ts'
import type { State } from '../state.ts'
import { isOpenRound } from './round-state.ts'

/** Returns the order that this replica's next round must carry out, if any. */
export function findPendingOrder({ order }: State): Force | null {
  return order?.stage === 'pending' ? order.force : null
}

/** Records that this replica has sent the INSTALL of a forced round. */
export function recordForcedInstall(state: State, force: Force, install: Install): void {
  state.order = { stage: 'in-doubt', force, install, donors: new Set(install.donors) }
}

/** Forgets an order that is in doubt if `group`, which some member has entered, is its generation. */
export function completeOrderIfEntered(state: State, group: GroupId | null): void {
  const { order } = state
  if (order?.stage !== 'in-doubt' || group === null) return

  if (sameGroup(group, order.install.group)) state.order = null
}

/** The sender's group and promised ballot, as a PROMISE or a REFUSE reports them. */
interface SenderState {
  readonly group: GroupId | null
  readonly promised: Ballot
}

/** Updates an order that is in doubt with a member's response to any round, whoever coordinates it. */
export function updateOrder(state: State, from: Process, { group, promised }: SenderState): void {
  completeOrderIfEntered(state, group)

  const { order } = state
  if (order?.stage !== 'in-doubt') return

  const hasMovedOn = compareBallots(promised, order.install.ballot) > 0
  if (!hasMovedOn || !order.donors.has(from.incarnation)) return

  order.donors.delete(from.incarnation)
  if (order.donors.size === 0) state.order = { stage: 'pending', force: order.force }
}

/**
 * Drops the order if an INSTALL was not forced by this replica. The group then continues, with or without this
 * replica, and forcing it afterwards could give up commands that the operator knows nothing about.
 */
export function dropOrderIfGroupContinues(state: State, { ballot, forced }: Install): void {
  const isForcedHere = forced && ballot.incarnation === state.self.incarnation
  if (!isForcedHere) state.order = null
}

/** Whether this replica has an order, but no longer coordinates a round that could settle it. */
export function isOrderInterrupted({ order, round }: State): boolean {
  return order !== null && round === null
}

/**
 * Whether this replica's round no longer matches its order, and has to be replaced. Either the order is
 * pending again, or the round is still open although its order has failed. The operator may already have been
 * told so, and a late PROMISE must not carry it out after all.
 */
export function isRoundOutdated(state: State): boolean {
  const { round } = state
  if (round === null) return false

  const pending = findPendingOrder(state)
  return isOpenRound(round) ? round.force !== pending : pending !== null
}
