// The rules for `after`. The machine checks each change with them, and `quorate job apply` a whole file.

/** Maximum number of jobs that run after the same job. One event can start all of them. */
const dependentsMax = 100

/**
 * Longest chain of jobs that run after one another. The machine walks through the whole chain at each event.
 */
export const chainMax = 100

/** Says which jobs run after which. */
export interface Links {
  afterOf(name: string): string | undefined
  /** Returns the names of the jobs that run after this one. It may stop at `limit`. */
  listDependents(name: string, limit: number): readonly string[]
}

/**
 * Returns why a job cannot get this `after`: it would run after itself, or exceed a limit. `null` if it can.
 */
export function findChainProblem(
  links: Links,
  name: string,
  after: string | undefined,
): { readonly code: 'cycle' | 'full'; readonly message: string } | null {
  if (after === undefined) return null
  const chain = chainOf(links, after)
  const cycle = [name, ...chain.slice(0, chain.indexOf(name) + 1)]
  if (cycle.length > 1) {
    return { code: 'cycle', message: `'${name}' would run after itself: ${cycle.join(' after ')}` }
  }
  // `chainOf` stops at this length, so it would not find a longer cycle.
  if (chain.length === chainMax) {
    return { code: 'full', message: `${chainMax} jobs run after one another already` }
  }
  const others = links.listDependents(after, dependentsMax + 1).filter((other) => other !== name)
  if (others.length < dependentsMax) return null
  return { code: 'full', message: `${dependentsMax} jobs run after '${after}' already` }
}

/** Returns the names of all jobs before one in its chain: its `after`, the `after` of that job, and so on. */
export function chainOf(links: Links, after: string | undefined): string[] {
  const chain: string[] = []
  for (let next = after; next !== undefined && chain.length < chainMax; next = links.afterOf(next)) {
    chain.push(next)
  }
  return chain
}
