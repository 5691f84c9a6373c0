// The proposals of this replica: its clients' commands, TICKs and CLOCKs (docs/protocol/sessions.md).

import type { CommandsBody, Entry, EntryBody, Index, ProposedBody } from '../model/entry.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import type { AppliedInput, InputOf } from './input.ts'
import { send } from './output.ts'
import { isTrialEpoch } from './round/upgrade.ts'
import type { InstalledState, OpenCommand, State } from './state.ts'
import { estimateTime, isTimely, mayTick, reportClock, toMessageTime } from './time.ts'

export function onSubmit(state: State, { request, command }: InputOf<'submit'>): void {
  state.waiting.set(request, command)
}

export function onWithdraw(state: State, { request }: InputOf<'withdraw'>): void {
  state.waiting.delete(request)
}

/**
 * Schedules the open commands to be sent again, except those that are in the log (R5.19). Called when this
 * replica adopts an epoch.
 */
export function scheduleOpenCommands(state: State): void {
  const { log, applied } = state
  const inLog = new Set<number>()
  for (const { body } of log.slice(Math.max(applied, log.start), log.last)) {
    if (isOwn(state, body)) for (let i = 0; i < body.count; i++) inLog.add(body.first + i)
  }
  state.proposalsInFlight = 0
  state.unsent = [...state.open.keys()].filter((number) => !inLog.has(number))
  state.tickDue = false
  state.clockDue = false
  state.tickInFlight = false
}

const isOwn = ({ self }: State, body: EntryBody): body is CommandsBody =>
  body.type === 'commands' && body.origin === self.incarnation

/** Whether this origin may propose more commands (R5.19). */
const hasRoom = ({ uncommittedOwn, proposalsInFlight, limits }: State): boolean =>
  uncommittedOwn + proposalsInFlight < limits.uncommittedEntriesMax

export const hasProposals = (state: State): boolean =>
  state.tickDue || state.clockDue || state.waiting.size > 0 || state.unsent.length > 0

/**
 * If nothing was committed for this long although entries wait, an origin holds its proposals back (R11.14).
 */
const commitWaitMsMax = 500

const isStalled = ({ commit, nowMs }: State, { commitWait }: InstalledState): boolean =>
  commitWait?.commit === commit && nowMs - commitWait.sinceMs > commitWaitMsMax

function noteCommitWait({ commit, log, proposalsInFlight, nowMs }: State, installed: InstalledState): void {
  if (commit === log.last && proposalsInFlight === 0) installed.commitWait = null
  else if (installed.commitWait?.commit !== commit) installed.commitWait = { commit, sinceMs: nowMs }
}

/**
 * Sends a due TICK, a due CLOCK, and commands, unless they must wait (R11.9, R11.14). Called at each flush.
 */
export function sendProposals(state: State): void {
  if (!state.active || state.installed === null) return
  if (isTrialEpoch(state.installed)) return // R5.43
  const { installed } = state
  if (isTimely(state, installed) && !isStalled(state, installed)) sendDue(state, installed)
  noteCommitWait(state, installed)
}

function sendDue(state: State, installed: InstalledState): void {
  if (state.tickDue) sendTick(state, installed)
  if (state.clockDue && mayTick(state)) sendClock(state, installed)
  while (state.proposalsInFlight < state.limits.proposalsInFlightMax && hasRoom(state)) {
    const batch = nextToResend(state) ?? nextNew(state)
    if (batch === null) return
    state.proposalsInFlight += 1
    propose(state, installed, commandsBody(state, batch))
  }
}

function sendTick(state: State, installed: InstalledState): void {
  state.tickDue = false
  state.tickInFlight = true
  propose(state, installed, { type: 'tick', timeMs: toMessageTime(estimateTime(state)) })
}

function sendClock(state: State, installed: InstalledState): void {
  state.clockDue = false
  state.tickInFlight = true
  propose(state, installed, reportClock(state))
}

function propose(state: State, { install }: InstalledState, body: ProposedBody): void {
  send(state, { type: 'propose', ballot: install.ballot, body, payload: encodeBody(body) })
}

/** Returns the first command number that is too high for the session table (R10.5). */
const windowEnd = ({ open, nextNumber, openCommandsMax }: State): number =>
  (open.keys().next().value ?? nextNumber) + openCommandsMax

/**
 * Returns the next batch of commands with consecutive numbers that must be sent again; `null` if there is
 * none.
 */
function nextToResend(state: State): OpenCommand[] | null {
  const batch: OpenCommand[] = []
  let bytes = 0
  let taken = 0
  const end = windowEnd(state)
  for (const number of state.unsent) {
    if (number >= end) break
    const command = state.open.get(number)
    if (command !== undefined) {
      const [first] = batch
      if (first !== undefined && number !== first.number + batch.length) break
      if (first !== undefined && isFull(state, batch.length, bytes + command.command.length)) break
      batch.push(command)
      bytes += command.command.length
    }
    taken += 1
  }
  state.unsent.splice(0, taken)
  return batch.length > 0 ? batch : null
}

