// The arguments of `replica.perform`: their types, their validation, and their conversion into the
// registrations that the effect worker uses.

import { inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { EffectsOf, Machine } from '../../machine/define/machine.ts'
import type { EffectRules } from '../../machine/effects/definitions.ts'
import { concurrencyMax } from '../../machine/effects/effects.ts'
import type { EffectAttempt, EffectHandler } from './attempt.ts'
import type { Registration } from './worker.ts'

/**
 * Values that can be stored, as far as the type system can tell. Instances of other classes, such as
 * `Response`, do not match.
 */
type Data =
  // biome-ignore lint/suspicious/noConfusingVoidType: a handler may return nothing
  | void
  | null
  | boolean
  | number
  | bigint
  | string
  | Date
  | Uint8Array
  | readonly unknown[]
  | ReadonlySet<unknown>
  | ReadonlyMap<unknown, unknown>
  | { readonly [key: string]: unknown }

/** The result type that the effect's `done` function declares, or any storable value if it declares none. */
type Checked<Result> = unknown extends Result ? Data : Result

/** Handlers by effect name. A handler receives the effect's input and returns its result. */
export type EffectHandlers<M> = {
  readonly [Name in keyof EffectsOf<M>]?: EffectsOf<M>[Name] extends (...input: infer Input) => infer Result
    ? (input: Input[0], attempt: EffectAttempt) => Checked<Result> | Promise<Checked<Result>>
    : never
}

/** Options of `replica.perform`. */
export interface PerformOptions {
  /**
   * Maximum number of effects with the same name that this replica performs in parallel, from 1 to 1000.
   * Default: 1.
   */
  readonly concurrency?: number
}

const optionNames = namesOf<PerformOptions>({ concurrency: true })

const errorPrefix = 'replica.perform: '

/**
 * Validates the arguments of `replica.perform` and returns a registration for each handler, keyed by the
 * effect's full name.
 *
 * @param namePrefix qualifies the names if `machine` is a part of a combined machine, and is otherwise empty
 */
export function createRegistrations(
  handlers: object,
  options: PerformOptions,
  machine: Machine,
  namePrefix: string,
): ReadonlyMap<string, Registration> {
  checkArguments(handlers, options, machine)

  const { concurrency = 1 } = options
  if (!Number.isSafeInteger(concurrency) || concurrency < 1 || concurrency > concurrencyMax) {
    badArgument(`concurrency must be an integer from 1 to ${concurrencyMax} (got ${inspect(concurrency)})`)
  }

  const registrations = new Map<string, Registration>()
  for (const [name, handler] of Object.entries(handlers)) {
    if (typeof handler !== 'function') {
      badArgument(`the handler of '${name}' must be a function (got ${inspect(handler)})`)
    }

    const rules = machine.effects.get(name) as EffectRules
    const registration = { handler: handler as EffectHandler, rules, concurrency, keyPrefix: namePrefix }
    registrations.set(namePrefix + name, registration)
  }
  return registrations
}

/** Checks that both arguments are objects without unknown keys. */
function checkArguments(handlers: object, options: PerformOptions, machine: Machine): void {
  if (typeof handlers !== 'object' || handlers === null) {
    badArgument(`pass an object with a function for each effect (got ${inspect(handlers)})`)
  }
  if (typeof options !== 'object' || options === null) {
    badArgument(`options must be an object (got ${inspect(options)})`)
  }

  failOnProblem(errorPrefix, unknownName(Object.keys(options), optionNames, 'option '))

  const effectNames = [...machine.effects.keys()]
  const label = `effect in machine '${machine.name}' named `
  failOnProblem(errorPrefix, unknownName(Object.keys(handlers), effectNames, label))
}

function badArgument(message: string): never {
  badOption(errorPrefix + message)
}
