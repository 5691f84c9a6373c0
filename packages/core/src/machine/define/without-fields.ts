// Lets a new version of a machine reuse old functions although a field of the state has changed its type. The
// compiler rejects such a function (successor.ts), because it cannot see which fields the function touches. Here
// the developer says so, and a check at run time takes over from the compiler.

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'

type AnyFunction = (state: never, ...rest: never[]) => unknown

/** The same entries, whose functions take a state without the fields `Field`. */
export type WithoutFields<Entries, Field extends string> = {
  readonly [Name in keyof Entries]: Entries[Name] extends { readonly done: AnyFunction }
    ? EffectWithout<Entries[Name], Field>
    : FunctionWithout<Entries[Name], Field>
}

type EffectWithout<Effect, Field extends string> = {
  readonly [Name in keyof Effect]: Name extends 'done' ? FunctionWithout<Effect[Name], Field> : Effect[Name]
}

type FunctionWithout<Entry, Field extends string> = Entry extends (
  state: infer State,
  ...rest: infer Rest
) => infer Result
  ? WithPropertiesOf<Entry, (state: Omit<State, Field>, ...rest: Rest) => Result>
  : Entry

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
 * It takes a machine's `reducers`, `timers` or `effects`, or a service's `queries` or `watches`, which keep their
 * schemas and their access rules. If one of the functions touches such a field after all, it throws, and its
 * changes are undone. An operation in the long form is returned unchanged, so the compiler still checks it.
 *
 * @throws {QuorateError} `BadOption` if `fields` is not an array, or an entry is none of the above
 */
export function withoutFields<const Field extends string, Entries extends Record<keyof Entries, object>>(
  fields: readonly Field[],
  entries: Entries,
): NoInfer<WithoutFields<Entries, Field>> {
  if (!Array.isArray(fields)) {
    badOption(`withoutFields: fields must be an array, such as ['pools'] (got ${inspect(fields)})`)
  }

  const wrapped = Object.entries(entries).map(([name, entry]) => [name, wrapEntry(name, entry, fields)])
  return Object.fromEntries(wrapped)
}

function wrapEntry(name: string, entry: unknown, fields: readonly string[]): unknown {
  if (typeof entry === 'function') return wrapFunction(name, entry as AnyFunction, fields)

  const { done, kind } = Object(entry) as { readonly done?: AnyFunction; readonly kind?: string }
  if (typeof done === 'function') return { ...(entry as object), done: wrapFunction(name, done, fields) }
  if (kind !== undefined) return entry

  return badOption(`withoutFields: '${name}' must be a function or an effect (got ${inspect(entry)})`)
}

function wrapFunction(name: string, original: AnyFunction, fields: readonly string[]): AnyFunction {
  const traps = createTraps(name, fields)

  // Unlike a new function, a proxy keeps `length` and the properties, such as the access rule of a query.
  return new Proxy(original, {
    apply: (_target, self, [state, ...rest]) =>
      Reflect.apply(original, self, [new Proxy(state, traps), ...rest]),
  })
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
