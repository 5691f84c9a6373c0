// Decides which member coordinates, and when the next one takes over (docs/protocol, "The coordinator").

import { allVoters } from '../../model/group.ts'
import { compareMembers, type Member } from '../../model/identity.ts'
import { memberKey, type State } from '../state.ts'
import { mayEndChange } from './change.ts'
import { mayContinueUpgrade } from './upgrade.ts'

// Parts of the takeover timeout, as multiples of the collection timeout (R5.5).

/** The timeout of rank 0. Must be above `stallCollectionsMax` (R8.8). */
const takeoverCollections = 5
/** Addition for each further rank. */
const rankCollections = 2.5
/** Largest random addition. */
const jitterCollections = 1.3

/** Returns the number of members that coordinate before this one. The coordinator has rank 0 (R5.3, R5.4). */
export function rankOf(state: State): number {
  const members = state.view?.members ?? []
  return members.filter((member) => precedes(state, member, state.self)).length
}

/** Whether `a` ranks before `b` (R5.3, R5.4). */
function precedes(state: State, a: Member, b: Member): boolean {
  const failed = Number(hasFailed(state, a)) - Number(hasFailed(state, b))
  const voteless = Number(isVoteless(state, a)) - Number(isVoteless(state, b))
  return (failed || voteless || compareMembers(a, b)) < 0
}

const hasFailed = (state: State, member: Member): boolean => state.failedCoordinators.has(memberKey(member))

const isVoteless = (state: State, { nodeid }: Member): boolean => !allVoters(state.voters).includes(nodeid)

/** Restarts the takeover timer (R5.5). */
export function resetTakeover(state: State): void {
  const collections =
    takeoverCollections + rankCollections * rankOf(state) + jitterCollections * state.random.fraction()
  state.isTakeoverDeferred = false
  state.takeoverMs = state.nowMs + collections * state.collectionMs
}

/** Raises the collection timeout, up to its limit (R5.7). */
export function raiseCollectionTimeout(state: State, ms: number): void {
  state.collectionMs = Math.max(state.collectionMs, Math.min(ms, state.timeouts.collectionMsMax))
}

/**
 * True for a member without an epoch, or in an epoch that has done its part of a change or an upgrade (R5.40,
 * R5.43). False while the member waits for its disk, or does not count in this view (R5.6).
 */
export function mayTakeOver(state: State): boolean {
  const { view, active, promise, lagging, joiner, uncounted } = state
  const waitsForDisk = (promise?.pending ?? null) !== null || lagging || joiner?.waitsForDisk === true
  const needsRound = !active || mayEndChange(state) || mayContinueUpgrade(state)
  return view !== null && needsRound && !waitsForDisk && uncounted === null
}
