// Detects a reducer that is written in the style of Redux: `(state) => ({ ...state, n: state.n + 1 })`. In
// Quorate, the return value is only the command's result, so such a reducer would succeed and change nothing.
//
// The result alone does not prove the mistake, because a query may well return an object with the same fields
// as the state. We therefore check only reducers whose source code spreads their first parameter.

import type { UserFunction } from '../run/machine-functions.ts'
import { isGuarded } from './guard.ts'

type Fields = Readonly<Record<string, unknown>>

/** Captures a function's first parameter, either bare (`state =>`) or in parentheses (`add(state, by) {`). */
const firstParameter = /^(?:([\w$]+)\s*=>|[^(]*\(\s*([\w$]+))/

/** Captures the variable in `...state,` or `...state }`. */
const spreadVariable = /\.\.\.\s*([\w$]+)\s*[,}]/g

/**
 * Wraps a reducer so that, under the determinism guard, it fails if it returns a modified copy of the state.
 */
export function forbidReturnedState(name: string, reducer: UserFunction): UserFunction {
  if (!spreadsFirstParameter(reducer)) return reducer

  return (state, input, context) => {
    const result = reducer(state, input, context)
    if (!isGuarded()) return result

    const changedField = findChangedField(state as Fields, result)
    if (changedField === undefined) return result

    throw new TypeError(
      `'${name}' returned a changed copy of the state, which does not change the state. ` +
        `A reducer changes its first argument in place, as in state.${changedField} = …, ` +
        'and returns the result for its caller',
    )
  }
}

function spreadsFirstParameter(reducer: UserFunction): boolean {
  const source = Function.prototype.toString.call(reducer)
  const match = firstParameter.exec(source)
  if (match === null) return false

  const parameter = match[1] ?? match[2]
  return [...source.matchAll(spreadVariable)].some(([, variable]) => variable === parameter)
}

/** If `result` has every field of the state, returns the first field whose value differs. */
function findChangedField(state: Fields, result: unknown): string | undefined {
  if (typeof result !== 'object' || result === null) return undefined

  const fields = Object.keys(state)
  const looksLikeState = fields.every((field) => Object.hasOwn(result, field))
  if (!looksLikeState) return undefined

  return fields.find((field) => !Object.is((result as Fields)[field], state[field]))
}
