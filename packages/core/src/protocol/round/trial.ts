// A participant's trial of a migration (docs/protocol, R5.43), and the operator's hold (R5.49).

import type { Chain } from '../../model/entry.ts'
import type { Process } from '../../model/identity.ts'
import type { Tried } from '../../wire/messages.ts'
import { epochOfVoter } from '../counting.ts'
import type { InputOf } from '../input.ts'
import { send } from '../output.ts'
import type { State } from '../state.ts'
import { resetTakeover } from './takeover.ts'

/**
 * A failed trial is not repeated for this multiple of its duration. So such trials pause a group for under 10
 * % of the time.
 */
const backoffFactor = 10

/** Asks the machine for a trial once it has applied the VIEW entry of a trial epoch. */
export function requestTrial(state: State): void {
  const { active, installed, applied } = state
  if (!active || installed === null) return
  const { upgrade, base } = installed.install
  if (upgrade?.isTrial !== true || applied <= base || installed.trialStartMs !== null) return
  installed.trialStartMs = state.nowMs
  // The coordinator did not know of the hold yet. Without a trial at the base, its next round raises nothing.
  if (state.isUpgradeHeld) endTrial(state)
  else state.outputs.push({ type: 'try-migration', version: upgrade.version })
}

export function onTrial(state: State, { index, version, hasFailed }: InputOf<'trial'>): void {
  state.trial = { index, chain: state.log.chainAt(index) as Chain, version, hasFailed }
  const tookMs = state.nowMs - (state.installed?.trialStartMs ?? state.nowMs)
  state.retryTrialMs = state.nowMs + backoffFactor * tookMs
  endTrial(state)
}

function endTrial(state: State): void {
  // The timer may have expired while the trial blocked the process.
  resetTakeover(state)
  if (state.active && state.role === 'voter') send(state, { type: 'tried', ballot: state.epoch.ballot })
}

export function noteHold(state: State, { isUpgradeHeld }: InputOf<'applied'>): void {
  // After a release, the coordinator needs its time to start the next round.
  if (state.isUpgradeHeld && !isUpgradeHeld) resetTakeover(state)
  state.isUpgradeHeld = isUpgradeHeld
}

export function onTried(state: State, from: Process, { ballot }: Tried): void {
  const installed = epochOfVoter(state, from, ballot)
  if (installed === null || installed.tried.has(from.nodeid)) return
  installed.tried.add(from.nodeid)
  resetTakeover(state)
}
