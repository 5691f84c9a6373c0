// Proposes entries for the log. There is no leader, so each replica multicasts its own PROPOSE messages. A
// proposal holds a batch of commands (commands.ts), a TICK that advances cluster time so that a timer can
// fire, or a CLOCK that reports a change in this node's wall clock (time.ts).
//
// A proposal is in flight until the ring delivers it back, and then uncommitted until a quorum has acked it.
// This file tracks both stages in order to limit them (R5.19).

import type { Entry, EntryBody, Index, ProposedBody } from '../model/entry.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import { dequeueBatch, hasCommandsToSend, isOwnBatch } from './commands.ts'
import type { InstalledState } from './epoch-state.ts'
import { send } from './output.ts'
import { isTrialEpoch } from './round/upgrade.ts'
import type { ReadOnly, State } from './state.ts'
import {
  buildClockBody,
  cancelClockReport,
  chargeClockReport,
  clusterTimestamp,
  isEstimateAcceptable,
  mayTick,
} from './time.ts'

/** A replica stops proposing once entries have been waiting this long without any commit (R11.14). */
const commitWaitMsMax = 500

interface Proposals {
  /** Number of command batches that this replica has proposed, but not yet received back. */
  batchesInFlight: number

  /** Number of uncommitted entries in the log that contain this replica's commands. */
  uncommittedBatches: number

  /** True if this replica will propose a TICK, because a timer is due. */
  tickDue: boolean

  /** True if this replica has sent a TICK or CLOCK, and none has been delivered since. */
  tickInFlight: boolean

  /** Index of the last TICK or CLOCK in the log. Adoption resets it to 0 if that entry is committed. */
  tickIndex: Index
}

export type ProposalsState = ReadOnly<Proposals>

export function createProposalsState(): ProposalsState {
  return { batchesInFlight: 0, uncommittedBatches: 0, tickDue: false, tickInFlight: false, tickIndex: 0 }
}

function writable(state: State): Proposals {
  return state.proposals as Proposals
}

/** Schedules a TICK for the next flush (R11.5). */
export function requestTick(state: State): void {
  writable(state).tickDue = true
}

/** Whether anything is waiting to be proposed. */
export function hasProposals(state: State): boolean {
  return state.proposals.tickDue || state.clocks.clockDue || hasCommandsToSend(state)
}

/** Sends the proposals that are ready, unless they have to wait (R11.9, R11.14). Called at each flush. */
export function sendProposals(state: State): void {
  const { active, installed } = state
  if (!active || installed === null) return

  // The log must not grow while the members try out a migration of the state (R5.43).
  if (isTrialEpoch(installed)) return

  if (isEstimateAcceptable(state, installed) && !isStalled(state, installed)) {
    if (state.proposals.tickDue && mayTick(state)) sendTick(state, installed)
    if (state.clocks.clockDue && mayTick(state)) sendClock(state, installed)
    sendCommands(state, installed)
  }

  updateCommitWait(state, installed)
}

function sendTick(state: State, installed: InstalledState): void {
  const proposals = writable(state)
  proposals.tickDue = false
  proposals.tickInFlight = true

  propose(state, installed, { type: 'tick', timeMs: clusterTimestamp(state) })
}

function sendClock(state: State, installed: InstalledState): void {
  writable(state).tickInFlight = true
  chargeClockReport(state)
  propose(state, installed, buildClockBody(state))
}

function sendCommands(state: State, installed: InstalledState): void {
  while (hasRoomForBatch(state)) {
    const batch = dequeueBatch(state)
    if (batch === null) return

    writable(state).batchesInFlight += 1
    propose(state, installed, batch)
  }
}

function propose(state: State, { install }: InstalledState, body: ProposedBody): void {
  send(state, { type: 'propose', ballot: install.ballot, body, payload: encodeBody(body) })
}

function hasRoomForBatch({ proposals, limits }: State): boolean {
  const { batchesInFlight, uncommittedBatches } = proposals
  return (
    batchesInFlight < limits.proposalsInFlightMax &&
    uncommittedBatches + batchesInFlight < limits.uncommittedEntriesMax
  )
}

/**
 * Whether commits have stalled. The machine recognizes a stall by the gap between the times of two entries,
 * and extends leases to make up for it, so further proposals must not fill that gap (R11.14).
 */
function isStalled({ commit, nowMs }: State, { commitWait }: InstalledState): boolean {
  return commitWait?.commit === commit && nowMs - commitWait.sinceMs > commitWaitMsMax
}

function updateCommitWait({ commit, log, proposals, nowMs }: State, installed: InstalledState): void {
  const isIdle = commit === log.last && proposals.batchesInFlight === 0

  if (isIdle) {
    installed.commitWait = null
  } else if (installed.commitWait?.commit !== commit) {
    installed.commitWait = { commit, sinceMs: nowMs }
  }
}

// Tracking proposals through the log

/** Updates the counters after any member's proposal was appended to the log. */
export function trackAppended(state: State, body: EntryBody): void {
  const proposals = writable(state)

  // Another member's TICK or CLOCK fires the due timers just as well. Ours may still be in flight, but an
  // extra TICK does no harm.
  if (isTickOrClock(body)) {
    proposals.tickIndex = state.log.last
    proposals.tickDue = false
    proposals.tickInFlight = false
  }

  if (isOwnBatch(state, body)) {
    proposals.uncommittedBatches += 1
    proposals.batchesInFlight -= 1
  }
}

export function trackCommitted(state: State, entries: readonly Entry[]): void {
  const proposals = writable(state)
  for (const { body } of entries) {
    if (proposals.uncommittedBatches > 0 && isOwnBatch(state, body)) proposals.uncommittedBatches -= 1
  }
}

/** Starts over when an epoch is adopted, because the round may have changed the log's tail. */
export function resetProposals(state: State): void {
  const proposals = writable(state)

  // Anything that is still in flight carries the old ballot, and will be dropped on delivery (R5.18).
  proposals.batchesInFlight = 0
  proposals.tickInFlight = false

  proposals.tickDue = false
  cancelClockReport(state)

  proposals.uncommittedBatches = 0
  proposals.tickIndex = 0

  const uncommitted = state.log.slice(state.commit, state.log.last)
  for (const [offset, { body }] of uncommitted.entries()) {
    if (isTickOrClock(body)) proposals.tickIndex = state.commit + offset + 1
    if (isOwnBatch(state, body)) proposals.uncommittedBatches += 1
  }
}

function isTickOrClock({ type }: EntryBody): boolean {
  return type === 'tick' || type === 'clock'
}
