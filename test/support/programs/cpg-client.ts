// Starts programs/cpg.ts from a test, and turns its events into lines that are easy to compare.

import type { Member } from '@quorate/core'
import type {
  CpgConfchg,
  CpgTotemConfchg,
  HandleOptions,
  NodelistNotification,
  QuorumNotification,
} from '@quorate/cpg-transport'
import type { ClusterNode } from '@quorate/testkit'
import { Remote } from '../remote.ts'

/** Events of programs/cpg.ts. `name` is the name of the handle. */
export type CpgEvent =
  | { type: 'deliver'; name: string; group: string; from: Member; text: string; length: number }
  | ({ type: 'confchg'; name: string } & CpgConfchg)
  | ({ type: 'totem'; name: string } & CpgTotemConfchg)
  | ({ type: 'quorum'; name: string } & QuorumNotification)
  | ({ type: 'nodelist'; name: string } & NodelistNotification)
  | { type: 'sent'; name: string; text: string }
  | { type: 'down'; name: string; message: string }
  | { type: 'uncaught'; name: string; message: string }

export type CpgProgram = Remote<CpgEvent>

export const startCpg = (node: ClusterNode): Promise<CpgProgram> => Remote.start<CpgEvent>(node, 'cpg')

/** Returns the events of one type from one handle. */
export function eventsOf<T extends CpgEvent['type']>(
  { events }: CpgProgram,
  type: T,
  name: string,
): Extract<CpgEvent, { type: T }>[] {
  return events.filter(
    (event): event is Extract<CpgEvent, { type: T }> => event.type === type && event.name === name,
  )
}

function formatNodeids(members: readonly { nodeid: number }[]): string {
  const nodeids = members.map(({ nodeid }) => nodeid)
  return nodeids.sort((a, b) => a - b).join(' ')
}

function formatConfchg({ members, left, joined }: CpgConfchg): string {
  const departures = left.map(({ nodeid, reason }) => `-${nodeid} ${reason}`)
  const arrivals = joined.map(({ nodeid, reason }) => `+${nodeid} ${reason}`)
  return ['confchg', formatNodeids(members), ...departures, ...arrivals].join(' ')
}

/** Formats an event: `confchg 1 2 +2 JOIN`, `totem 1 2 3`, `quorum 1 2 3 yes`, or a message's text. */
function formatEvent(event: CpgEvent): string {
  switch (event.type) {
    case 'confchg':
      return formatConfchg(event)
    case 'totem':
      return `totem ${[...event.nodeids].join(' ')}`
    case 'quorum':
      return `quorum ${event.members.join(' ')} ${event.quorate ? 'yes' : 'no'}`
    case 'deliver':
      return event.text
    default:
      return event.type
  }
}

/** Returns the events of a handle as lines. The first `from` events are left out. */
export function transcript({ events }: CpgProgram, name: string, from = 0): string[] {
  return events
    .filter((event) => event.name === name)
    .slice(from)
    .map(formatEvent)
}

/** Waits until the `transcript` of a handle contains all of `lines`. Returns the transcript. */
export async function waitForLines(
  program: CpgProgram,
  name: string,
  lines: readonly string[],
  from = 0,
): Promise<string[]> {
  const hasAllLines = (): boolean => lines.every((line) => transcript(program, name, from).includes(line))
  await program.waitFor(`"${lines.join('", "')}" of ${name}`, hasAllLines)
  return transcript(program, name, from)
}

/**
 * Opens a handle under the name of its group, and joins the group. Then waits for the first `totem` event,
 * unless `autoDispatch` is false.
 */
export async function joinGroup(
  program: CpgProgram,
  group: string,
  options: HandleOptions = {},
): Promise<void> {
  await program.call('open', group, options)
  await program.call('join', group, group)
  if (options.autoDispatch === false) return

  await program.waitFor(`first totem of ${group}`, () => eventsOf(program, 'totem', group).length > 0)
}

/** Returns the error of a call that must fail. */
export async function failureOf(call: Promise<unknown>): Promise<Error & { code?: string; hint?: string }> {
  const failure = await call.then(
    () => undefined,
    (error: Error) => error,
  )
  if (failure === undefined) throw new Error('The call succeeded, but should have failed')
  return failure
}
