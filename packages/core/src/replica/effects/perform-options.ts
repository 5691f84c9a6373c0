import { inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { EffectsOf, Machine } from '../../machine/define/machine.ts'
import type { EffectRules } from '../../machine/effects/definitions.ts'
import { concurrencyMax } from '../../machine/effects/effects.ts'
import type { EffectAttempt, EffectHandler } from './attempt.ts'
import type { Registration } from './worker.ts'

/**
 * Values that can be stored, as far as a type can tell. Instances of other classes, such as `Response`, do
 * not match.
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

/** The result that `done` declares, or else any data. */
type Checked<Result> = unknown extends Result ? Data : Result

/**
 * Functions that perform effects, by the effects' names. They receive the effect's input, and return its
 * result.
 */
export type EffectHandlers<M> = {
  readonly [Name in keyof EffectsOf<M>]?: EffectsOf<M>[Name] extends (...input: infer Input) => infer Result
    ? (input: Input[0], attempt: EffectAttempt) => Checked<Result> | Promise<Checked<Result>>
    : never
}

/** Options of `replica.perform`. */
export interface PerformOptions {
  /**
   * Maximum number of effects with the same name that this replica performs in parallel, 1 to 1000.
   * Default: 1.
   */
  readonly concurrency?: number
}

const optionNames = namesOf<PerformOptions>({ concurrency: true })

/**
 * Checks the arguments of `replica.perform`.
 *
 * @param prefix added before each handler's name. Empty, unless the handlers are for a part of a combined
 * machine
 */
export function workOf(
  handlers: object,
  options: PerformOptions,
  { name: machine, effects }: Machine,
  prefix: string,
): ReadonlyMap<string, Registration> {
  if (typeof handlers !== 'object' || handlers === null) {
    fail(`pass an object with a function for each effect (got ${inspect(handlers)})`)
  }
  if (typeof options !== 'object' || options === null) {
    fail(`options must be an object (got ${inspect(options)})`)
  }
  const { concurrency = 1 } = options
  const named = Object.entries(handlers)
  failOnProblem('replica.perform: ', unknownName(Object.keys(options), optionNames, 'option '))
  const effect = `effect in machine '${machine}' named `
  failOnProblem('replica.perform: ', unknownName(Object.keys(handlers), [...effects.keys()], effect))
  if (!Number.isSafeInteger(concurrency) || concurrency < 1 || concurrency > concurrencyMax) {
    fail(`concurrency must be an integer from 1 to ${concurrencyMax} (got ${inspect(concurrency)})`)
  }
  const work = named.map(([name, handler]): [string, Registration] => {
    if (typeof handler !== 'function') {
      fail(`the handler of '${name}' must be a function (got ${inspect(handler)})`)
    }
    return [
      prefix + name,
      { handler: handler as EffectHandler, rules: effects.get(name) as EffectRules, concurrency },
    ]
  })
  return new Map(work)
}

function fail(message: string): never {
  badOption(`replica.perform: ${message}`)
}
