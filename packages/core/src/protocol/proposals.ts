// Proposes entries for the log. There is no leader, so each replica multicasts its own PROPOSE messages. A
// proposal holds a batch of commands (batches.ts), a TICK that advances cluster time so that a timer can
// fire, or a CLOCK that reports a change in this node's wall clock (time.ts).
//
// A proposal is in flight until the ring delivers it back, and then uncommitted until a quorum has acked it.
// This file tracks both stages in order to limit them (R5.19). A command stays open until its outcome is
// known, and is resent if it gets lost with its epoch. The process's session ensures that it is still applied
// only once. See docs/protocol/sessions.md.

import type { CommandsBody, Entry, EntryBody, Index, ProposedBody } from '../model/entry.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import { dequeueBatch } from './commands.ts'
import type { InstalledState } from './epoch-state.ts'
import type { AppliedInput, InputOf } from './input.ts'
import { send } from './output.ts'
import { isTrialEpoch } from './round/upgrade.ts'
import type { State } from './state.ts'
import { buildClockBody, chargeClockReport, clusterTimestamp, isEstimateAcceptable, mayTick } from './time.ts'

/** A replica stops proposing once entries have been waiting this long without any commit (R11.14). */
const commitWaitMsMax = 500

export function onSubmit(state: State, { request, command }: InputOf<'submit'>): void {
  state.waiting.set(request, command)
}

export function onWithdraw(state: State, { request }: InputOf<'withdraw'>): void {
  state.waiting.delete(request)
}

/** Whether anything is waiting to be proposed. */
export function hasProposals(state: State): boolean {
  return state.tickDue || state.clockDue || state.waiting.size > 0 || state.unsent.length > 0
}

/** Sends the proposals that are ready, unless they have to wait (R11.9, R11.14). Called at each flush. */
export function sendProposals(state: State): void {
  const { active, installed } = state
  if (!active || installed === null) return

  // The log must not grow while the members try out a migration of the state (R5.43).
  if (isTrialEpoch(installed)) return

  if (isEstimateAcceptable(state, installed) && !isStalled(state, installed)) {
    if (state.tickDue) sendTick(state, installed)
    if (state.clockDue && mayTick(state)) sendClock(state, installed)
    sendCommands(state, installed)
  }

  updateCommitWait(state, installed)
}

function sendTick(state: State, installed: InstalledState): void {
  state.tickDue = false
  state.tickInFlight = true
  propose(state, installed, { type: 'tick', timeMs: clusterTimestamp(state) })
}

function sendClock(state: State, installed: InstalledState): void {
  state.clockDue = false
  state.tickInFlight = true
  chargeClockReport(state)
  propose(state, installed, buildClockBody(state))
}

function sendCommands(state: State, installed: InstalledState): void {
  while (hasRoomForBatch(state)) {
    const batch = dequeueBatch(state)
    if (batch === null) return

    state.proposalsInFlight += 1
    propose(state, installed, batch)
  }
}

function propose(state: State, { install }: InstalledState, body: ProposedBody): void {
  send(state, { type: 'propose', ballot: install.ballot, body, payload: encodeBody(body) })
}

function hasRoomForBatch({ uncommittedOwn, proposalsInFlight, limits }: State): boolean {
  return (
    proposalsInFlight < limits.proposalsInFlightMax &&
    uncommittedOwn + proposalsInFlight < limits.uncommittedEntriesMax
  )
}

/**
 * Whether commits have stalled. The machine recognizes a stall by the gap between the times of two entries,
 * and extends leases to make up for it, so further proposals must not fill that gap (R11.14).
 */
function isStalled({ commit, nowMs }: State, { commitWait }: InstalledState): boolean {
  return commitWait?.commit === commit && nowMs - commitWait.sinceMs > commitWaitMsMax
}

function updateCommitWait({ commit, log, proposalsInFlight, nowMs }: State, installed: InstalledState): void {
  const isIdle = commit === log.last && proposalsInFlight === 0

  if (isIdle) {
    installed.commitWait = null
  } else if (installed.commitWait?.commit !== commit) {
    installed.commitWait = { commit, sinceMs: nowMs }
  }
}

