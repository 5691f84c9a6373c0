// Formats a stored log for the `log` command, with one line of text or JSON per entry.
//
// An entry identifies its sender by incarnation, which stands for one run of a replica. Operators think in
// node ids, so we translate incarnations wherever the stored data tells us their node.

import type { Incarnation } from '@quorate/core'
import {
  asBrief,
  asJson,
  type Command,
  commandsOf,
  describeBallot,
  endOf,
} from '@quorate/core/internal/tools'
import type { Entry, EntryBody, Stored } from '@quorate/core/ports'
import { formatClusterTime, formatParticipants } from './output.ts'

interface LogOptions {
  readonly json?: true | undefined
  readonly from?: number | undefined
  readonly to?: number | undefined
}

/** Maximum number of commands to show for an entry, which may have hundreds. */
const shownCommandsMax = 20

type BodyOf<Type extends EntryBody['type']> = Extract<EntryBody, { type: Type }>
type NodeidsByIncarnation = ReadonlyMap<Incarnation, number>

/** A decoded command, or the reason why an entry's commands could not be decoded. */
type CommandOrFault = Command | { readonly fault: string }

/**
 * Yields a line for each entry in the range. In text, `?` marks entries that are not known to be committed.
 *
 * @throws {Error} if a range was requested and contains no entries
 */
export function* formatLogLines(stored: Stored, { json, from, to }: LogOptions): Generator<string> {
  const { start, entries, record } = stored
  const nodeids = mapIncarnationsToNodeids(stored)

  const firstStoredIndex = start.index + 1
  const firstIndex = Math.max(from ?? 0, firstStoredIndex)
  const lastIndex = Math.min(to ?? Number.POSITIVE_INFINITY, endOf(stored).index)
  const isRangeRequested = from !== undefined || to !== undefined
  if (isRangeRequested && firstIndex > lastIndex) {
    throw new Error(`There is no such entry: ${describeStoredRange(stored)}`)
  }

  for (let index = firstIndex; index <= lastIndex; index++) {
    const { body } = entries[index - firstStoredIndex] as Entry
    const committed = index <= record.commit

    if (json) {
      yield JSON.stringify({ index, committed, ...toJsonFields(body, nodeids) })
    } else {
      const marker = committed ? ' ' : '?'
      yield `${index} ${marker} ${formatClusterTime(body.timeMs, record)} ${formatBody(body, nodeids)}`
    }
  }
}

function describeStoredRange(stored: Stored): string {
  if (stored.entries.length === 0) return 'this log is empty'
  return `this log has entries ${stored.start.index + 1} to ${endOf(stored).index}`
}

/** Collects the participants of the log's VIEW entries and of the latest epoch. */
function mapIncarnationsToNodeids({ entries, record }: Stored): NodeidsByIncarnation {
  const views = entries.map(({ body }) => body).filter((body) => body.type === 'view')

  const nodeids = new Map<Incarnation, number>()
  for (const { participants } of [...views, record.epoch]) {
    for (const { incarnation, nodeid } of participants) nodeids.set(incarnation, nodeid)
  }
  return nodeids
}

function formatBody(body: EntryBody, nodeids: NodeidsByIncarnation): string {
  switch (body.type) {
    case 'view':
      return `view ${formatView(body)}`
    case 'commands':
      return `commands ${formatCommands(body, nodeids)}`
    case 'tick':
      return 'tick'
    case 'clock':
      return `clock of node ${body.nodeid}, ${body.aheadMs} ms ahead of cluster time`
  }
}

function formatView({ ballot, participants, members, left, versions }: BodyOf<'view'>): string {
  const present = members.map(({ nodeid, pid }) => `${nodeid}:${pid}`)
  const departed = left.map(({ nodeid, pid, reason }) => `${nodeid}:${pid} (${reason})`)

  const parts = [
    `${describeBallot(ballot)}, participants ${formatParticipants(participants)}`,
    `members ${present.join(', ')}`,
  ]
  if (departed.length > 0) parts.push(`left ${departed.join(', ')}`)
  parts.push(`protocol ${versions.protocol}, machine ${versions.machine}`)

  return parts.join('; ')
}

function formatCommands(body: BodyOf<'commands'>, nodeids: NodeidsByIncarnation): string {
  const { origin, session, first } = body
  const nodeid = nodeids.get(origin)
  const sender = nodeid === undefined ? `incarnation ${origin}` : `node ${nodeid}`

  const commands = decodeCommands(body).map(formatCommand)
  const shown = commands.slice(0, shownCommandsMax)
  if (commands.length > shownCommandsMax) shown.push(`… ${commands.length - shownCommandsMax} more`)

  return `${sender}, session ${session}, number ${first}: ${shown.join('; ')}`
}

function formatCommand(command: CommandOrFault): string {
  if ('fault' in command) return command.fault

  const input = command.input === undefined ? '' : asBrief(command.input)
  return `${command.name}(${input})`
}

function toJsonFields(body: EntryBody, nodeids: NodeidsByIncarnation): object {
  if (body.type !== 'commands') return body

  const { commands: _encoded, ...header } = body
  const commands = decodeCommands(body).map((command) =>
    'fault' in command ? command : { name: command.name, input: asJson(command.input) },
  )
  return { ...header, nodeid: nodeids.get(body.origin) ?? null, commands }
}

/** Decodes an entry's commands. Returns a fault instead of throwing, so later entries are still printed. */
function decodeCommands(body: BodyOf<'commands'>): CommandOrFault[] {
  try {
    return [...commandsOf(body)].map(redactSecrets)
  } catch (error) {
    return [{ fault: `(unreadable: ${(error as Error).message})` }]
  }
}

/** Drops metadata values, which include private keys, because people paste this output into bug reports. */
function redactSecrets({ name, input }: Command): Command {
  if (name !== '$metadata') return { name, input }

  const update = input as { readonly key?: unknown } | null
  return { name, input: update?.key }
}
