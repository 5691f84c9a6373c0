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

const clientCount = 3

/**
 * Operation `n` takes effect at time `n`. Its call and return are spread around that time, so that operations
 * overlap.
 */
export function randomHistory<Input, Output>(
  random: Random,
  { operations, input, perform, unknownOneIn, reach }: RandomHistory<Input, Output>,
): RecordedOperation<Input, Output>[] {
  return Array.from({ length: operations }, (_, effectAt): RecordedOperation<Input, Output> => {
    const operation = {
      client: random.below(clientCount),
      input: input(random),
      invokedAt: effectAt - random.below(reach),
    }

    if (!random.oneIn(unknownOneIn)) {
      return { ...operation, output: perform(operation.input), returnedAt: effectAt + random.below(reach) }
    }

    // An operation with an unknown outcome may or may not have taken effect.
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
