// Validates the `after` field, which makes a job a dependent of another job, its parent. Parents can have
// parents too, so jobs form chains. The machine checks every change against these rules, and
// `quorate job apply` uses them to check a whole file in advance.

/** Maximum number of dependents per job, all of which a single event may start. */
const dependentsMax = 100

/** Maximum number of jobs in a chain, which the machine walks in full on every event. */
export const chainLengthMax = 100

/** A view of which jobs run after which. */
export interface Links {
  /** Returns the name of a job's parent, if it has one. */
  afterOf(name: string): string | undefined

  /** Returns the names of a job's dependents. It may stop after `limit` names. */
  listDependents(name: string, limit: number): readonly string[]
}

interface ChainProblem {
  readonly code: 'cycle' | 'full'
  readonly message: string
}

/**
 * Returns a problem if running job `name` after `parent` would create a cycle or exceed a limit, or else
 * `null`.
 */
export function findChainProblem(
  links: Links,
  name: string,
  parent: string | undefined,
): ChainProblem | null {
  if (parent === undefined) return null

  const ancestors = listAncestors(links, parent)
  if (ancestors.includes(name)) {
    const cycle = [name, ...ancestors.slice(0, ancestors.indexOf(name) + 1)]
    return { code: 'cycle', message: `'${name}' would run after itself: ${cycle.join(' after ')}` }
  }

  // `listAncestors` stops at this length, so a longer cycle would go unnoticed.
  if (ancestors.length === chainLengthMax) {
    return { code: 'full', message: `${chainLengthMax} jobs run after one another already` }
  }

  // Ask for one extra name, because the job may already be among the dependents.
  const siblings = links.listDependents(parent, dependentsMax + 1).filter((dependent) => dependent !== name)
  if (siblings.length >= dependentsMax) {
    return { code: 'full', message: `${dependentsMax} jobs run after '${parent}' already` }
  }

  return null
}

/** Returns `parent`, its own parent and so on, up to `chainLengthMax` names. */
export function listAncestors(links: Links, parent: string | undefined): string[] {
  const ancestors: string[] = []

  let ancestor = parent
  while (ancestor !== undefined && ancestors.length < chainLengthMax) {
    ancestors.push(ancestor)
    ancestor = links.afterOf(ancestor)
  }
  return ancestors
}
