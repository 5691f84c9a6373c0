// Keeps a slow member from stalling the others. Nothing is committed during a round, so rounds must not wait
// long for a member that the group can do without. There are three mechanisms:
//
// - A member with a slow disk reserves a range of ballots by storing the highest one as promised. It can then
//   promise any of them without waiting for another write (R5.46).
// - Each member has a wait budget, which its late PROMISEs use up. Rounds stop waiting for a member whose
//   budget is spent (R5.47).
// - A process that notices that it was paused holds back from coordinating, because the whole group would
//   have to sit through its next pause (R5.48).
//
// Several durations are multiples of the collection timeout, the time that a coordinator waits for PROMISEs.
// See docs/protocol/liveness.md.

import { type Ballot, compareBallots } from '../../model/ballot.ts'
import { type Member, type Process, sameMember } from '../../model/identity.ts'
import { reserveBallots } from '../disk.ts'
import type { State } from '../state.ts'
import { memberKey, type PromiseState, type ViewState } from './round-state.ts'
import { resetTakeover } from './takeover.ts'

/** Number of ballots in one reservation. Any that are unused at a restart are skipped. */
const reservedBallots = 100

/** A wait budget takes this many milliseconds to regain one millisecond. */
const refillFactor = 500

/** A timer must be overdue by more than this many initial collection timeouts to indicate a pause. */
const pauseCollectionsMin = 5

/** Longer pauses are recorded as having this length. */
const pauseMsMax = 5000

/**
 * How long a paused process holds back, in maximum collection timeouts. This is well above the delay of a
 * postponed round (R5.7), so that the coordinator's round comes first.
 */
const holdBackCollections = 25

// Reserved ballots (R5.46)

/** Called when a round is over. Reserves the next ballots if the PROMISE is still waiting for the disk. */
export function reserveIfLate(state: State): void {
  const { view, promised, disk } = state
  if (!view?.promise?.pending) return

  const hasBallotsLeft = compareBallots(promised, disk.reserved) < 0
  if (hasBallotsLeft) return

  reserveBallots(state, { ...promised, number: promised.number + reservedBallots })
}

/** Returns the ballot to store as promised. After a restart, every reserved ballot must count as promised. */
export function ballotToStore({ promised, disk }: State): Ballot {
  return compareBallots(disk.reserved, promised) > 0 ? disk.reserved : promised
}

// Wait budgets (R5.47)

/** Charges the sender of a PROMISE for the time since the round's previous message, unless it was prompt. */
export function chargeWait(state: State, view: ViewState, promise: PromiseState, from: Process): void {
  const { nowMs, timeouts } = state
  const { waitBudgets, collectionMs } = view
  const key = memberKey(from)
  const budget = waitBudgets.get(key) ?? { fullAtMs: 0, wasPrompt: false }

  const waitMs = nowMs - promise.lastDeliveryMs
  const isPrompt = waitMs <= timeouts.collectionMs
  promise.lastDeliveryMs = nowMs

  if (isPrompt && budget.wasPrompt) {
    // Two prompt PROMISEs in a row refill the budget.
    budget.fullAtMs = 0
  } else if (!isPrompt && hasWaitBudget(state, view, key)) {
    const costMs = Math.min(waitMs, collectionMs)
    budget.fullAtMs = Math.max(nowMs, budget.fullAtMs) + refillFactor * costMs
  }

  budget.wasPrompt = isPrompt
  waitBudgets.set(key, budget)
}

/** Whether a member has any budget left. A full budget is as long as the maximum collection timeout. */
export function hasWaitBudget({ nowMs, timeouts }: State, view: ViewState, key: string): boolean {
  // A replica that was paused itself cannot tell which of the others are slow (R5.48).
  if (view.pauseMs > 0) return true

  const fullAtMs = view.waitBudgets.get(key)?.fullAtMs ?? 0
  const spentMs = (fullAtMs - nowMs) / refillFactor
  return spentMs < timeouts.collectionMsMax
}

/**
 * While the voters are being changed, rounds wait for the epoch's participants regardless of their budgets.
 * Otherwise a member that is always a little late could never be added as a voter.
 */
export function isAwaitedForChange({ change, voters, epoch }: State, member: Member): boolean {
  const isChanging = change !== null || voters.next !== undefined
  return isChanging && epoch.participants.some((participant) => sameMember(participant, member))
}

// Pauses (R5.48)

/** Records a pause if a round's timer is so far overdue that the process cannot have been running. */
export function recordPauseIfLate(state: State, lateMs: number): void {
  const { view } = state
  if (view === null || lateMs <= pauseCollectionsMin * state.timeouts.collectionMs) return

  view.pauseMs = Math.max(view.pauseMs, Math.min(lateMs, pauseMsMax))

  // Defer the takeover, so that the replica first reads the messages that have piled up. It does not do this
  // twice in a row, or it might never take over.
  if (!state.isTakeoverDeferred) {
    resetTakeover(state)
    state.isTakeoverDeferred = true
  }
}

/** Returns the extra takeover delay for a replica that was paused and is not in the others' epoch. */
export function holdBackMs({ view, active, timeouts }: State): number {
  const isOutsideEpoch = !active && view?.promise?.isInstalled === true
  return isOutsideEpoch && view.pauseMs > 0 ? holdBackCollections * timeouts.collectionMsMax : 0
}
