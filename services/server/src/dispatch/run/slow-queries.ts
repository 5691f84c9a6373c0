// Warns about queries and watches that block a node's event loop. `@quorate/core` does the same for the
// machine's own functions.

import type { NewEvent } from '../../service/reports.ts'

const slowThresholdMs = 1000

/** Wraps `select` so that a call that takes a second or more adds a warning to the timeline and the log. */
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
      if (durationMs >= slowThresholdMs) node.record(createWarning(name, durationMs))
    }
  }
}

function createWarning(name: string, durationMs: number): NewEvent {
  return {
    kind: 'warning',
    level: 'warn',
    message: `The function of '${name}' has blocked this node for ${durationMs} ms. Use an index, or return pages`,
    facts: { notice: 'slow-query', name, durationMs },
  }
}
