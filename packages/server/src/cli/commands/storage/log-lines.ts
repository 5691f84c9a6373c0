// Output of the command `log`: one line for each entry.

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
import { participantsText, timeText } from './output.ts'

interface LogOptions {
  readonly json?: true | undefined
  readonly from?: number | undefined
  readonly to?: number | undefined
}

/** Maximum number of commands to show for an entry, which may have hundreds. */
const shownMax = 20

type BodyOf<Type extends EntryBody['type']> = Extract<EntryBody, { type: Type }>
type Nodes = ReadonlyMap<Incarnation, number>

/** @throws {Error} the log has no entry in this range */
export function* logLines(stored: Stored, { json, from, to }: LogOptions): Generator<string> {
  const { start, entries, record } = stored
  const nodes = nodesOf(stored)
  const first = Math.max(from ?? 0, start.index + 1)
  const last = Math.min(to ?? Number.POSITIVE_INFINITY, endOf(stored).index)
  if (first > last && (from ?? to) !== undefined) {
    throw new Error(`There is no such entry: ${rangeOf(stored)}`)
  }
  for (let index = first; index <= last; index++) {
    const { body } = entries[index - start.index - 1] as Entry
    const committed = index <= record.commit
    if (json) yield JSON.stringify({ index, committed, ...objectOf(body, nodes) })
    else yield [index, committed ? ' ' : '?', timeText(body.timeMs, record), textOf(body, nodes)].join(' ')
  }
}

function rangeOf(stored: Stored): string {
  const { start, entries } = stored
  return entries.length === 0
    ? 'this log is empty'
    : `this log has entries ${start.index + 1} to ${endOf(stored).index}`
}

/** Returns the nodes of all incarnations in the log's VIEW entries and in the last epoch. */
function nodesOf({ entries, record }: Stored): Nodes {
  const nodes = new Map<Incarnation, number>()
  const views = entries.map(({ body }) => body).filter((body) => body.type === 'view')
  for (const { participants } of [...views, record.epoch]) {
    for (const { incarnation, nodeid } of participants) nodes.set(incarnation, nodeid)
  }
  return nodes
}

function textOf(body: EntryBody, nodes: Nodes): string {
  switch (body.type) {
    case 'view':
      return `view ${viewText(body)}`
    case 'commands':
      return `commands ${commandsText(body, nodes)}`
    case 'tick':
      return 'tick'
    case 'clock':
      return `clock of node ${body.nodeid}, ${body.aheadMs} ms ahead of cluster time`
  }
}

function viewText({ ballot, participants, members, left, versions }: BodyOf<'view'>): string {
  const present = members.map(({ nodeid, pid }) => `${nodeid}:${pid}`).join(', ')
  const gone = left.map(({ nodeid, pid, reason }) => `${nodeid}:${pid} (${reason})`).join(', ')
  return (
    `${describeBallot(ballot)}, participants ${participantsText(participants)}; members ${present}; ` +
    `${gone && `left ${gone}; `}` +
    `protocol ${versions.protocol}, machine ${versions.machine}`
  )
}

function commandsText(body: BodyOf<'commands'>, nodes: Nodes): string {
  const { origin, session, first } = body
  const calls = readCommands(body).map((command) => ('fault' in command ? command.fault : callText(command)))
  const more = calls.length > shownMax ? `; … ${calls.length - shownMax} more` : ''
  const shown = calls.slice(0, shownMax).join('; ')
  return `${originText(origin, nodes)}, session ${session}, number ${first}: ${shown}${more}`
}

const callText = ({ name, input }: Command): string => `${name}(${input === undefined ? '' : asBrief(input)})`

const originText = (origin: Incarnation, nodes: Nodes): string => {
  const nodeid = nodes.get(origin)
  return nodeid === undefined ? `incarnation ${origin}` : `node ${nodeid}`
}

function objectOf(body: EntryBody, nodes: Nodes): object {
  if (body.type !== 'commands') return body
  const { commands: _, ...rest } = body
  const commands = readCommands(body).map((command) =>
    'fault' in command ? command : { name: command.name, input: asJson(command.input) },
  )
  return { ...rest, nodeid: nodes.get(body.origin) ?? null, commands }
}

/** People paste this output into reports, and the metadata has private keys. */
const withoutSecrets = ({ name, input }: Command): Command => ({
  name,
  input: name === '$metadata' ? (input as { readonly key?: unknown } | null)?.key : input,
})

/** Decodes commands. If this fails, returns the error as text, so that later entries are still printed. */
function readCommands(body: BodyOf<'commands'>): (Command | { readonly fault: string })[] {
  try {
    return [...commandsOf(body)].map(withoutSecrets)
  } catch (error) {
    return [{ fault: `(unreadable: ${(error as Error).message})` }]
  }
}
