// Applies the reducers' determinism guard to the functions of watches and long polls. These only run again
// when the state that they read changes, so a result that depended on the clock would silently go stale.

import { QuorateError } from '@quorate/core'
import { isProduction, runGuarded } from '@quorate/core/internal'
import { ServiceBug } from '../../errors.ts'

const explainForbiddenCall = (call: string): string =>
  `${call} is forbidden here, because the function runs again only if the state changes, and must return the same on ` +
  'each node. Let a command or a timer (ctx.schedule) change the state, or leave this step to the client'

/**
 * Wraps `select` so that a nondeterministic call throws `query-failed`. Does nothing if NODE_ENV is
 * `production`.
 */
export function guardRead<State, T>(name: string, select: (state: State) => T): (state: State) => T {
  if (isProduction()) return select

  return (state) => {
    try {
      return runGuarded(() => select(state), explainForbiddenCall)
    } catch (error) {
      const isViolation = error instanceof QuorateError && error.code === 'Nondeterministic'
      if (!isViolation) throw error

      throw new ServiceBug(500, 'query-failed', `The function of '${name}' is not deterministic`, error)
    }
  }
}
