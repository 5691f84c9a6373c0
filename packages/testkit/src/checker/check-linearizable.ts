// Checks whether a history is linearizable. It is enough to check the operations on each key separately
// (Herlihy and Wing 1990, theorem 1). The problem is NP-complete, so the search has a limit.

import { explainViolation, nameOfPart } from './explain.ts'
import { assertInstants, type Model, type RecordedOperation } from './history.ts'
import { Search } from './search.ts'

/** Only `ok` means that the history is linearizable. */
export type Linearizability =
  | { readonly verdict: 'ok'; readonly steps: number }
  | {
      /**
       * - `violation`: no order of the operations on one key respects both real time and the model.
       * - `too-large`: the search reached its limit before it had decided about all keys. It has found no
       *   violation.
       */
      readonly verdict: 'violation' | 'too-large'
      /**
       * The key of the violation, or the first key without a decision. `undefined` if the model has no keys.
       */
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
 * @param history operations in any order, without those that were certainly not performed
 * @throws {RangeError} an operation returned before it was invoked
 */
export function checkLinearizable<State, Input, Output>(
  history: readonly RecordedOperation<NoInfer<Input>, NoInfer<Output>>[],
  model: Model<State, Input, Output>,
  { stepsMax = 1_000_000 }: Limits = {},
): Linearizability {
  history.forEach(assertInstants)
  const budget = { steps: 0, stepsMax }
  let tooLarge: Linearizability | undefined
  const parts = new Map<string | number | undefined, RecordedOperation<Input, Output>[]>()
  for (const operation of history) {
    const key = model.key?.(operation.input)
    const part = parts.get(key)
    if (part === undefined) parts.set(key, [operation])
    else part.push(operation)
  }
  // Short histories come first, because all keys share the limit.
  for (const [key, operations] of [...parts].sort(([, a], [, b]) => a.length - b.length)) {
    const search = new Search(operations, model)
    const verdict = search.run(budget)
    const { steps } = budget
    const name = nameOfPart(key)
    if (verdict === 'violation') {
      return { verdict, key, explanation: explainViolation(name, operations, search.longest, model), steps }
    }
    if (verdict === 'ok' || tooLarge !== undefined) continue
    const explanation =
      `${name}: its ${operations.length} operations could not be decided within ${steps} steps. Raise stepsMax, ` +
      'give the model a finer key, or record a history with fewer unknown outcomes and less overlap.'
    tooLarge = { verdict, key, explanation, steps }
  }
  return tooLarge ?? { verdict: 'ok', steps: budget.steps }
}

export interface Limits {
  /**
   * Maximum number of calls of the model's `step`, for all keys together. Beyond it, the check returns
   * `too-large`. By default a million, which take some seconds and 200 MB.
   */
  readonly stepsMax?: number
}