// Tracking proposals through the log

/** Updates the counters after any member's proposal was appended to the log. */
export function trackAppended(state: State, body: EntryBody): void {
  // Another member's TICK or CLOCK fires the due timers just as well. Ours may still be in flight, but an
  // extra TICK does no harm.
  if (isTickOrClock(body)) {
    state.tickIndex = state.log.last
    state.tickDue = false
    state.tickInFlight = false
  }

  if (isOwnBatch(state, body)) {
    state.uncommittedOwn += 1
    state.proposalsInFlight -= 1
  }
}

export function trackCommitted(state: State, entries: readonly Entry[]): void {
  for (const { body } of entries) {
    if (state.uncommittedOwn > 0 && isOwnBatch(state, body)) state.uncommittedOwn -= 1
  }
}

/** Recomputes the counters when an epoch is adopted, because the round may have changed the log's tail. */
export function recountUncommitted(state: State): void {
  state.uncommittedOwn = 0
  state.tickIndex = 0

  const uncommitted = state.log.slice(state.commit, state.log.last)
  for (const [offset, { body }] of uncommitted.entries()) {
    if (isTickOrClock(body)) state.tickIndex = state.commit + offset + 1
    if (isOwnBatch(state, body)) state.uncommittedOwn += 1
  }
}

function isTickOrClock({ type }: EntryBody): boolean {
  return type === 'tick' || type === 'clock'
}

function isOwnBatch({ self }: State, body: EntryBody): body is CommandsBody {
  return body.type === 'commands' && body.origin === self.incarnation
}

// Resending and completing commands

/** Schedules the open commands to be resent in a newly adopted epoch, unless they are in the log (R5.19). */
export function scheduleOpenCommands(state: State): void {
  const inLog = findUnappliedCommands(state)
  state.unsent = [...state.open.keys()].filter((number) => !inLog.has(number))

  // Anything that is still in flight carries the old ballot, and will be dropped on delivery (R5.18).
  state.proposalsInFlight = 0
  state.tickInFlight = false

  state.tickDue = false
  state.clockDue = false
}

/** Returns the numbers of this replica's commands that are in the log, but have not been applied yet. */
function findUnappliedCommands(state: State): Set<number> {
  const { log, applied } = state
  const numbers = new Set<number>()

  for (const { body } of log.slice(Math.max(applied, log.start), log.last)) {
    if (!isOwnBatch(state, body)) continue

    for (let offset = 0; offset < body.count; offset++) {
      numbers.add(body.first + offset)
    }
  }
  return numbers
}

/** Updates the session and its open commands from what the state machine has applied. */
export function updateSession(state: State, applied: AppliedInput): void {
  const { session, completed, firstPassedOver } = applied

  state.openCommandsMax = applied.openCommandsMax
  for (const number of completed) {
    state.open.delete(number)
  }

  if (session !== state.session) switchSession(state, session)
  if (firstPassedOver > 0) schedulePassedOver(state, firstPassedOver)
}

/**
 * Switches to another session. The old session's open commands may or may not have been applied, so they
 * cannot be resent, and their outcome remains unknown (R10.2).
 */
function switchSession(state: State, session: Index): void {
  const expired = [...state.open.values()].filter((command) => command.session !== session)
  const numbers = expired.map(({ number }) => number)

  for (const number of numbers) {
    state.open.delete(number)
  }
  if (numbers.length > 0) state.outputs.push({ type: 'expired', numbers })

  state.session = session
}

/**
 * Schedules the commands from `firstPassedOver` on to be resent, at most once per epoch. The machine skipped
 * that command because an earlier one was missing (R10.5).
 */
function schedulePassedOver(state: State, firstPassedOver: number): void {
  if (!state.active || state.resentInAdoption === state.adoptions) return
  state.resentInAdoption = state.adoptions

  const unsent = new Set(state.unsent)
  state.unsent = [...state.open.keys()].filter((number) => number >= firstPassedOver || unsent.has(number))
}
