// A group without the guard, whose replicas got their states in different ways.

import { equal, is } from 'uvu/assert'
import type { Machine } from '../define/machine.ts'
import { process as member, type Submitted, type ViewParts, view } from '../machine.test-support.ts'
import type { Applied } from '../state/replicated-state.ts'
import { TestGroup } from '../test-group.test-support.ts'

export const viewWithoutGuard = (parts: Partial<ViewParts> = {}) =>
  view({ participants: [member(1)], guard: false, ...parts })

export function startGroup<State>(machine: Machine<State>, parts: Partial<ViewParts> = {}): TestGroup<State> {
  const group = new TestGroup(machine)
  group.apply(viewWithoutGuard(parts))
  return group
}

/** Returns the result of each command, or how it ended if it has none. */
export function resultsOf({ outcomes }: Applied): unknown[] {
  return outcomes.map((outcome) => (outcome.type === 'result' ? outcome.result : outcome.type))
}

/** Applies the commands to each group as one entry, and returns the results on which all of them agree. */
export function applyToAll(groups: readonly TestGroup[], batch: readonly Submitted[]): unknown[] {
  const [results = [], ...otherResults] = groups.map((group) => resultsOf(group.applyCommands(batch)))

  for (const other of otherResults) equal(other, results)
  is(new Set(groups.map(({ replicated }) => replicated.digest())).size, 1)
  return results
}
