// Checks whether a history is linearizable. It is enough to check the operations on each key separately
// (Herlihy and Wing 1990, theorem 1). The problem is NP-complete, so the search has a step limit.

import { describeKey, explainTooLarge, explainViolation } from './explain.ts'
import { assertInstants, type Model, type RecordedOperation } from './history.ts'
import { Search } from './search.ts'

const defaultStepsMax = 1_000_000

export interface Limits {
  /**
   * Maximum number of calls to the model's `step`, across all keys, before the check returns `too-large`. The
   * default of one million takes a few seconds and 200 MB.
   */
  readonly stepsMax?: number
}

/** The result of a check. Only `ok` means that the history is linearizable. */
export type Linearizability =
  | { readonly verdict: 'ok'; readonly steps: number }
  | {
      /**
       * - `violation`: no order of the operations on one key respects both real time and the model.
       * - `too-large`: the search reached its limit before it had checked all keys, and found no
       *   violation until then.
       */
      readonly verdict: 'violation' | 'too-large'

      /** The key with the violation, or the first undecided key. `undefined` if the model has no keys. */
      readonly key: string | number | undefined

      /** Describes the result in a few lines. For a violation, these include a timeline. */
      readonly explanation: string

      readonly steps: number
    }

/**
 * Checks whether some order of the operations explains their results. In this order, each operation takes
 * effect between its invocation and its return. Returns `ok` only if every key has such an order.
 *
 * ```ts
 * import { checkLinearizable, registerModel } from '@quorate/testkit'
 *
 * const result = checkLinearizable(
 *   [{ client: 1, input: { type: 'read' }, output: 7, invokedAt: 0, returnedAt: 2 }],
 *   registerModel(7),
 * )
 * if (result.verdict !== 'ok') throw new Error(result.explanation)
 * ```
 *
 * @param history operations in any order, excluding those that are known to have had no effect
 * @throws {RangeError} if an operation returned before it was invoked
 */
export function checkLinearizable<State, Input, Output>(
  history: readonly RecordedOperation<NoInfer<Input>, NoInfer<Output>>[],
  model: Model<State, Input, Output>,
  { stepsMax = defaultStepsMax }: Limits = {},
): Linearizability {
  history.forEach(assertInstants)

  // All keys share one budget, so the shortest histories go first.
  const budget = { steps: 0, stepsMax }
  const byKey = Map.groupBy(history, ({ input }) => model.key?.(input))
  const shortestFirst = [...byKey].sort(([, a], [, b]) => a.length - b.length)
  let firstUndecided: Linearizability | undefined

  for (const [key, operations] of shortestFirst) {
    const search = new Search(operations, model)
    const verdict = search.run(budget)
    const { steps } = budget

    if (verdict === 'violation') {
      const explanation = explainViolation(describeKey(key), operations, search.longest, model)
      return { verdict, key, explanation, steps }
    }

    if (verdict === 'too-large' && firstUndecided === undefined) {
      const explanation = explainTooLarge(describeKey(key), operations.length, steps)
      firstUndecided = { verdict, key, explanation, steps }
    }
  }

  return firstUndecided ?? { verdict: 'ok', steps: budget.steps }
}
