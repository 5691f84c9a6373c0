// Warns about reducers and other functions of the machine that block the event loop, as measured by
// machine/run/pacer.ts. The warnings are rate-limited per function, so that they do not flood the log.
//
// The usual cause is a large collection outside of a table, which gets its own warning long before that.

import { describeFunction } from '../../machine/run/machine-failure.ts'
import type { SlowCall } from '../../machine/run/pacer.ts'
import type { LargeCollection } from '../../machine/run/state-check.ts'
import type { Index } from '../../model/entry.ts'
import type { Clock } from '../../ports/clock.ts'
import type { SlowCollection, SlowFunction } from './warnings.ts'

const warningIntervalMs = 60_000

/** A state that is itself a Map can have any number of fields. */
const reportedFieldsMax = 20

export class SlowFunctions {
  readonly #clock: Clock
  readonly #warn: (warning: SlowFunction | SlowCollection) => void

  /** When each function may be reported again, keyed by its description. */
  readonly #mutedUntilMs = new Map<string, number>()

  /** The fields of the state in which a large collection was reported. */
  readonly #reportedFields = new Set<string>()

  constructor(clock: Clock, warn: (warning: SlowFunction | SlowCollection) => void) {
    this.#clock = clock
    this.#warn = warn
  }

  /** Warns about a slow call at the entry `index`, unless the same function was reported recently. */
  report(index: Index, call: SlowCall): void {
    const description = describeFunction(call)
    const nowMs = this.#clock.monotonicMs()

    const mutedUntilMs = this.#mutedUntilMs.get(description)
    if (mutedUntilMs !== undefined && nowMs < mutedUntilMs) return
    this.#mutedUntilMs.set(description, nowMs + warningIntervalMs)

    const text =
      `${description} has blocked this replica for ${Math.round(call.durationMs)} ms at entry ${index}. ` +
      'All replicas run it, so the whole group waits. ' +
      'If it changes or searches a large Map, Set, array or object, keep that data in a Table. ' +
      'Otherwise, limit the size of its input, or move the work into an effect'
    this.#warn({ notice: 'slow-function', ...call, index, text })
  }

  /** Warns about a large collection, unless its field of the state was reported before. */
  reportLargeCollection({ path, field, size }: LargeCollection): void {
    if (this.#reportedFields.has(field) || this.#reportedFields.size >= reportedFieldsMax) return
    this.#reportedFields.add(field)

    const text =
      `${path} has ${size} entries, and every change to it copies all of them, so commands get slower as it grows. ` +
      'Keep the entries in a Table at the top level of the state, which changes only the affected rows'
    this.#warn({ notice: 'slow-collection', path, size, text })
  }
}
