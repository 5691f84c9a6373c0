// Follows this replica's own commands from their submission until their outcome is known, and groups them
// into batches, each of which becomes one log entry (proposals.ts).
//
// Commands are numbered consecutively, so that the state machine can apply each exactly once and in order. A
// command gets its number only when it is first sent, because withdrawing it earlier must not leave a gap
// (R10.3). From then until its outcome is known, the command is open, and is resent if it gets lost with its
// epoch. The process's session ensures that it is still applied only once. See docs/protocol/state.md.

import type { CommandsBody, EntryBody, Index } from '../model/entry.ts'
import type { AppliedInput, InputOf } from './input.ts'
import type { ReadOnly, State } from './state.ts'
import { clusterTimestamp } from './time.ts'

/** A batch of this size is worth its messages and its disk write, however few commands it contains. */
const worthwhileBytes = 16 * 1024

interface Commands {
  /** Commands that have no number yet, by request id, in the order of submission. */
  readonly waiting: Map<number, Uint8Array>

  /** Request ids of the waiting commands that a halt does not affect (R13.9). */
  readonly exempt: Set<number>

  /** Commands that were sent but have no outcome yet, by number, in ascending order. */
  readonly open: Map<number, OpenCommand>

  /** Size of the window of command numbers that the machine accepts from this process (R10.5). */
  openMax: number

  nextNumber: number

  /** Numbers of the open commands that must be resent in this epoch, in ascending order. */
  unsent: number[]

  /** The value of `adoptions` when passed-over commands were last scheduled to be resent (R10.5). */
  resentInAdoption: number

  /** Index of the VIEW entry that opened this process's session, or 0 if it has none. */
  session: Index
}

export type CommandsState = ReadOnly<Commands>

/** A command that has been numbered and sent, but whose outcome is not known yet. */
interface OpenCommand {
  readonly number: number
  readonly command: Uint8Array

  /** The session in which the command was first sent. It is never sent in any other (R10.2). */
  readonly session: Index

  /** True if a halt does not affect the command (R13.9). */
  readonly isExempt: boolean
}

export function createCommandsState(): CommandsState {
  return {
    waiting: new Map(),
    exempt: new Set(),
    open: new Map(),
    openMax: Number.POSITIVE_INFINITY,
    nextNumber: 1,
    unsent: [],
    resentInAdoption: 0,
    session: 0,
  }
}

function writable(state: State): Commands {
  return state.commands as Commands
}

export function onSubmit(state: State, { request, command, isExempt }: InputOf<'submit'>): void {
  writable(state).waiting.set(request, command)
  if (isExempt) writable(state).exempt.add(request)
}

export function onWithdraw(state: State, { request }: InputOf<'withdraw'>): void {
  writable(state).waiting.delete(request)
  writable(state).exempt.delete(request)
}

/** Rejects the commands that were never sent, because this replica is halted (R13.9). */
export function rejectWaitingCommands(state: State): void {
  const { waiting, exempt } = writable(state)
  const requests = [...waiting.keys()].filter((request) => !exempt.has(request))
  if (requests.length === 0) return

  for (const request of requests) waiting.delete(request)
  state.outputs.push({ type: 'rejected-commands', requests })
}

/**
 * Withholds the results of the commands that are in flight when a halt starts (R13.9). The commands stay
 * open, because the machine accepts no later command of the session without them (R10.5).
 */
export function abandonSentCommands(state: State): void {
  const abandoned = [...state.commands.open.values()].filter(({ isExempt }) => !isExempt)
  const numbers = abandoned.map(({ number }) => number)
  if (numbers.length > 0) state.outputs.push({ type: 'abandoned-commands', numbers })
}

export function hasCommandsToSend({ commands }: State): boolean {
  return commands.waiting.size > 0 || commands.unsent.length > 0
}

export function isOwnBatch({ self }: State, body: EntryBody): body is CommandsBody {
  return body.type === 'commands' && body.origin === self.incarnation
}

// Batches

/** Dequeues the next batch, or returns `null` if nothing can be sent now. Commands to resend go first. */
export function dequeueBatch(state: State): CommandsBody | null {
  const batch = dequeueResends(state) ?? dequeueNewCommands(state)
  return batch === null ? null : buildCommandsBody(state, batch)
}

/** Dequeues a run of open commands with consecutive numbers that must be resent. */
function dequeueResends(state: State): OpenCommand[] | null {
  const end = windowEnd(state)
  const batch: OpenCommand[] = []
  let bytes = 0
  let consumed = 0

  for (const number of state.commands.unsent) {
    if (number >= end) break

    // The command may have completed or expired since it was scheduled.
    const openCommand = state.commands.open.get(number)
    if (openCommand !== undefined) {
      bytes += openCommand.command.length
      if (!isNextInBatch(batch, number) || !canGrow(state, batch, bytes)) break

      batch.push(openCommand)
    }
    consumed += 1
  }

  writable(state).unsent.splice(0, consumed)
  return batch.length > 0 ? batch : null
}

