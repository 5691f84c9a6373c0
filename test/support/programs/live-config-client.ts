// Starts programs/live-config.ts from a test, and inspects the configuration changes that it reports.

import type { ConfigChange, ConfigProblem } from '@quorate/cmap-config'
import type { ClusterNode } from '@quorate/testkit'
import { Remote } from '../remote.ts'
import type { SectionName } from './live-config.ts'

export type LiveConfigEvent =
  | ({ type: 'change'; name: SectionName } & ConfigChange<unknown>)
  | { type: 'invalid'; name: SectionName; problems: readonly ConfigProblem[] }
  | { type: 'down' }
  | { type: 'up' }

export type LiveConfigProgram = Remote<LiveConfigEvent>

export const startLiveConfig = (node: ClusterNode): Promise<LiveConfigProgram> =>
  Remote.start<LiveConfigEvent>(node, 'live-config')

type Change = Extract<LiveConfigEvent, { type: 'change' }>

/** Returns all changes of a section so far. */
export function changesOf({ events }: LiveConfigProgram, name: SectionName): Change[] {
  return events.filter((event): event is Change => event.type === 'change' && event.name === name)
}

/** Returns the value of a section after its last change. */
export function lastValue<T>(program: LiveConfigProgram, name: SectionName): T | undefined {
  return changesOf(program, name).at(-1)?.value as T | undefined
}

/** Returns all values that were rejected so far, with their reasons. */
export function refusalsOf({ events }: LiveConfigProgram): ConfigProblem[] {
  return events.flatMap((event) => (event.type === 'invalid' ? event.problems : []))
}

/** Formats a change as lines: its cause, and `a.b: 1 → 2` for each key. */
export function linesOf({ cause, differences }: ConfigChange<unknown>): string[] {
  return [
    cause,
    ...differences.map(
      ({ key, value, oldValue }) => `${key}: ${formatValue(oldValue)} → ${formatValue(value)}`,
    ),
  ]
}

/** Formats a value so that its type is visible: strings are quoted, and bigints end in `n`. */
function formatValue(value: unknown): string {
  if (value === undefined) return '-'
  return typeof value === 'bigint' ? `${value}n` : JSON.stringify(value)
}

/** Waits until `count` changes of a section have been reported, and returns the lines of each. */
export async function waitForChanges(
  program: LiveConfigProgram,
  name: SectionName,
  count: number,
): Promise<string[][]> {
  await program.waitFor(`${count} changes of ${name}`, () => changesOf(program, name).length >= count)
  return changesOf(program, name).map(linesOf)
}
