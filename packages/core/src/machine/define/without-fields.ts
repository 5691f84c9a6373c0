// Lets a new version of a machine reuse old functions although a field of the state has changed its type. The
// compiler rejects such a function (successor.ts), because it cannot see which fields the function touches. Here
// the developer says so, and a check at run time takes over from the compiler.

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'

type AnyFunction = (state: never, ...rest: never[]) => unknown

/** The same functions with the same properties, whose state lacks the fields `Field`. */
export type WithoutFields<Functions, Field extends string> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (
    state: infer State,
    ...rest: infer Rest
  ) => infer Result
    ? WithPropertiesOf<Functions[Name], (state: Omit<State, Field>, ...rest: Rest) => Result>
    : never
}

type WithPropertiesOf<Original, Wrapper> = [keyof Original] extends [never]
  ? Wrapper
  : Wrapper & Pick<Original, keyof Original>

/**
 * Declares that functions of an earlier version never touch certain fields of the state, so that a version in
 * which those fields have another type can reuse them.
 *
 * ```ts
 * const { renew, release } = v1.definition.reducers
 * defineMachine({ ..., reducers: { ...withoutFields(['pools'], { renew, release }), createPool } })
 * ```
 *
 * If one of the functions touches such a field after all, it throws, and its changes are undone. A service's
 * queries and watches keep their schemas and their access rules.
 *
 * @throws {QuorateError} `BadOption` if `fields` is not an array, or `functions` contains anything but functions
 */
export function withoutFields<
  const Field extends string,
  Functions extends Record<keyof Functions, AnyFunction>,
>(fields: readonly Field[], functions: Functions): NoInfer<WithoutFields<Functions, Field>> {
  if (!Array.isArray(fields)) {
    badOption(`withoutFields: fields must be an array, such as ['pools'] (got ${inspect(fields)})`)
  }

  const wrappers = Object.entries(functions).map(([name, original]) => {
    if (typeof original !== 'function') {
      badOption(`withoutFields: '${name}' must be a function (got ${inspect(original)})`)
    }

    const traps = createTraps(name, fields)

    // Unlike a new function, a proxy keeps `length` and the properties, such as the access rule of a query.
    const wrapper = new Proxy(original, {
      apply: (_target, _this, [state, ...rest]) => original(new Proxy(state, traps), ...rest),
    })
    return [name, wrapper]
  })
  return Object.fromEntries(wrappers)
}

function createTraps(functionName: string, fields: readonly PropertyKey[]): ProxyHandler<object> {
  function check(key: PropertyKey): PropertyKey {
    if (!fields.includes(key)) return key

    throw new TypeError(
      `'${functionName}' uses state.${String(key)}, which withoutFields hides from it. Rewrite it for this version`,
    )
  }

  return {
    get: (state, key) => Reflect.get(state, check(key)),
    set: (state, key, value) => Reflect.set(state, check(key), value),
    deleteProperty: (state, key) => Reflect.deleteProperty(state, check(key)),
  }
}
