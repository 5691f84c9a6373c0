// The `effects` option of a machine. Each definition is split in two: its functions, which run on every
// replica and belong to the machine's version, and its rules, such as timeouts and retries, which the worker
// reads from its own build.

import { inspect } from 'node:util'
import { checkChoice, failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { InputOf } from '../define/reducer-context.ts'
import type { EntryContext } from '../run/context.ts'
import { waitMsMax } from '../state/nodes.ts'
import { isReserved } from './effects.ts'
import { checkLabels } from './labels.ts'
import type { EffectOutcome, Placement } from './model.ts'

/**
 * Defines one kind of effect. Its types are inferred from `done`, so annotate both the input and the outcome,
 * which is an `EffectOutcome` of whatever the workers return.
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
   * The policy that applies if the replica that performs the effect is closed or lost. `'retry'` (the
   * default) starts the next attempt immediately, on another replica if possible. `'fail'` gives up, which
   * suits work that must not be repeated, since the lost attempt may have completed it.
   */
  readonly whenLost?: 'retry' | 'fail'

  /**
   * The policy that applies if the node that performs the effect starts to drain. `'finish'` (the default)
   * lets the attempt complete. `'move'` aborts it and restarts it on another replica, without counting the
   * aborted attempt. Use `'move'` for effects that only wait, or that run forever.
   */
  readonly whenDraining?: 'finish' | 'move'

  /**
   * Returns the labels that a replica needs to perform the effect (`replica.setLabels`). Like a reducer, this
   * function must be deterministic. Default: no labels.
   */
  labels?(input: never): readonly string[]

  /**
   * Returns the ids of nodes that should get the effect only if no other node has room, with the least
   * desirable node last. Retries automatically avoid the nodes of earlier attempts. Like a reducer, this
   * function must be deterministic. Default: no nodes.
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

/** Extracts the result type from the `outcome` parameter of `done`. */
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

const defaultAttempts = 3
const defaultBackoffMs = 1000
const avoidedNodesMax = 200

/**
 * Validates the functions of all effects, and converts them to the form that `MachineFunctions` describes.
 *
 * @throws {QuorateError} `BadOption` if an effect has a reserved name or an invalid function
 */
export function buildEffectFunctions(definitions: object): {
  readonly effects: ReadonlyMap<string, unknown>
  readonly placements: ReadonlyMap<string, unknown>
} {
  if (typeof definitions !== 'object') {
    badOption(`effects must be an object with a definition for each effect (got ${inspect(definitions)})`)
  }

  const effects = new Map<string, unknown>()
  const placements = new Map<string, unknown>()
  for (const [name, definition] of Object.entries(definitions)) {
    if (isReserved(name)) {
      badOption(`the effect '${name}' needs another name: names that start with $ belong to Quorate`)
    }

    effects.set(name, createDoneReducer(name, definition))
    placements.set(name, createPlacementFunction(name, definition))
  }
  return { effects, placements }
}

/** Wraps an effect's `done` as a reducer whose input is `[input, outcome]`. */
function createDoneReducer(name: string, definition: AnyDefinition) {
  const done = definition?.done

  // Async functions and generators have different constructors.
  if (typeof done !== 'function' || done.constructor.name !== 'Function') {
    badOption(
      `effects.${name} needs done(state, input, outcome), a synchronous function (got ${inspect(done)})`,
    )
  }

  return (state: unknown, [input, outcome]: readonly [never, EffectOutcome], context: EntryContext) =>
    definition.done(state, input, outcome, context.publicContext)
}

/** Combines an effect's `labels` and `avoid` into one function, which also validates their results. */
function createPlacementFunction(name: string, definition: AnyDefinition): (input: never) => Placement {
  const { labels = () => [], avoid = () => [] } = definition
  if (typeof labels !== 'function') {
    badOption(`effects.${name}.labels must be a function such as () => ['ssd'] (got ${inspect(labels)})`)
  }
  if (typeof avoid !== 'function') {
    badOption(`effects.${name}.avoid must be a function such as () => [1] (got ${inspect(avoid)})`)
  }

  return (input) => {
    const nodeids = avoid(input)
    if (!isNodeList(nodeids)) {
      badOption(
        `effects.${name}.avoid must return at most ${avoidedNodesMax} nodeids (got ${inspect(nodeids)})`,
      )
    }
    return { labels: checkLabels(labels(input), `labels of the effect '${name}'`), avoid: [...nodeids] }
  }
}

function isNodeList(value: unknown): boolean {
  if (!Array.isArray(value) || value.length > avoidedNodesMax) return false

  // Spread the array first, because `every` skips holes.
  return [...value].every(Number.isSafeInteger)
}

/**
 * Validates the rules of all effects and fills in the defaults.
 *
 * @throws {QuorateError} `BadOption` if a rule is unknown or invalid
 */
export function resolveEffectRules(definitions: object): ReadonlyMap<string, EffectRules> {
  const rules = new Map<string, EffectRules>()
  for (const [name, definition] of Object.entries(definitions)) {
    rules.set(name, resolveRules(`effects.${name}`, definition))
  }
  return rules
}

function resolveRules(path: string, definition: AnyDefinition): EffectRules {
  const { timeoutMs, retry = {}, whenLost = 'retry', whenDraining = 'finish' } = definition
  if (typeof retry !== 'object' || retry === null) {
    badOption(`${path}.retry must be an object such as { attempts: 3 } (got ${inspect(retry)})`)
  }
  const { attempts = defaultAttempts, backoffMs = defaultBackoffMs } = retry

  failOnProblem('', unknownName(Object.keys(definition), definitionNames, `${path}.`))
  failOnProblem('', unknownName(Object.keys(retry), retryNames, `${path}.retry.`))

  if (timeoutMs !== undefined) checkPositiveInteger(`${path}.timeoutMs`, timeoutMs)
  checkPositiveInteger(`${path}.retry.attempts`, attempts)
  checkPositiveInteger(`${path}.retry.backoffMs`, backoffMs)
  checkChoice(`${path}.whenLost`, whenLost, ['retry', 'fail'])
  checkChoice(`${path}.whenDraining`, whenDraining, ['finish', 'move'])

  return {
    timeoutMs: timeoutMs ?? null,
    attempts,
    backoffMs,
    backoffMsMax: waitMsMax,
    whenLost,
    whenDraining,
  }
}

function checkPositiveInteger(option: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 1) {
    badOption(`${option} must be a positive integer (got ${inspect(value)})`)
  }
}
