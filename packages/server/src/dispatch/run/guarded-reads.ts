// The reducers' determinism guard, for functions that run again only after a change of what they have read.
// If such a function read the clock, its result would go stale in silence.

import { QuorateError } from '@quorate/core'
import { guardByDefault, runGuarded } from '@quorate/core/internal'
import { ServiceBug } from '../../errors.ts'

const explain = (call: string): string =>
  `${call} is forbidden here, because the function runs again only if the state changes, and must return the same on ` +
  'each node. Let a command or a timer (ctx.schedule) change the state, or leave this step to the client'

/**
 * Returns `select` with the guard, unless NODE_ENV is `production`. A forbidden call then throws
 * `query-failed`.
 */
export function guardRead<State, T>(name: string, select: (state: State) => T): (state: State) => T {
  if (!guardByDefault()) return select
  return (state) => {
    try {
      return runGuarded(() => select(state), explain)
    } catch (error) {
      if (!(error instanceof QuorateError && error.code === 'Nondeterministic')) throw error
      throw new ServiceBug(500, 'query-failed', `The function of '${name}' is not deterministic`, error)
    }
  }
}
