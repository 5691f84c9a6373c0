// Notices a reducer in the style of Redux: `(state) => ({ ...state, n: state.n + 1 })`. Here, the returned
// value is only the result of the command. Such a reducer would succeed, and change nothing.
//
// The result alone does not show the mistake, because a query may return an object with the same names as the
// state. So only reducers whose source spreads their first parameter are checked.

import type { ReducerFunction } from '../run/machine-functions.ts'
import { isGuarded } from './guard.ts'

/** Returns a reducer that fails under the guard if it returns a changed copy of the state. */
export function forbidReturnedState(name: string, reducer: ReducerFunction): ReducerFunction {
  if (!spreadsState(reducer)) return reducer
  return (state, input, context) => {
    const result = reducer(state, input, context)
    const changed = isGuarded() ? changedName(state as Fields, result) : undefined
    if (changed === undefined) return result
    throw new TypeError(
      `'${name}' returned a changed copy of the state, which does not change the state. A reducer changes its first ` +
        `argument in place, as in state.${changed} = …, and returns the result for its caller`,
    )
  }
}

type Fields = Readonly<Record<string, unknown>>

function spreadsState(reducer: ReducerFunction): boolean {
  const source = Function.prototype.toString.call(reducer)
  // The first parameter, as in `add(state, by) {`, `(state) =>` or `state =>`.
  const [, bare, listed] = /^(?:([\w$]+)\s*=>|[^(]*\(\s*([\w$]+))/.exec(source) ?? []
  const spread = [...source.matchAll(/\.\.\.\s*([\w$]+)\s*[,}]/g)].map(([, name]) => name)
  return spread.includes(bare ?? listed)
}

/** If `result` has all properties of the state, returns the first whose value differs. */
function changedName(state: Fields, result: unknown): string | undefined {
  if (typeof result !== 'object' || result === null) return undefined
  const names = Object.keys(state)
  if (!names.every((name) => Object.hasOwn(result, name))) return undefined
  return names.find((name) => !Object.is((result as Fields)[name], state[name]))
}
