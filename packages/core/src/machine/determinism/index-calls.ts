// Runs a table's index functions. A replica calls them not only when a row is written, but also when it
// restores a snapshot, and for its readers. Without the guard, they are therefore *isolated*, so that it makes
// no difference when or how often they run: their writes to a row's dates are undone, and `Date.now()`,
// `Temporal.Now` and `Math.random()` always give them the same values.

import { RandomStream } from '../run/random-stream.ts'
import { isInMachine, isolatesIndexFunctions } from './guard.ts'
import { undoDateWrites } from './mutable-values.ts'
import { type CallValues, withSubstitutes, withTemporalSubstitutes } from './substitutes.ts'

const constantValues: CallValues = {
  timeOfDay: 0,
  createGlobalRandom() {
    const stream = new RandomStream()
    stream.seed(0, 0, 0)
    return stream
  },
}

export function callIndexFunction<T>(keyOf: (row: unknown) => T, row: unknown): T {
  if (!isolatesIndexFunctions()) return keyOf(row)

  const runIsolated = (): T => withSubstitutes(constantValues, () => undoDateWrites(() => keyOf(row)))

  // Within the machine, the entry's rules have already decided whether Temporal is substituted.
  return isInMachine() ? runIsolated() : withTemporalSubstitutes(runIsolated)
}
