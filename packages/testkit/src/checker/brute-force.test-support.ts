// A checker that is too simple to be wrong. It tries all orders of the operations, with and without those
// whose outcome is unknown.

import { isCompleted, latestEffectAt, type Model, type RecordedOperation } from './history.ts'

export function isLinearizableByBruteForce<State, Input, Output>(
  history: readonly RecordedOperation<Input, Output>[],
  model: Model<State, Input, Output>,
): boolean {
  const canLinearize = (remaining: readonly RecordedOperation<Input, Output>[], state: State): boolean => {
    // Operations with an unknown outcome can be left over, because they may never have taken effect.
    if (!remaining.some(isCompleted)) return true

    return remaining.some((operation) => {
      const others = remaining.filter((other) => other !== operation)

      // `operation` cannot be next: another remaining operation returned before `operation` was invoked.
      if (others.some((other) => latestEffectAt(other) < operation.invokedAt)) return false

      const step = model.step(state, operation.input, operation.output)
      return step.ok && canLinearize(others, step.state)
    })
  }

  return canLinearize(history, model.initial)
}
