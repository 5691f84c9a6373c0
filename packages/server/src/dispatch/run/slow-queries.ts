// Names the queries and watches that block a node. Core does the same for the machine's functions.

import type { NewEvent } from '../../service/reports.ts'

const slowMs = 1000

/**
 * Returns `select` with a stopwatch. A call that takes a second or more becomes a warning in the timeline and
 * the log.
 */
export function reportIfSlow<State, T>(
  node: { record(event: NewEvent): void },
  name: string,
  select: (state: State) => T,
): (state: State) => T {
  return (state) => {
    const startMs = performance.now()
    try {
      return select(state)
    } finally {
      const durationMs = Math.round(performance.now() - startMs)
      if (durationMs >= slowMs) {
        const message = `The function of '${name}' has blocked this node for ${durationMs} ms. Use an index, or return pages`
        node.record({
          kind: 'warning',
          level: 'warn',
          message,
          facts: { notice: 'slow-query', name, durationMs },
        })
      }
    }
  }
}
