// Sets this replica's state aside when the group continues without it. That happens if an operator has forced
// a later generation of the group (R5.31), or if this replica's group never got past bootstrap and its voters
// have started another one (R5.27).
//
// The storage archives the old state rather than deleting it, and the replica starts over as a blank member,
// keeping its store id and the ballot that it has promised. See docs/protocol/recovery.md.

import { beginning } from '../../model/entry.ts'
import { noTimeOfDay } from '../../model/time-of-day.ts'
import type { Install } from '../../wire/messages.ts'
import { forgetDigests } from '../digests.ts'
import { dropSnapshot } from '../donor.ts'
import { Log } from '../log.ts'
import { notify } from '../output.ts'
import type { State } from '../state.ts'
import { enterGroup, expectVoters, giveUpLog } from '../transitions.ts'
import { claimsLaterGeneration } from './generations.ts'
import { type Claim, isOpenRound } from './round-state.ts'
import { dropInstall, dropPartialSnapshot, leaveEpoch } from './view.ts'

/** Whether an INSTALL belongs to a generation that replaces this replica's. */
export function isOfLaterGeneration(state: State, install: Install): boolean {
  return claimsLaterGeneration(install, state)
}

/**
 * Archives the state if it belongs to an earlier generation than the INSTALL. This must be called only when
 * data from the later generation is about to replace it, because an INSTALL alone does not prove that anybody
 * will adopt its epoch (R5.31).
 */
export function archiveIfEarlier(state: State, install: Install): void {
  if (isOfLaterGeneration(state, install)) startOver(state, install)
}

/** Leaves any epoch or open round, archives the state, and takes on the group and voters in `claim`. */
export function archiveState(state: State, claim: Claim): void {
  leaveEpoch(state)
  dropInstall(state)

  // A pending PROMISE, and the responses to this replica's own round, describe the state being archived.
  if (state.promise !== null) state.promise.pending = null
  if (isOpenRound(state.round)) state.round = null

  startOver(state, claim)
}

function startOver(state: State, { group, voters }: Claim): void {
  enterGroup(state, group)
  giveUpLog(state)
  expectVoters(state, voters)

  resetLog(state)
  resetClocks(state)
  resetDigests(state)
  dropPartialSnapshot(state)
  dropSnapshot(state)

  state.outputs.push({ type: 'archive' })
  notify(state, { notice: 'archived' })
}

function resetLog(state: State): void {
  state.log = new Log()
  state.unsavedSnapshot = null
  state.unsavedBegin = beginning
  state.written = 0
  state.applied = 0
}

function resetClocks(state: State): void {
  state.appliedTimeMs = 0
  state.timeOfDay = noTimeOfDay

  // A joiner has already taken its estimate of cluster time from the epoch that it is joining (R11.6).
  if (state.installed === null) state.clusterOffsetMs = null
}

function resetDigests(state: State): void {
  forgetDigests(state)
  state.source = state.storeId
  state.agreedIndex = 0
  state.savedDigest = null
}
