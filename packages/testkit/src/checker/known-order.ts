// Checks a history when the system under test reveals the order in which it applied the operations. No search
// is needed then, because only that one order has to be verified.

import { describeKey, explainOrder, explainTimes, tailLength } from './explain.ts'
import { latestEffectAt, type Model, type RecordedOperation } from './history.ts'

/** The progress of the check for one key. */
interface KeyProgress<State, Input, Output> {
  readonly state: State

  /** The most recently applied operations, which an explanation shows. */
  readonly tail: readonly RecordedOperation<Input, Output>[]

  /** The operation with the latest invocation among all that were applied so far. */
  readonly lastInvoked: RecordedOperation<Input, Output>
}

/**
 * Applies operations to a model in the given order. Explains the first violation, or returns `undefined`.
 *
 * There are two kinds of violations:
 * - the model does not allow an operation;
 * - two operations on one key are in the wrong order: B had returned before A was invoked, but A comes first.
 */
export function violationInOrder<State, Input, Output>(
  order: readonly RecordedOperation<Input, Output>[],
  model: Model<State, Input, Output>,
): string | undefined {
  const progressByKey = new Map<string | number | undefined, KeyProgress<State, Input, Output>>()

  for (const operation of order) {
    const key = model.key?.(operation.input)
    const progress = progressByKey.get(key) ?? { state: model.initial, tail: [], lastInvoked: operation }
    const { state, tail, lastInvoked } = progress

    if (latestEffectAt(operation) < lastInvoked.invokedAt) {
      return explainTimes(describeKey(key), lastInvoked, operation, model)
    }

    const result = model.step(state, operation.input, operation.output)
    if (!result.ok) return explainOrder(describeKey(key), progress, operation, model)

    progressByKey.set(key, {
      state: result.state,
      tail: [...tail, operation].slice(-tailLength),
      lastInvoked: operation.invokedAt > lastInvoked.invokedAt ? operation : lastInvoked,
    })
  }

  return undefined
}