/**
 * An entry with this many bytes is worth its messages and its disk write, however few commands it contains.
 */
const worthwhileBytes = 16 * 1024

/**
 * True if the waiting commands are worth an entry: they are large, fill a batch, or are at least as many as
 * those in flight (R10.3).
 */
function isWorthwhile({ waiting, open, limits }: State): boolean {
  if (waiting.size >= Math.min(open.size, limits.batchCommandsMax)) return true
  let bytes = 0
  for (const command of waiting.values()) {
    bytes += command.length
    if (bytes >= worthwhileBytes) return true
  }
  return false
}

/**
 * Assigns numbers to commands that were never sent, and returns them as the next batch. Returns `null` if
 * there are none, or all must wait (R10.2, R10.3, R10.5).
 */
function nextNew(state: State): OpenCommand[] | null {
  const { waiting, session } = state
  if (waiting.size === 0 || session === 0 || !isWorthwhile(state)) return null
  const first = state.nextNumber
  const requests: number[] = []
  const batch: OpenCommand[] = []
  let bytes = 0
  const end = windowEnd(state)
  for (const [request, command] of waiting) {
    if (first + batch.length >= end) break
    if (batch.length > 0 && isFull(state, batch.length, bytes + command.length)) break
    const open = { number: first + batch.length, command, session }
    batch.push(open)
    requests.push(request)
    waiting.delete(request)
    state.open.set(open.number, open)
    bytes += command.length
  }
  if (batch.length === 0) return null
  state.nextNumber += batch.length
  state.outputs.push({ type: 'numbered', first, requests })
  return batch
}

const isFull = ({ limits }: State, count: number, bytes: number): boolean =>
  count >= limits.batchCommandsMax || bytes > limits.batchBytesMax

function commandsBody(state: State, batch: readonly OpenCommand[]): CommandsBody {
  const [{ number: first, session }] = batch as [OpenCommand]
  const commands = batch.map(({ command }) => command)
  return {
    type: 'commands',
    origin: state.self.incarnation,
    session,
    first,
    count: batch.length,
    lowest: state.open.keys().next().value as number,
    timeMs: toMessageTime(estimateTime(state)),
    commands: commands.length === 1 ? (commands[0] as Uint8Array) : Buffer.concat(commands),
  }
}

export function noteAppended(state: State, body: EntryBody): void {
  if (isTickOrClock(body)) {
    state.tickIndex = state.log.last
    state.tickDue = false
    // Another member's TICK also clears this flag, although our own may still be in flight. One TICK too many
    // does no harm.
    state.tickInFlight = false
  }
  if (!isOwn(state, body)) return
  state.uncommittedOwn += 1
  state.proposalsInFlight -= 1
}

/** Whether an entry is a TICK or a CLOCK. Both let due timers fire. */
const isTickOrClock = ({ type }: EntryBody): boolean => type === 'tick' || type === 'clock'

/** At adoption, counts this origin's uncommitted entries, and finds the last uncommitted TICK or CLOCK. */
export function noteUncommitted(state: State): void {
  state.uncommittedOwn = 0
  state.tickIndex = 0
  for (const [i, { body }] of state.log.slice(state.commit, state.log.last).entries()) {
    if (isTickOrClock(body)) state.tickIndex = state.commit + i + 1
    if (isOwn(state, body)) state.uncommittedOwn += 1
  }
}

export function noteCommitted(state: State, entries: readonly Entry[]): void {
  for (const { body } of entries) {
    if (state.uncommittedOwn > 0 && isOwn(state, body)) state.uncommittedOwn -= 1
  }
}

/** Learns from the machine which of this replica's commands have an outcome, and which session is open. */
export function noteSession(state: State, applied: AppliedInput): void {
  const { session, completed, firstPassedOver } = applied
  state.openCommandsMax = applied.openCommandsMax
  for (const number of completed) state.open.delete(number)
  if (session !== state.session) endSession(state, session)
  if (firstPassedOver > 0) sendFrom(state, firstPassedOver)
}

/**
 * Ends a session. Its open commands are never sent in another one, so their outcome remains unknown (R10.2).
 */
function endSession(state: State, session: Index): void {
  const expired = [...state.open.values()].filter((command) => command.session !== session)
  const numbers = expired.map(({ number }) => number)
  for (const number of numbers) state.open.delete(number)
  if (numbers.length > 0) state.outputs.push({ type: 'expired', numbers })
  state.session = session
}

/**
 * Schedules command `firstPassedOver` and all later ones to be sent again, at most once per epoch. The
 * machine did not apply that command, because an earlier one was missing (R10.5).
 */
function sendFrom(state: State, firstPassedOver: number): void {
  if (!state.active || state.resentInAdoption === state.adoptions) return
  state.resentInAdoption = state.adoptions
  const unsent = new Set(state.unsent)
  state.unsent = [...state.open.keys()].filter((number) => number >= firstPassedOver || unsent.has(number))
}
