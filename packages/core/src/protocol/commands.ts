// Groups this replica's commands into batches, each of which becomes one log entry (proposals.ts).
//
// Commands are numbered consecutively, so that the state machine can apply each exactly once and in order. A
// command gets its number only when it is first sent, because withdrawing it earlier must not leave a gap
// (R10.3). From then until its outcome is known, the command is open, and may have to be resent. See
// docs/protocol/sessions.md.

import type { CommandsBody } from '../model/entry.ts'
import type { OpenCommand, State } from './state.ts'
import { clusterTimestamp } from './time.ts'

/** A batch of this size is worth its messages and its disk write, however few commands it contains. */
const worthwhileBytes = 16 * 1024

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

  for (const number of state.unsent) {
    if (number >= end) break

    // The command may have completed or expired since it was scheduled.
    const openCommand = state.open.get(number)
    if (openCommand !== undefined) {
      bytes += openCommand.command.length
      if (!isNextInBatch(batch, number) || !canGrow(state, batch, bytes)) break

      batch.push(openCommand)
    }
    consumed += 1
  }

  state.unsent.splice(0, consumed)
  return batch.length > 0 ? batch : null
}

/** Dequeues commands that were never sent, and numbers them. This requires an open session (R10.2). */
function dequeueNewCommands(state: State): OpenCommand[] | null {
  const { waiting, session } = state
  if (waiting.size === 0 || session === 0 || !isWorthSending(state)) return null

  const first = state.nextNumber
  const end = windowEnd(state)
  const requests: number[] = []
  const batch: OpenCommand[] = []
  let bytes = 0

  for (const [request, command] of waiting) {
    const number = first + batch.length
    bytes += command.length
    if (number >= end || !canGrow(state, batch, bytes)) break

    const openCommand = { number, command, session }
    batch.push(openCommand)
    requests.push(request)
    waiting.delete(request)
    state.open.set(number, openCommand)
  }
  if (batch.length === 0) return null

  state.nextNumber += batch.length
  state.outputs.push({ type: 'numbered', first, requests })
  return batch
}

/**
 * Whether the waiting commands justify an entry, because they are large, fill a batch, or are at least as
 * many as the open ones. Without this check, many independent callers would cause one entry per command
 * (R10.3).
 */
function isWorthSending({ waiting, open, limits }: State): boolean {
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
  return lowestOpenNumber(state) + state.openCommandsMax
}

function lowestOpenNumber({ open, nextNumber }: State): number {
  // Commands are inserted in ascending order, so the map's first key is the lowest.
  return open.keys().next().value ?? nextNumber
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
