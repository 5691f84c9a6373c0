// Checks a history in the order in which the tested system applied the operations. This order is known, so no
// other order has to be tried.

import { explainOrder, explainTimes, nameOfPart, tailLength } from './explain.ts'
import { latestEffectAt, type Model, type RecordedOperation } from './history.ts'

/**
 * Applies operations to a model in the given order. Returns an explanation of the first violation, or
 * `undefined`.
 *
 * There are two kinds of violations:
 * - the model does not allow an operation;
 * - two operations on the same key are in the wrong order: B had returned before A was invoked, but A comes
 *   first.
 */
export function violationInOrder<State, Input, Output>(
  order: readonly RecordedOperation<Input, Output>[],
  model: Model<State, Input, Output>,
): string | undefined {
  type Part = {
    readonly state: State
    readonly tail: readonly RecordedOperation<Input, Output>[]
    /** The operation that was invoked last. */
    readonly latest: RecordedOperation<Input, Output>
  }
  const parts = new Map<string | number | undefined, Part>()
  for (const operation of order) {
    const key = model.key?.(operation.input)
    const { state, tail, latest } = parts.get(key) ?? { state: model.initial, tail: [], latest: operation }
    if (latestEffectAt(operation) < latest.invokedAt) {
      return explainTimes(nameOfPart(key), latest, operation, model)
    }
    const next = model.step(state, operation.input, operation.output)
    if (!next.ok) return explainOrder(nameOfPart(key), { tail, state }, operation, model)
    parts.set(key, {
      state: next.state,
      tail: [...tail, operation].slice(-tailLength),
      latest: operation.invokedAt > latest.invokedAt ? operation : latest,
    })
  }
  return undefined
}
