// Keeps a slow member from stalling the others (docs/protocol/liveness.md).

import { type Ballot, compareBallots } from '../../model/ballot.ts'
import { type Member, type Process, sameMember } from '../../model/identity.ts'
import { memberKey, type PromiseState, type State } from '../state.ts'
import { resetTakeover } from './takeover.ts'

/** Ballot numbers in one reservation. A restart skips those that are left. */
const reservedNumbers = 100

/** A member's wait budget regains 1 ms in this many (R5.47). */
const refillFactor = 500

/**
 * A delay of up to this many initial collection timeouts is no pause. A longer pause counts as `pauseMsMax`
 * (R5.48).
 */
const pauseCollectionsMin = 5
const pauseMsMax = 5000
/** In longest collection timeouts. Well above the interval of postponed rounds (R5.7). */
const holdBackCollections = 25

/**
 * Reserves the next ballots if this replica's PROMISE still waits for the disk, although its round is over
 * (R5.46).
 */
export function reserveIfLate(state: State): void {
  const { promise, promised, reserved } = state
  if (promise?.pending == null || compareBallots(promised, reserved) < 0) return
  state.reserved = { ...promised, number: promised.number + reservedNumbers }
  state.unsaved = true
}

/**
 * Returns the ballot to store as promised. After a restart, any reserved ballot may have been promised
 * (R5.46).
 */
export const ballotToStore = ({ promised, reserved }: State): Ballot =>
  compareBallots(reserved, promised) > 0 ? reserved : promised

/** Charges the sender of a PROMISE for the time that the round has waited only for it (R5.47). */
export function chargeWait(state: State, promise: PromiseState, from: Process): void {
  const { nowMs, waitBudgets, collectionMs, timeouts } = state
  const key = memberKey(from)
  const waitMs = nowMs - promise.lastDeliveryMs
  promise.lastDeliveryMs = nowMs
  const budget = waitBudgets.get(key) ?? { fullAtMs: 0, wasPrompt: false }
  const isPrompt = waitMs <= timeouts.collectionMs
  if (isPrompt && budget.wasPrompt) budget.fullAtMs = 0
  else if (!isPrompt && mayWaitFor(state, key)) {
    budget.fullAtMs = Math.max(nowMs, budget.fullAtMs) + refillFactor * Math.min(waitMs, collectionMs)
  }
  budget.wasPrompt = isPrompt
  waitBudgets.set(key, budget)
}

/**
 * Whether a member has any wait budget left (R5.47). A replica that pauses cannot tell who is slow (R5.48).
 */
export function mayWaitFor({ nowMs, waitBudgets, pauseMs, timeouts }: State, key: string): boolean {
  const spentMs = ((waitBudgets.get(key)?.fullAtMs ?? 0) - nowMs) / refillFactor
  return pauseMs > 0 || spentMs < timeouts.collectionMsMax
}

/**
 * Whether a round waits for a member without a budget, because the voters change and the member is in the
 * epoch (R5.47).
 */
export function isKeptByChange({ change, voters, epoch }: State, member: Member): boolean {
  const isChanging = change !== null || voters.next !== undefined
  return isChanging && epoch.participants.some((each) => sameMember(each, member))
}

/**
 * Notes by how much a timer of a round is overdue. After a pause, the replica first reads its messages
 * (R5.48).
 */
export function notePause(state: State, lateMs: number): void {
  if (lateMs <= pauseCollectionsMin * state.timeouts.collectionMs) return
  state.pauseMs = Math.max(state.pauseMs, Math.min(lateMs, pauseMsMax))
  if (state.isTakeoverDeferred) return
  resetTakeover(state)
  state.isTakeoverDeferred = true
}

/**
 * Returns the addition to the takeover timeout of a replica that has paused, while others have an epoch
 * (R5.48).
 */
export function holdBackMs({ pauseMs, active, promise, timeouts }: State): number {
  return pauseMs > 0 && !active && promise?.isInstalled ? holdBackCollections * timeouts.collectionMsMax : 0
}
