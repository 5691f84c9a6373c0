// Starts programs/config-map.ts from a test and inspects its events. A `Cmap` reports changes in *sets*, each
// of which has a cause and may cover several keys.

import type { CmapChanges, CmapValue } from '@quorate/cmap-config'
import type { ClusterNode } from '@quorate/testkit'
import { Remote } from '../remote.ts'

/** Events of programs/config-map.ts. `name` names a map, and `tracking` a subscription to its changes. */
export type ConfigMapEvent =
  | ({ type: 'changes'; tracking: string } & CmapChanges)
  | { type: 'iterated'; tracking: string }
  | { type: 'down'; name: string; message: string }
  | { type: 'up'; name: string }
  | { type: 'reading' }

type ChangesEvent = Extract<ConfigMapEvent, { type: 'changes' }>

export type ConfigMapProgram = Remote<ConfigMapEvent>

export const startConfigMap = (node: ClusterNode): Promise<ConfigMapProgram> =>
  Remote.start<ConfigMapEvent>(node, 'config-map')

/** Returns the sets of changes that this tracking has reported so far. */
export function setsOf({ events }: ConfigMapProgram, tracking: string): CmapChanges[] {
  return events.filter(
    (event): event is ChangesEvent => event.type === 'changes' && event.tracking === tracking,
  )
}

const formatValue = (value: CmapValue | undefined): string =>
  value === undefined ? '-' : `${value.type} ${value.value}`

/** Formats a set as lines: its cause, and `a.b: uint8 1 → uint8 2` for each key. */
export function linesOf({ cause, differences }: CmapChanges): string[] {
  return [
    cause,
    ...differences.map(
      ({ key, value, oldValue }) => `${key}: ${formatValue(oldValue)} → ${formatValue(value)}`,
    ),
  ]
}

/** Waits until a tracking has reported `count` sets, and returns their lines. */
export async function waitForSets(
  program: ConfigMapProgram,
  tracking: string,
  count: number,
): Promise<string[][]> {
  await program.waitFor(`${count} sets of ${tracking}`, () => setsOf(program, tracking).length >= count)
  return setsOf(program, tracking).map(linesOf)
}