/** Dequeues commands that were never sent, and numbers them. This requires an open session (R10.2). */
function dequeueNewCommands(state: State): OpenCommand[] | null {
  const commands = writable(state)
  const { waiting, exempt, session } = commands
  if (waiting.size === 0 || session === 0 || !isWorthSending(state)) return null

  const first = commands.nextNumber
  const end = windowEnd(state)
  const requests: number[] = []
  const batch: OpenCommand[] = []
  let bytes = 0

  for (const [request, command] of waiting) {
    const number = first + batch.length
    bytes += command.length
    if (number >= end || !canGrow(state, batch, bytes)) break

    const isExempt = exempt.delete(request)
    const openCommand = { number, command, session, isExempt }
    batch.push(openCommand)
    requests.push(request)
    waiting.delete(request)
    commands.open.set(number, openCommand)
  }
  if (batch.length === 0) return null

  commands.nextNumber += batch.length
  state.outputs.push({ type: 'numbered', first, requests })
  return batch
}

/**
 * Whether the waiting commands justify an entry, because they are large, fill a batch, or are at least as
 * many as the open ones. Without this check, independent callers would cause one entry per command (R10.3).
 */
function isWorthSending({ commands, limits }: State): boolean {
  const { waiting, open } = commands
  if (waiting.size >= Math.min(open.size, limits.batchCommandsMax)) return true

  let bytes = 0
  for (const command of waiting.values()) {
    bytes += command.length
    if (bytes >= worthwhileBytes) return true
  }
  return false
}

function isNextInBatch(batch: readonly OpenCommand[], number: number): boolean {
  const previous = batch.at(-1)
  return previous === undefined || number === previous.number + 1
}

/** Whether a batch has room for a command that would bring it to `totalBytes`. The first one always fits. */
function canGrow({ limits }: State, batch: readonly OpenCommand[], totalBytes: number): boolean {
  if (batch.length === 0) return true
  return batch.length < limits.batchCommandsMax && totalBytes <= limits.batchBytesMax
}

/** Returns the first command number that is too far ahead for the machine to accept (R10.5). */
function windowEnd(state: State): number {
  return lowestOpenNumber(state) + state.commands.openMax
}

function lowestOpenNumber({ commands }: State): number {
  // Commands are inserted in ascending order, so the map's first key is the lowest.
  return commands.open.keys().next().value ?? commands.nextNumber
}

function buildCommandsBody(state: State, batch: readonly OpenCommand[]): CommandsBody {
  const first = batch[0] as OpenCommand
  const commands = batch.length === 1 ? first.command : Buffer.concat(batch.map(({ command }) => command))

  return {
    type: 'commands',
    origin: state.self.incarnation,
    session: first.session,
    first: first.number,
    count: batch.length,
    lowest: lowestOpenNumber(state),
    timeMs: clusterTimestamp(state),
    commands,
  }
}

// Resending and completing commands

/** Schedules the open commands to be resent in a newly adopted epoch, unless they are in the log (R5.19). */
export function scheduleOpenCommands(state: State): void {
  const inLog = findUnappliedCommands(state)
  writable(state).unsent = [...state.commands.open.keys()].filter((number) => !inLog.has(number))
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
  const commands = writable(state)

  commands.openMax = applied.openCommandsMax
  for (const number of completed) {
    commands.open.delete(number)
  }

  if (session !== commands.session) switchSession(state, session)
  if (firstPassedOver > 0) schedulePassedOver(state, firstPassedOver)
}

/**
 * Switches to another session. The old session's open commands may or may not have been applied, so they
 * cannot be resent, and their outcome remains unknown (R10.2).
 */
function switchSession(state: State, session: Index): void {
  const commands = writable(state)
  const expired = [...commands.open.values()].filter((command) => command.session !== session)
  const numbers = expired.map(({ number }) => number)

  for (const number of numbers) {
    commands.open.delete(number)
  }
  if (numbers.length > 0) state.outputs.push({ type: 'expired', numbers })

  commands.session = session
}

/**
 * Schedules the commands from `firstPassedOver` on to be resent, at most once per epoch. The machine skipped
 * that command because an earlier one was missing (R10.5).
 */
function schedulePassedOver(state: State, firstPassedOver: number): void {
  const commands = writable(state)
  if (!state.active || commands.resentInAdoption === state.adoptions) return
  commands.resentInAdoption = state.adoptions

  const unsent = new Set(commands.unsent)
  commands.unsent = [...commands.open.keys()].filter(
    (number) => number >= firstPassedOver || unsent.has(number),
  )
}
