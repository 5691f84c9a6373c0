// Random histories for tests. They come from an object that applies one operation after the other, so they
// are linearizable. `spoil` changes one output, after which many histories are no longer linearizable.

import type { Random } from '../simulate/world/random.ts'
import { isCompleted, type RecordedOperation, unknownOutput } from './history.ts'

/** Applies an operation to the object and returns its output. Operations come one after the other. */
export type Perform<Input, Output> = (input: Input) => Output

export interface RandomHistory<Input, Output> {
  readonly operations: number
  readonly input: (random: Random) => Input
  readonly perform: Perform<Input, Output>

  /** One in this many operations has an unknown outcome. With 0, all outcomes are known. */
  readonly unknownOneIn: number

  /**
   * Exclusive upper limit for the time from an operation's call to its effect, and from its effect to its
   * return.
   */
  readonly reach: number
}

export function randomHistory<Input, Output>(
  random: Random,
  { operations, input, perform, unknownOneIn, reach }: RandomHistory<Input, Output>,
): RecordedOperation<Input, Output>[] {
  return Array.from({ length: operations }, (_, moment): RecordedOperation<Input, Output> => {
    const operation = {
      client: random.below(3),
      input: input(random),
      invokedAt: moment - random.below(reach),
    }

    if (!random.oneIn(unknownOneIn)) {
      return { ...operation, output: perform(operation.input), returnedAt: moment + random.below(reach) }
    }

    if (random.oneIn(2)) perform(operation.input)
    return { ...operation, output: unknownOutput }
  })
}

/** Gives one operation the output of another. */
export function spoil<Input, Output>(
  random: Random,
  history: readonly RecordedOperation<Input, Output>[],
): RecordedOperation<Input, Output>[] {
  const completed = history.filter(isCompleted)
  if (completed.length === 0) return [...history]

  const victim = random.pick(completed)
  const donor = random.pick(completed)
  return history.map((operation) => (operation === victim ? { ...victim, output: donor.output } : operation))
}
