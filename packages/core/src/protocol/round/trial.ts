// A participant's side of the trial that precedes an upgrade (upgrade.ts). A migration that failed in a
// committed entry would stop every replica, so the group first tries it out in a trial epoch, during which
// the log does not grow. Each participant migrates a copy of its state, and each voter then multicasts TRIED.
// The results reach the coordinator in the PROMISEs of the next round (R5.43).
//
// An operator can put upgrades on hold. The hold is part of the replicated state, so a replica learns of it
// only when it applies the entry (R5.49).

import type { Chain } from '../../model/entry.ts'
import type { Process } from '../../model/identity.ts'
import type { Tried } from '../../wire/messages.ts'
import { findVoterEpoch } from '../counting.ts'
import type { InputOf } from '../input.ts'
import { send } from '../output.ts'
import type { State } from '../state.ts'
import { resetTakeover } from './takeover.ts'

/**
 * A failed trial is not repeated for this multiple of its duration, so that failing trials block the group
 * for less than a tenth of the time.
 */
const backoffFactor = 10

/** Asks the state machine for a trial, once it has applied the VIEW entry of a trial epoch. */
export function requestTrial(state: State): void {
  const { active, installed, applied } = state
  if (!active || installed === null) return

  const { upgrade, base } = installed.install
  if (!upgrade?.isTrial) return

  const isViewApplied = applied > base
  const hasStarted = installed.trialStartMs !== null
  if (!isViewApplied || hasStarted) return

  installed.trialStartMs = state.nowMs
  if (state.isUpgradeHeld) {
    // The coordinator did not know of the hold yet. Skipping the trial keeps its next round from upgrading.
    finishTrial(state)
  } else {
    state.outputs.push({ type: 'try-migration', version: upgrade.version })
  }
}

/** Records the result of this replica's trial for its later PROMISEs. */
export function onTrial(state: State, { index, version, hasFailed }: InputOf<'trial'>): void {
  const { nowMs, installed, log } = state
  state.trial = { index, chain: log.chainAt(index) as Chain, version, hasFailed }

  const startMs = installed?.trialStartMs ?? nowMs
  state.retryTrialMs = nowMs + backoffFactor * (nowMs - startMs)

  finishTrial(state)
}

function finishTrial(state: State): void {
  // The takeover timer may have expired while the trial was blocking the process.
  resetTakeover(state)

  if (state.active && state.role === 'voter') send(state, { type: 'tried', ballot: state.epoch.ballot })
}

/** Records that a voter has finished its trial, successfully or not. */
export function onTried(state: State, from: Process, { ballot }: Tried): void {
  const installed = findVoterEpoch(state, from, ballot)
  if (installed === null || installed.tried.has(from.nodeid)) return

  installed.tried.add(from.nodeid)
  resetTakeover(state)
}

export function updateUpgradeHold(state: State, { isUpgradeHeld }: InputOf<'applied'>): void {
  // When the hold is released, give the coordinator time to start the next round before taking over.
  const isReleased = state.isUpgradeHeld && !isUpgradeHeld
  if (isReleased) resetTakeover(state)

  state.isUpgradeHeld = isUpgradeHeld
}
