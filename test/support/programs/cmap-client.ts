// Starts programs/cmap.ts from a test, and inspects the changes that its trackings (subscriptions) report.

import type { CmapChange, CmapValue } from '@quorate/cmap-config'
import type { ClusterNode } from '@quorate/testkit'
import { Remote } from '../remote.ts'
import { failureOf } from './cpg-client.ts'

/** Events of programs/cmap.ts. `name` is the name of the handle. */
export type CmapEvent =
  | ({ type: 'change'; tracking: string } & CmapChange)
  | { type: 'down'; name: string; message: string }
  | { type: 'uncaught'; message: string }

type Change = Extract<CmapEvent, { type: 'change' }>
export type CmapProgram = Remote<CmapEvent>

export const startCmap = (node: ClusterNode): Promise<CmapProgram> => Remote.start<CmapEvent>(node, 'cmap')

/** Returns the error code of a call that must fail. */
export async function codeOf(call: Promise<unknown>): Promise<string | undefined> {
  const error = await failureOf(call)
  return error.code
}

export function changesOf({ events }: CmapProgram, tracking: string): Change[] {
  return events.filter((event): event is Change => event.type === 'change' && event.tracking === tracking)
}

const formatValue = (value: CmapValue | undefined): string =>
  value === undefined ? '-' : `${value.type} ${value.value} (${value.length})`

/** Returns the changes that a tracking reported, one per line: `MODIFY a.b: uint8 1 (1) → uint8 2 (1)`. */
export function transcript(program: CmapProgram, tracking: string): string[] {
  return changesOf(program, tracking).map(
    ({ event, key, oldValue, value }) => `${event} ${key}: ${formatValue(oldValue)} → ${formatValue(value)}`,
  )
}

/** Waits until a tracking has reported `count` changes, and returns all of them. */
export async function waitForChanges(
  program: CmapProgram,
  tracking: string,
  count: number,
): Promise<string[]> {
  await program.waitFor(`${count} changes of ${tracking}`, () => changesOf(program, tracking).length >= count)
  return transcript(program, tracking)
}
