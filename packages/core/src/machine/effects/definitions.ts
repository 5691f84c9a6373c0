import { inspect } from 'node:util'
import { checkChoice, failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { InputOf } from '../run/context.ts'
import { waitMsMax } from '../state/nodes.ts'
import { type EffectOutcome, isReserved, type Placement } from './effects.ts'
import { checkLabels } from './labels.ts'

/**
 * One effect of a machine. Declare the types of the parameters `input` and `outcome` of `done`. The type of
 * `outcome` is `EffectOutcome<Result>`, where `Result` is what workers return.
 *
 * ```ts
 * effects: {
 *   runJob: {
 *     timeoutMs: 60_000,
 *     done(state, job: { id: string }, outcome: EffectOutcome<{ exitCode: number }>) {
 *       state.history.push({ id: job.id, ok: outcome.status === 'done' && outcome.result.exitCode === 0 })
 *     },
 *   },
 * },
 * ```
 *
 * `done`, `labels` and `avoid` are part of the machine. You can change all other properties without a new
 * version of the machine.
 */
export interface EffectDefinition<State, Context> {
  /** An attempt is aborted after this time. Default: no limit. */
  readonly timeoutMs?: number
  /** Rules for repeating an attempt that threw an error, timed out or was lost. */
  readonly retry?: {
    /** Maximum number of attempts. Default: 3. */
    readonly attempts?: number
    /** Time before the second attempt. It doubles for each further attempt, up to an hour. Default: 1000. */
    readonly backoffMs?: number
  }
  /**
   * Policy if the replica that performs the effect is closed or lost. `'retry'` (the default) starts the next
   * attempt immediately, if possible on another replica. `'fail'` ends the effect, because the lost attempt
   * may have done its work.
   */
  readonly whenLost?: 'retry' | 'fail'
  /**
   * Policy if the node that performs the effect starts to drain. `'finish'` (the default) lets the attempt
   * run to its end. `'move'` aborts it, and another replica starts it again. The aborted attempt does not
   * count. Use `'move'` for effects that only wait, or that never end.
   */
  readonly whenDraining?: 'finish' | 'move'
  /**
   * Returns the labels that a replica needs to perform the effect (`replica.setLabels`). Like a reducer, this
   * function must return the same on every replica. Default: no labels.
   */
  labels?(input: never): readonly string[]
  /**
   * Returns the ids of nodes that get the effect only if no other node has room. The last of them is avoided
   * the most. Retries need no such function: they avoid the nodes of earlier attempts. Like a reducer, this
   * function must return the same on every replica. Default: no nodes.
   */
  avoid?(input: never): readonly number[]
  /** Called once for each effect, with its outcome. It works like a reducer. */
  done(state: State, input: never, outcome: EffectOutcome, context: Context): void
}

/** The rules for performing an effect, including defaults. */
export interface EffectRules {
  readonly timeoutMs: number | null
  readonly attempts: number
  readonly backoffMs: number
  /** Longest time between two attempts. */
  readonly backoffMsMax: number
  readonly whenLost: 'retry' | 'fail'
  readonly whenDraining: 'finish' | 'move'
}

/** For each effect, the type of a function from the effect's input to its result. */
export type EffectWork<All> = {
  readonly [Name in keyof All]: All[Name] extends { done(...args: infer Args): unknown }
    ? (...input: InputOf<Args>) => ResultOf<Args>
    : never
}

type ResultOf<Args extends readonly unknown[]> = Args extends readonly [
  unknown,
  unknown,
  infer Outcome,
  ...unknown[],
]
  ? Extract<Outcome, { readonly status: 'done' }> extends { readonly result: infer Result }
    ? Result
    : unknown
  : unknown

type AnyDefinition = EffectDefinition<unknown, unknown>

const definitionNames = namesOf<AnyDefinition>({
  timeoutMs: true,
  retry: true,
  whenLost: true,
  whenDraining: true,
  labels: true,
  avoid: true,
  done: true,
})
const retryNames = namesOf<NonNullable<AnyDefinition['retry']>>({ attempts: true, backoffMs: true })

/** Returns the functions of all effects. Each `done` becomes a reducer with the input `[input, outcome]`. */
export function effectFunctions(definitions: object): {
  readonly effects: ReadonlyMap<string, unknown>
  readonly placements: ReadonlyMap<string, unknown>
} {
  if (typeof definitions !== 'object') {
    badOption(`effects must be an object with a definition for each effect (got ${inspect(definitions)})`)
  }
  const effects = new Map<string, unknown>()
  const placements = new Map<string, unknown>()
  for (const [name, definition] of Object.entries<AnyDefinition>({ ...definitions })) {
    if (isReserved(name)) {
      badOption(`the effect '${name}' needs another name: names that start with $ belong to Quorate`)
    }
    const { done } = definition ?? {}
    if (typeof done !== 'function' || done.constructor.name !== 'Function') {
      badOption(
        `effects.${name} needs done(state, input, outcome), a synchronous function (got ${inspect(done)})`,
      )
    }
    effects.set(name, (state: unknown, [input, outcome]: readonly [never, EffectOutcome], context: unknown) =>
      definition.done(state, input, outcome, context),
    )
    placements.set(name, placementFunction(name, definition))
  }
  return { effects, placements }
}

const avoidedMax = 200

function placementFunction(
  name: string,
  { labels = () => [], avoid = () => [] }: AnyDefinition,
): (input: never) => Placement {
  if (typeof labels !== 'function') {
    badOption(`effects.${name}.labels must be a function such as () => ['ssd'] (got ${inspect(labels)})`)
  }
  if (typeof avoid !== 'function') {
    badOption(`effects.${name}.avoid must be a function such as () => [1] (got ${inspect(avoid)})`)
  }
  return (input) => {
    const nodeids = avoid(input)
    if (!Array.isArray(nodeids) || nodeids.length > avoidedMax || ![...nodeids].every(Number.isSafeInteger)) {
      badOption(`effects.${name}.avoid must return at most ${avoidedMax} nodeids (got ${inspect(nodeids)})`)
    }
    return { labels: checkLabels(labels(input), `labels of the effect '${name}'`), avoid: [...nodeids] }
  }
}

/** @throws {QuorateError} `BadOption`: a rule is not valid */
export function effectRules(definitions: object): ReadonlyMap<string, EffectRules> {
  return new Map(Object.entries(definitions).map(([name, definition]) => [name, rulesOf(name, definition)]))
}

function rulesOf(name: string, definition: AnyDefinition): EffectRules {
  const { timeoutMs, retry = {}, whenLost = 'retry', whenDraining = 'finish' } = definition
  if (typeof retry !== 'object' || retry === null) {
    badOption(`effects.${name}.retry must be an object such as { attempts: 3 } (got ${inspect(retry)})`)
  }
  const { attempts = 3, backoffMs = 1000 } = retry
  failOnProblem('', unknownName(Object.keys(definition), definitionNames, `effects.${name}.`))
  failOnProblem('', unknownName(Object.keys(retry), retryNames, `effects.${name}.retry.`))
  for (const [option, value] of Object.entries({
    timeoutMs,
    'retry.attempts': attempts,
    'retry.backoffMs': backoffMs,
  })) {
    if (value !== undefined && !(Number.isSafeInteger(value) && value >= 1)) {
      badOption(`effects.${name}.${option} must be a positive integer (got ${inspect(value)})`)
    }
  }
  checkChoice(`effects.${name}.whenLost`, whenLost, ['retry', 'fail'])
  checkChoice(`effects.${name}.whenDraining`, whenDraining, ['finish', 'move'])
  return {
    timeoutMs: timeoutMs ?? null,
    attempts,
    backoffMs,
    backoffMsMax: waitMsMax,
    whenLost,
    whenDraining,
  }
}
