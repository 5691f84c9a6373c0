// Makes a replica list the rejected keys of its map in `status.problems`, from where they reach its metrics.

import type { Replica } from '@quorate/core'
import { type ConfigProblem, describeProblems } from './live-config/problems.ts'

/** Returns a function that stops the reports. */
export function reportRejectedKeys(
  internals: Replica['internals'],
  listProblems: () => readonly ConfigProblem[],
): () => void {
  return internals.addCondition({
    code: 'setting-rejected',
    isCritical: false,
    scope: 'node',
    find: () =>
      listProblems().map((problem) => ({
        key: problem.key,
        message: `A value in Corosync's map is not used: ${describeProblems([problem])}`,
        hint: 'Correct or delete it with corosync-cmapctl on this node. If corosync.conf has the value, correct it there, too',
      })),
  })
}
