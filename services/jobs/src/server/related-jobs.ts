// Finds the jobs that `after` connects with a name, without reading any other job. A client needs them to check
// a change in advance (see ../machine/chains.ts), and to warn about the jobs that the change affects.

import type { Scope } from '@quorate/server'
import type { Job, ReadonlyJobsState } from '../machine/state.ts'

/**
 * Returns the named jobs, their ancestors and their direct dependents, ordered by name. A name need not belong to
 * a job. `prefix` and `cursor` narrow the result as in `Scope.list`.
 */
export function listRelatedJobs(
  { jobs }: Pick<ReadonlyJobsState, 'jobs'>,
  names: readonly string[],
  scope: Pick<Scope, 'has'>,
  { prefix = '', cursor = '' }: { readonly prefix?: string; readonly cursor?: string | undefined },
): (readonly [name: string, job: Job])[] {
  const related = new Map<string, Job>()

  for (const name of names) {
    // Stop at a job outside the scope, because going on would reveal its `after`.
    let ancestor: string | undefined = name
    while (ancestor !== undefined && !related.has(ancestor) && scope.has(ancestor)) {
      const job = jobs.get(ancestor)
      if (job !== undefined) related.set(ancestor, job)
      ancestor = job?.spec.after
    }
  }

  for (const name of names) {
    for (const [dependent, job] of jobs.where('after', name)) {
      if (scope.has(dependent)) related.set(dependent, job)
    }
  }

  const selected = [...related].filter(([name]) => name.startsWith(prefix) && name > cursor)
  return selected.sort(([a], [b]) => (a < b ? -1 : 1))
}
